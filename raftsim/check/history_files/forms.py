"""Values in a history file, whichever notation they were written in.

A scalar is represented by its canonical EDN text, such as `42`, `:read`, or `"a"`, so that values of different types
compare unequal. Map keys use the same representation.
"""

import json
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final

NIL: Final = "nil"
EMPTY_STRING: Final = '""'
MAX_DEPTH: Final = 32
MAX_RECORD_BYTES: Final = 1 << 20
MAX_VALUES: Final = 4_000_000
TOO_DEEP: Final = f"nested more than {MAX_DEPTH} levels deep"
TOO_LARGE: Final = f"the operation is larger than the {MAX_RECORD_BYTES >> 20} MiB limit"
TOO_MANY_VALUES: Final = f"the history has more than {MAX_VALUES:,} values"


@dataclass(frozen=True, slots=True)
class Tagged:
    """A value with an EDN tag, such as a Clojure record or `#uuid "..."`."""

    tag: str
    form: Form


Form = str | Tagged | list["Form"] | dict[str, "Form"]
Records = Iterator[tuple[int, Form]]  # each operation in a file, with the line that it starts on


def shown(form: Form) -> str:
    """Return the canonical text of a value, which is the same for equal values."""
    if isinstance(form, str):
        return form
    if isinstance(form, dict):
        return "{" + ", ".join(f"{key} {shown(form[key])}" for key in sorted(form)) + "}"
    if isinstance(form, list):
        return "[" + " ".join(map(shown, form)) + "]"
    return f"{form.tag} {shown(form.form)}"


def quoted(text: str) -> str:
    """Return the form of a string."""
    return json.dumps(text, ensure_ascii=False)


def is_string(form: Form) -> bool:
    return isinstance(form, str) and form.startswith('"')


def name_of(form: Form) -> str:
    """Return the name in a keyword or string. JSON has no keywords, so `:read`, `"read"`, and `":read"` are alike."""
    return shown(form).strip('"').removeprefix(":")


def number_of(form: Form | None) -> float | None:
    """Return the number in a form, or None if it isn't a number of a plausible size. Integers stay exact."""
    if not isinstance(form, str):
        return None
    try:
        number = int(form) if form.lstrip("-").isdecimal() else float(form)
    except ValueError:
        return None
    return number if abs(number) < 1 << 64 else None
