"""Tests of converting operating system errors to storage errors."""

import errno

import pytest

from raftsim.server.storage.errors import NoSpace, StorageError, as_storage_error


@pytest.mark.parametrize(
    ("error", "kind", "message"),
    [
        (OSError(errno.ENOSPC, "full", "file"), NoSpace, "file: full"),
        (OSError(errno.EDQUOT, "over quota"), NoSpace, "directory: over quota"),
        (OSError(errno.EIO, "failed"), StorageError, "directory: failed"),
        (OSError("no errno"), StorageError, "directory: no errno"),
    ],
)
def test_os_error_conversion(error: OSError, kind: type[StorageError], message: str) -> None:
    with pytest.raises(StorageError) as caught, as_storage_error("directory"):
        raise error
    assert (caught.type, str(caught.value)) == (kind, message)
