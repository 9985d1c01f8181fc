"""Parse HCL 1, the language of Nomad's configuration files, or the equivalent JSON."""

from typing import Any

from raftsim.agent.formats.document import MAX_DEPTH, Document, Unreadable, joined
from raftsim.machine.hcl import Block, SyntaxProblem, parse_hcl


def read_hcl(text: str) -> Document:
    """Parse HCL or JSON. In HCL, repeated blocks are merged and the last value of a key wins. Raises Unreadable."""
    is_json = text.lstrip().startswith(("{", "["))
    try:
        block = parse_hcl(text, MAX_DEPTH)
    except SyntaxProblem as problem:
        line = problem.line or len(text.splitlines())
        raise Unreadable(f"invalid {'JSON' if is_json else 'HCL'}: {problem.reason}", line) from None
    reader = _Reader(is_json=is_json)
    values: dict[str, Any] = {}
    reader.add(block, "", values)
    return Document(values, reader.lines, is_json)


class _Reader:
    def __init__(self, *, is_json: bool) -> None:
        self.lines: dict[str, int] = {}
        self._is_json = is_json

    def add(self, block: Block, key: str, values: dict[str, Any]) -> None:
        """Add the contents of `block`, whose dotted key is `key`, to `values`."""
        for (name, value), line in zip(block, block.lines, strict=True):
            inner = joined(key, name)
            if name in values and self._is_json:
                raise Unreadable(f'duplicate key "{name}"', line)
            if name in values and isinstance(value, Block) != isinstance(values[name], dict):
                raise Unreadable(f"{inner} is used as both a block and a value", line)
            self.lines[inner] = line
            if isinstance(value, Block):
                self.add(value, inner, values.setdefault(name, {}))
            else:
                values[name] = self._plain(value, inner)

    def _plain(self, value: Any, key: str) -> Any:
        if isinstance(value, Block):
            values: dict[str, Any] = {}
            self.add(value, key, values)
            return values
        return [self._plain(item, key) for item in value] if isinstance(value, list) else value
