"""Formats calls as Python code."""

from collections import Counter, deque
from dataclasses import fields, is_dataclass
from enum import Enum, Flag
from typing import Any

from raftsim.replicated.hints import DICTS, FROZEN_DICT
from raftsim.testing.class_search.checked_instance import EncodedCall
from raftsim.testing.class_search.scalars import in_order


def call_text(instance: str, call: EncodedCall) -> str:
    return f"{instance}.{call.method.name}({_keywords(call.arguments())})"


def _keywords(values: dict[str, Any]) -> str:
    return ", ".join(f"{name}={_text(value)}" for name, value in values.items())


def _text(value: Any) -> str:
    """Like `repr`, which has no valid form for enums."""
    kind = type(value).__name__
    if isinstance(value, Enum):
        return f"{kind}({value.value!r})" if isinstance(value, Flag) else f"{kind}.{value.name}"
    if is_dataclass(value):
        return f"{kind}({_keywords({field.name: getattr(value, field.name) for field in fields(value) if field.init})})"
    if isinstance(value, DICTS):
        text = "{" + ", ".join(f"{_text(key)}: {_text(item)}" for key, item in value.items()) + "}"
        return f"{kind}({text})" if isinstance(value, Counter | FROZEN_DICT) else text
    if not isinstance(value, list | tuple | set | frozenset | deque) or not value:
        return repr(value)
    items = ", ".join(map(_text, in_order(value)))
    forms = {list: f"[{items}]", set: f"{{{items}}}", tuple: f"({items}{',' * (len(value) == 1)})"}
    return forms.get(type(value)) or (f"{kind}({items})" if isinstance(value, tuple) else f"{kind}([{items}])")
