"""Describe exactly which code is tested, in a form that can be sent to another process or machine."""

from dataclasses import dataclass

from raftsim.grader.libraries.catalog import Library, find_library
from raftsim.grader.loading.implementation import BadImplementation


class ToolUnavailable(BadImplementation):
    """Raised when the language's tool isn't installed, or can't reach its registry."""


@dataclass(frozen=True, slots=True)
class PinnedLibrary:
    """One version of a library, or one state of a fork. `loading.load_library` builds and loads it in any process.

    `module` is the path of the Go module, or "" for a Python package. A fork has no `version`. Instead, `fork` is its
    absolute path and `digest` identifies its contents.
    """

    name: str
    version: str = ""
    module: str = ""
    fork: str = ""
    digest: str = ""

    @property
    def library(self) -> Library:
        library = find_library(self.name)
        if library is None:
            raise BadImplementation(f"unknown library {self.name!r}. Install the same raftsim version on every worker.")
        return library

    def __str__(self) -> str:
        """Return the value of `-library` that selects this code."""
        return self.fork or f"{self.name}@{self.version}"
