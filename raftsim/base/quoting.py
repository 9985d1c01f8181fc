"""Quote input in messages, so that a value can't flood the output or add lines that look like raftsim's own."""

from typing import Final

MAX_QUOTED_CHARS: Final = 200
MAX_MESSAGE_CHARS: Final = 2000  # for a scenario error or a JUnit attribute, whose middle is omitted


def quoted(value: object) -> str:
    """Return the `repr` of a value, shortened and on one line."""
    return one_line(repr(value))


def one_line(text: str, max_chars: int = MAX_QUOTED_CHARS) -> str:
    """Shorten `text`, and escape its line breaks and other unprintable characters."""
    return escaped(shortened(text, max_chars))


def escaped(text: str) -> str:
    """Escape the line breaks and other unprintable characters in `text`. Doing this twice changes nothing more."""
    return text if text.isprintable() else "".join(char if char.isprintable() else repr(char)[1:-1] for char in text)


def shortened(text: str, max_chars: int) -> str:
    """Omit the middle of a long string. Its end often has a closing quote, a filename, or advice."""
    kept = max_chars // 2
    return text if len(text) <= max_chars else f"{text[:kept]}...{text[-kept:]}"
