"""One server's files, held in memory, with the few operations that the library uses."""

from collections.abc import Callable, Mapping
from io import BytesIO
from typing import Self


class MemoryFiles:
    """A flat file system. `on_change` is called after each rename, which is how the library publishes a file."""

    def __init__(self, contents: Mapping[str, bytes], on_change: Callable[[], None]) -> None:
        self._contents = {path: bytearray(data) for path, data in contents.items()}
        self._on_change = on_change

    def contents(self) -> dict[str, bytes]:
        return {path: bytes(data) for path, data in self._contents.items()}

    def exists(self, path: str) -> bool:
        return path in self._contents

    def read(self, path: str) -> bytes:
        return bytes(self._contents[path])

    def write(self, path: str, data: bytes) -> None:
        self._contents[path] = bytearray(data)

    def rename(self, source: str, target: str) -> None:
        self._contents[target] = self._contents.pop(source)
        self._on_change()

    def open(self, path: str, mode: str) -> BytesIO | MappedFile:
        if mode == "wb":
            self.write(path, b"")
        if path not in self._contents:
            raise FileNotFoundError(path)
        return BytesIO(self._contents[path]) if mode == "rb" else MappedFile(self._contents[path])


class MappedFile:
    """A file that's open for writing. It's also its own descriptor and memory map."""

    def __init__(self, data: bytearray) -> None:
        self._data = data

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None: ...
    def flush(self) -> None: ...
    def close(self) -> None: ...

    def write(self, data: bytes) -> None:
        self._data += data

    def fileno(self) -> MappedFile:
        return self

    def size(self) -> int:
        return len(self._data)

    def resize(self, size: int) -> None:
        self._data[:] = self._data[:size].ljust(size, b"\0")

    def __getitem__(self, span: slice) -> bytes:
        return bytes(self._data[span])

    def __setitem__(self, span: slice, data: bytes) -> None:
        if span.stop > len(self._data):
            raise IndexError("mmap slice assignment is wrong size")
        self._data[span] = data
