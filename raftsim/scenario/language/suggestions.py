"""Guess which keyword or name the user meant.

A wrong suggestion is worse than none, so similarity isn't enough. The word must be another spelling, a known synonym,
or a typo with a single explanation.
"""

import re
from collections.abc import Collection
from typing import Final

_MIN_TYPO_CHARS: Final = 3
_SHORT_WORD_CHARS: Final = 4  # A new letter in such a word often gives another word, as in `read` and `ready`.
_LONG_WORD_CHARS: Final = 9  # A word of this length is still recognizable with two typos.
_MAX_CHARS: Final = 64
_OTHER_NAMES: Final = {  # a key or value -> what other tools call it
    "about": ("description",),
    "as": ("alias",),
    "committed": ("commit_index",),
    "applied": ("applied_index",),
    "delay": ("latency",),
    "election": ("election_timeout",),
    "every": ("interval",),
    "for": ("duration",),
    "from": ("src", "source"),
    "heartbeat": ("heartbeat_interval",),
    "leader": ("master", "primary"),
    "loss": ("packet_loss", "drop"),
    "node": ("server", "peer"),
    "nodes": ("servers", "peers", "replicas"),
    "non-voter": ("learner",),
    "role": ("state",),
    "to": ("dst", "destination"),
    "within": ("timeout", "deadline"),
}


def intended(word: str, known: Collection[str]) -> str | None:
    """Return the entry of `known` that `word` stands for, or None if that's unclear."""
    return equivalent(word, known) or _corrected(word, known)


def equivalent(word: str, known: Collection[str]) -> str | None:
    """Return the entry of `known` that's a synonym of `word`, or differs only in case, separators, or a plural."""
    plain = _plain(word)
    matches = (
        [name for name in known if _plain(name) == plain]
        or [name for name in known if plain in map(_plain, _OTHER_NAMES.get(name, ()))]
        or [name for name in known if plain == f"{_plain(name)}s" or (len(plain) > 1 and f"{plain}s" == _plain(name))]
    )
    return matches[0] if len(matches) == 1 else None


def _corrected(word: str, known: Collection[str]) -> str | None:
    plain = _plain(word)
    candidates = [name for name in known if _may_be_typo(plain, _plain(name))]
    for edits in (1, 2) if len(plain) >= _LONG_WORD_CHARS else (1,):
        if matches := [name for name in candidates if _is_within(plain, _plain(name), edits)]:
            return matches[0] if len(matches) == 1 else None
    return None


def _plain(word: str) -> str:
    return re.sub(r"[-_ ]", "", word.lower())


def _may_be_typo(word: str, name: str) -> bool:
    if len(name) < _MIN_TYPO_CHARS or len(word) > _MAX_CHARS:
        return False
    if re.findall(r"\d+", word) != re.findall(r"\d+", name):  # `web4` is another server, not a typo of `web3`
        return False
    if sorted(word) == sorted(name):
        return True
    if len(name) <= _SHORT_WORD_CHARS and not set(word) <= set(name):
        return False
    if {word[:3], name[:3]} == {"min", "max"}:
        return False
    # A different start usually makes a different word, as in `block` and `clock`, or the opposite, as in `unisolate`.
    return word[:1] == name[:1]


def _is_within(word: str, name: str, edits: int) -> bool:
    """Return whether this many insertions, deletions, replacements, or swaps of neighbors turn `word` into `name`."""
    while word and name and word[0] == name[0]:
        word, name = word[1:], name[1:]
    if word == name or not edits:
        return word == name
    remainders = [(word, name[1:]), (word[1:], name), (word[1:], name[1:])]
    if word[:2] == name[:2][::-1]:
        remainders.append((word[2:], name[2:]))
    return any(_is_within(*pair, edits - 1) for pair in remainders)
