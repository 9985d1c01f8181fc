"""Checks the results of reads and writes. A missing variable is {}, and an index is None if it wasn't reported."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from itertools import islice
from typing import Final

from raftsim.bughunt.agent_swarm.oracle.ledger import Version
from raftsim.bughunt.agent_swarm.oracle.replay import Document, Key, State, describe, key_of, lock_of, without
from raftsim.bughunt.agent_swarm.oracle.results import LINEARIZABLE, STALE_READS
from raftsim.bughunt.agent_swarm.oracle.truth import Call, Truth
from raftsim.bughunt.agent_swarm.oracle.writes import Write

_STATES_SHOWN: Final = 4


@dataclass(frozen=True, slots=True)
class Listing:
    """A list request. `per_page` is 0 for no limit, and `start` is the page's token."""

    namespace: str
    prefix: str
    per_page: int = 0
    start: str = ""

    def page(self, state: State) -> tuple[list[Document], str]:
        """Return the expected page and the next page's token."""
        variables = state.under(self.namespace, self.prefix)
        keys = [key for key in variables if ".".join(key) >= self.start]
        size = self.per_page or len(keys)
        next_token = ".".join(keys[size]) if size < len(keys) else ""
        return [without(variables[key], "Items") for key in keys[:size]], next_token


def check_read(truth: Truth, call: Call, key: Key, variable: Document, index: int | None = None) -> None:
    def matches(version: Version) -> bool:
        return version.get(key) == variable and index in (
            None,
            variable.get("ModifyIndex", version.state.changed_index),
        )

    truth.results.count("stale read" if call.stale else "read")
    require_variable(truth, call, key, _with_index(describe(variable), index), matches)


def check_list(
    truth: Truth, call: Call, listing: Listing, page: Sequence[Document], index: int | None = None, next_token: str = ""
) -> None:
    def matches(version: Version) -> bool:
        return index in (None, version.state.changed_index) and listing.page(version.state) == (page, next_token)

    def show(version: Version) -> str:
        return _with_index(_describe_page(*listing.page(version.state)), version.state.changed_index)

    truth.results.count("stale read" if call.stale else "read")
    _require(truth, call, _with_index(_describe_page(page, next_token), index), matches, show)


def check_applied(
    truth: Truth, call: Call, write: Write, variable: Document, index: int | None = None
) -> Version | None:
    """Check an acknowledged write that returned `variable`, and return the version that it created."""

    def matches(version: Version) -> bool:
        if version.committed_at < call.sent_at or index not in (None, version.visible_index):
            return False
        if not write.is_allowed_on(version.previous.get(write.key)):
            return False
        stored = version.get(write.key)
        if write.kind == "delete":
            return not stored
        if write.kind == "release":
            return not lock_of(stored) and variable == without(stored, "Items")
        return version.changed_key == write.key and variable == stored and stored.get("Items") == write.items

    return require_variable(truth, call, write.key, _with_index(f"success and {describe(variable)}", index), matches)


def check_conflict(truth: Truth, call: Call, write: Write, index: int, variable: Document | None = None) -> None:
    """Check a conflict that reported the modify index `index`, which is 0 for a locked or missing variable."""

    def matches(version: Version) -> bool:
        stored = version.get(write.key)
        if write.is_allowed_on(stored):
            return False
        if not stored or lock_of(stored) != write.lock_id:
            return index == 0
        return index == stored["ModifyIndex"] and variable in (None, stored)

    require_variable(truth, call, write.key, _with_index("a conflict", index), matches)


def require_variable(
    truth: Truth, call: Call, key: Key, result: str, matches: Callable[[Version], bool]
) -> Version | None:
    """Return a version that explains a request's result, or report a violation if there's none."""
    return _require(truth, call, result, matches, lambda version: describe(version.get(key)))


def _require(
    truth: Truth, call: Call, result: str, matches: Callable[[Version], bool], show: Callable[[Version], str]
) -> Version | None:
    version = truth.find(call, matches)
    if version is None:
        states = "; ".join(islice(dict.fromkeys(map(show, truth.versions(call))), _STATES_SHOWN)) or "none"
        problem = f"returned {result}, which matches no state that it could have seen. Newest states: {states}"
        truth.fail(STALE_READS if call.stale else LINEARIZABLE, call, problem)
    return version


def _with_index(result: str, index: int | None) -> str:
    return result if index is None else f"{result} (index {index})"


def _describe_page(page: Sequence[Document], next_token: str) -> str:
    items = ", ".join(f"{key_of(variable)} at {variable['ModifyIndex']}" for variable in page)
    return f"[{items}] before {next_token}" if next_token else f"[{items}]"
