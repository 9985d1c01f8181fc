"""Find configuration files and pick a parser by extension. Anything but TOML and YAML is parsed as HCL or JSON."""

from collections.abc import Callable
from pathlib import Path
from typing import Final

from raftsim.agent.formats.document import MAX_FILE_BYTES, Document, Unreadable
from raftsim.agent.formats.hcl import read_hcl
from raftsim.base.input import LimitExceeded
from raftsim.base.input.size import within_size
from raftsim.base.text_files import decode_text, normalize_newlines
from raftsim.server.storage.file_system import FileSystem


def _read_toml(text: str) -> Document:
    from raftsim.agent.formats.toml import read_toml  # noqa: PLC0415 - only for a TOML file

    return read_toml(text)


def _read_yaml(text: str) -> Document:
    from raftsim.agent.formats.yaml import read_yaml  # noqa: PLC0415 - only for a YAML file

    return read_yaml(text)


_PARSERS: Final[dict[str, Callable[[str], Document]]] = {
    ".hcl": read_hcl,
    ".json": read_hcl,
    ".toml": _read_toml,
    ".yaml": _read_yaml,
    ".yml": _read_yaml,
}


def files_of(path: Path, files: FileSystem) -> list[Path]:
    """Return the configuration files in the directory `path`, sorted by name, or just `path` if it's a file.

    As in Nomad, editors' temporary files such as `.a.hcl`, `a.hcl~`, and `#a.hcl#` are ignored. Raises OSError.
    """
    if not files.is_dir(path):
        return [path]
    return [
        file
        for file in sorted(path / name for name in files.directory(path, make=False).names())
        if file.suffix in _PARSERS and not file.name.startswith((".", "#")) and files.is_file(file)
    ]


def read_document(file: Path, files: FileSystem) -> Document:
    """Parse a file. Raises Unreadable, with a message that doesn't include the filename."""
    try:
        data = within_size(files.read(file, MAX_FILE_BYTES + 1), MAX_FILE_BYTES)
        text = normalize_newlines(decode_text(data))
    except OSError as error:
        raise Unreadable(error.strerror or str(error)) from None
    except LimitExceeded as error:
        raise Unreadable(str(error)) from None
    except UnicodeDecodeError as error:
        raise Unreadable("invalid encoding: save the file as UTF-8", data.count(b"\n", 0, error.start) + 1) from None
    return _PARSERS.get(file.suffix.lower(), read_hcl)(text)
