"""Finds the registered readers, and calls them the way a command would."""

from importlib import import_module
from pathlib import Path

import raftsim
from raftsim.base.input.registry import READERS, Reader
from raftsim.base.signatures import signature_of
from raftsim.server.storage.file_system import OS_FILES

PACKAGE = Path(raftsim.__file__).parent


def all_readers() -> dict[str, Reader]:
    """Import every module that may register a reader, and return the readers by name."""
    for path in PACKAGE.rglob("*.py"):
        if b"from raftsim.base.input" in path.read_bytes():
            import_module(".".join(path.relative_to(PACKAGE.parent).with_suffix("").parts).removesuffix(".__init__"))
    readers = {}
    for reader in READERS:
        function = reader.function
        formats = [other for other in READERS if other.function is function]
        readers[f"{function.__module__.removeprefix('raftsim.')}.{function.__name__}-{formats.index(reader)}"] = reader
    return dict(sorted(readers.items()))


def read(reader: Reader, data: bytes, directory: Path) -> None:
    """Pass `data` to a reader, either in a file or decoded like a command-line argument."""
    if not reader.filename:
        reader.function(data.decode(errors="surrogateescape"), **reader.arguments)
        return
    path = directory / reader.filename
    path.write_bytes(data)
    first, *others = signature_of(reader.function).parameters.values()
    argument = {"Path": path, "str": str(path), "Sequence[str]": [str(path)]}[first.annotation]
    file_systems = {parameter.name: OS_FILES for parameter in others if parameter.annotation == "FileSystem"}
    reader.function(argument, **file_systems, **reader.arguments)
