"""The names that `tempfile` chooses in virtual time.

Test processes share a directory and use the same seeds, so a name can't depend on the seed alone. It starts with a part
that does, which decides how names sort, and ends with a part that depends on a secret of this process.
"""

import hmac
import os
from base64 import b32encode
from collections.abc import Iterator
from typing import Final

_SECRET: Final = os.urandom(32)
_SEEDED_CHARACTERS: Final = 4
_SECRET_CHARACTERS: Final = 8


def candidate_names(seeded: bytes, random_names: Iterator[str]) -> Iterator[str]:
    """Yield the names to try for one file. Only the first repeats, because an earlier run may have left its file."""
    digest = hmac.digest(_SECRET, b"%d %b" % (os.getpid(), seeded), "sha256")  # A forked process has the same secret.
    yield _text(seeded, _SEEDED_CHARACTERS) + _text(digest, _SECRET_CHARACTERS)
    yield from random_names


def _text(data: bytes, length: int) -> str:
    return b32encode(data)[:length].decode().lower()
