"""A malicious trace."""

import json
from collections.abc import Iterable
from typing import Any, Final

EVIL = "<img src=x onerror=alert(1)><script>alert(1)</script>"
WORDS: Final = frozenset({"schema", "kind", "type", "role"})  # these values are part of the format


def with_markup(lines: Iterable[str]) -> str:
    """The same trace with a script in every free text."""
    return "".join(f"{json.dumps(_with_markup(json.loads(line)))}\n" for line in lines)


def _with_markup(found: Any) -> Any:
    match found:
        case str():
            return EVIL + found
        case list():
            return [_with_markup(one) for one in found]
        case {"servers": dict(servers)}:
            rest = {key: value for key, value in found.items() if key != "servers"}
            return _with_markup(rest) | {"servers": {EVIL + name: EVIL + id for name, id in servers.items()}}
        case dict():
            return {key: value if key in WORDS else _with_markup(value) for key, value in found.items()}
        case _:
            return found
