"""The commit of each release, and its files from the git history."""

import subprocess
import tarfile
from io import BytesIO
from pathlib import Path

import pytest

from tests.compatibility.stored import HERE

REPOSITORY = HERE.parents[1]
# Oldest first
RELEASE_COMMITS = ("d331539", "693641c2", "f72e7d9f", "71616699", "26c18acb", "dee8deda", "2bd6d195", "edce2bdec")
# The latest release. Just before the next one, which can't list its own commit, use the commit that stored its data.
MANUAL_COMMIT = RELEASE_COMMITS[-1]


class NoHistory(Exception):
    """A commit can't be read, as in a shallow clone."""


def archive_of(commit: str, *paths: str) -> tarfile.TarFile:
    """Return these paths as they were in `commit`. Raises NoHistory."""
    try:
        result = subprocess.run(["git", "-C", REPOSITORY, "archive", commit, *paths], capture_output=True, check=False)
    except FileNotFoundError:
        raise NoHistory("git isn't installed") from None
    if result.returncode:
        raise NoHistory(f"commit {commit} is not in this clone: {result.stderr.decode().strip()}")
    return tarfile.open(fileobj=BytesIO(result.stdout))


def source_of(commit: str, directory: Path, paths: tuple[str, ...] = ("raftsim",)) -> Path:
    """Extract the source of an earlier release, which runs with the dependencies of this one."""
    try:
        with archive_of(commit, *paths) as archive:
            archive.extractall(directory)
    except NoHistory as error:
        pytest.skip(str(error))
    return directory
