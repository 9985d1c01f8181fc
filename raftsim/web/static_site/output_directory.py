"""Replace the static site in a directory without overwriting files that raftsim didn't write."""

import fnmatch
import os
from collections.abc import Iterator
from contextlib import contextmanager
from hashlib import sha256
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from raftsim.base.errors import BAD_INPUT, Failure

CHECKSUM_FILE: Final = "SHA256SUMS"  # lists the site's files and their digests, in sha256sum format


@contextmanager
def new_site(directory: Path) -> Iterator[Path]:
    """Yield an empty staging directory. If the block succeeds, its files replace the site in `directory`.

    Raises Failure if `directory` contains files that aren't part of the site. Hidden files, such as Git's, are ignored.
    """
    try:
        directory.mkdir(parents=True, exist_ok=True)
        old_files = list(_existing_files(directory))
        with TemporaryDirectory(dir=directory, prefix=".raftsim-site-") as temporary:
            staging = Path(temporary)
            yield staging
            files = sorted(path.relative_to(staging) for path in staging.rglob("*") if path.is_file())
            digests = "".join(f"{_digest(staging / name)}  {name.as_posix()}\n" for name in files)
            for path in old_files:
                path.unlink()
            (directory / CHECKSUM_FILE).write_text(digests, encoding="utf-8")
            for name in files:
                (directory / name).parent.mkdir(parents=True, exist_ok=True)
                (staging / name).replace(directory / name)
    except OSError as error:
        raise Failure(f"can't write {error.filename or directory}: {error.strerror}", code=BAD_INPUT) from None


def _existing_files(directory: Path) -> Iterator[Path]:
    """Yield the files of the existing site. Raises Failure if a file was modified or isn't part of the site."""
    checksums = _read_checksums(directory / CHECKSUM_FILE)
    for root, subdirectories, names in os.walk(directory):
        subdirectories[:] = [name for name in subdirectories if not name.startswith(".")]
        for path in (Path(root, name) for name in names if not name.startswith(".")):
            name = path.relative_to(directory).as_posix()
            if name != CHECKSUM_FILE and (name not in checksums or checksums[name] != _digest(path)):
                reason = (
                    "was modified after raftsim wrote it" if name in checksums else "wasn't written by 'raftsim site'"
                )
                raise Failure(f"{path} {reason}. Move it, or choose a different directory", code=BAD_INPUT)
            yield path


def _read_checksums(path: Path) -> dict[str, str]:
    """Read the checksum file and return the digests, keyed by filename.

    Raises Failure if it isn't a site's. The name is common, and the files that it lists are about to be deleted.
    """
    lines = path.read_text(encoding="utf-8", errors="replace").splitlines() if path.exists() else []
    checksums = {name: digest for digest, _, name in (line.partition("  ") for line in lines)}
    if checksums and not ("index.html" in checksums and fnmatch.filter(checksums, "tour/*.jsonl.gz")):
        raise Failure(f"{path} wasn't written by 'raftsim site'. Choose a different directory", code=BAD_INPUT)
    return checksums


def _digest(path: Path) -> str:
    return sha256(path.read_bytes()).hexdigest()
