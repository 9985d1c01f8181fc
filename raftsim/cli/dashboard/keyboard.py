"""The dashboard's keys, and a decoder that finds them in the terminal's input."""

import re
from enum import StrEnum
from typing import Final

CTRL_L: Final = "\x0c"
CTRL_Z: Final = "\x1a"
ESCAPE: Final = "\x1b"
UP_ARROW: Final = "\x1b[A"
DOWN_ARROW: Final = "\x1b[B"
# A terminal in application mode sends the second form of each arrow.
_ARROWS: Final = {UP_ARROW: UP_ARROW, "\x1bOA": UP_ARROW, DOWN_ARROW: DOWN_ARROW, "\x1bOB": DOWN_ARROW}
_PASTE_START: Final = "\x1b[200~"
_PASTE_END: Final = "\x1b[201~"
# A control sequence, a function key, Alt with another key, or a single character.
_TOKEN: Final = re.compile(r"\x1b\[\[?[ -?]*[@-~]|\x1bO.|\x1b[^\x1b]|.", re.DOTALL)
_UNFINISHED: Final = re.compile(r"\x1b(\[[ -?]{0,32}|O)?\Z")


class Key(StrEnum):
    KILL = "k"
    POWER_OFF = "o"
    ISOLATE = "i"
    RESTART = "r"
    HEAL = "h"
    WRITE = "w"
    REMOVE = "d"
    ADD = "a"
    HELP = "?"
    QUIT = "q"

    @property
    def label(self) -> str:
        return self.name.lower().replace("_", "-")


class KeyDecoder:
    """Splits input into keys, which are single characters and the up and down arrows.

    Other escape sequences and pasted text are dropped, so their letters can't trigger actions.
    """

    def __init__(self) -> None:
        self._unfinished = ""
        self._is_pasting = False

    def decode(self, data: bytes) -> list[str]:
        """Return the keys in `data`. Pass b"" after a pause, so that a lone Escape is treated as a key."""
        text, self._unfinished = self._unfinished + data.decode("latin-1"), ""
        if (data or self._is_pasting) and (unfinished := _UNFINISHED.search(text)):
            text, self._unfinished = text[: unfinished.start()], unfinished[0]
        keys = []
        for token in _TOKEN.findall(text):
            if token in (_PASTE_START, _PASTE_END):
                self._is_pasting = token == _PASTE_START
            elif token in _ARROWS and not self._is_pasting:
                keys.append(_ARROWS[token])
            elif len(token) == 1 and token.isascii() and not self._is_pasting:
                keys.append(token)
        return keys
