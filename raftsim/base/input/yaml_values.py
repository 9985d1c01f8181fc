"""Count the keys and values in YAML from its punctuation, because parsing a few megabytes takes minutes."""

import re
from typing import Final

# Closing quotes are optional, so that an unterminated string isn't scanned again from each of its characters.
_TOKEN: Final = r"""(?sx)
    (?<![^\s,:[{]) (?: "(?>(?:[^"\\]+|\\.)*)"? | '(?>(?:[^']+|'')*)'? )
  | (?<!\S) \#[^\n]*
  | (?P<empty> [\[{] \s*+ [\]}] )
  | (?P<open>  [\[{] )
  | (?P<close> (?: ,\s*+ )? [\]}] )
  | (?P<comma> , )
  | (?P<item>  (?<!\S) [-?] (?!\S) )
  | (?P<colon> : (?!\S) )
"""


def position_beyond(text: str, max_values: int) -> int | None:
    """Return the position at which `text` exceeds `max_values` keys and values, or None if it doesn't.

    Brackets and dashes in an unquoted string are counted too, so the limit must be far above any valid document.
    """
    values = 1
    entry_sizes: list[int] = []  # for each open bracket, 2 in a mapping and 1 in a list
    for token in re.finditer(_TOKEN, text):
        match token.lastgroup:
            case "comma" if entry_sizes:
                values += entry_sizes[-1]
            case "open":
                entry_sizes.append(2 if token[0] == "{" else 1)
                values += entry_sizes[-1]
            case "close" if entry_sizes:
                entry_sizes.pop()
            case "item" if not entry_sizes:
                values += 1
            case "colon" if entry_sizes[-1:] != [2]:
                values += 2
        if values > max_values:
            return token.start()
    return None
