"""Finds the commands that an unrecognized command line was meant to run.

Every command in the tree, and every phrase in `vocabulary.py`, is a pattern. A pattern matches if the command line
starts with its words in any order, allowing for plurals and typos. The patterns that explain the most words win.
"""

from collections.abc import Collection, Iterator, Sequence
from typing import Final, NamedTuple

import click

from raftsim.cli.arguments.go_style_options import GoGroup
from raftsim.cli.guidance.complete_command import complete_command
from raftsim.cli.guidance.vocabulary import FILLERS, PADDING, PHRASES, SERVER, SYNONYMS, is_disruptive
from raftsim.scenario.library import names, shell_quote

_MOST_SUGGESTIONS: Final = 3
_SHORTEST_TYPO: Final = 4  # Shorter words are too similar to each other.
_SCENARIO_SUFFIXES: Final = (".yaml", ".yml")


class _Pattern(NamedTuple):
    """A way to ask for the command at `path`. The user must type one word from each set in `required`."""

    path: tuple[str, ...]
    required: tuple[frozenset[str], ...]
    is_phrase: bool = False
    needs_server: bool = False

    @property
    def takes_server(self) -> bool:
        return self.needs_server or self.path[:2] in (("cluster", "node"), ("cluster", "logs"))

    @property
    def allows_typos(self) -> bool:
        """A misspelled synonym is too weak a reason to suggest a disruptive command, as with `clear` for `clean`."""
        return not (self.is_phrase and is_disruptive(self.path))


class _Rank(NamedTuple):
    """How well a pattern matches, with the most important criterion first. Higher is better."""

    explained_words: int
    is_exact: bool
    uses_server: bool  # the user specified a server, and the command acts on one
    is_specific: bool  # the match doesn't rely on filler words alone
    named_groups: int  # how many of the command's groups, such as `cluster`, the user typed
    required_words: int
    is_full_path: bool  # the user typed a subcommand along with all of its groups
    is_phrase: bool
    shallowness: int  # A typo more likely refers to a top-level command.


class _Match(NamedTuple):
    path: tuple[str, ...]
    arguments: tuple[str, ...]
    rank: _Rank


def suggestions(root: GoGroup, args: Sequence[str], *, groups: Collection[str], known_words: int = 0) -> list[str]:
    """Return the command lines that `args` most likely meant, or an empty list if nothing is close.

    `groups` lists the top-level commands to search for subcommands. `known_words` is the number of leading words that
    were recognized. A suggestion has to explain more words than that.
    """
    words, options = _split(args)
    patterns = [*_phrase_patterns(), *_tree_patterns(root, groups)]
    matches = _best(patterns, words, known_words)
    if not matches and words and not known_words:
        if lines := _named_content(words[0]):
            return lines
        matches = _best(patterns, [*words[0].split("-"), *words[1:]], known_words)  # as in `kill-leader`
    lines = [complete_command(root, match.path, [*match.arguments, *options]) for match in matches]
    typed = " ".join(["raftsim", *args])
    return [line for line in dict.fromkeys(lines) if line != typed][:_MOST_SUGGESTIONS]


def _split(args: Sequence[str]) -> tuple[list[str], list[str]]:
    """Separate the words that may name a command from the options, and from anything that may be an option's value."""
    words: list[str] = []
    options: list[str] = []
    for index, arg in enumerate(args):
        if arg == "help":
            options.append("-help")
        elif not arg.startswith("-"):
            words.append(arg)
        elif "=" in arg or not words:
            options.append(arg)
        else:
            return words, [*options, *args[index:]]
    return words, options


def _phrase_patterns() -> Iterator[_Pattern]:
    for command, phrases in PHRASES.items():
        for phrase in phrases:
            slots = [frozenset(slot.split("|")) for slot in phrase.split()]
            path = tuple(command.split())
            if "SERVER" in slots[-1]:
                yield _Pattern(path, tuple(slots[:-1]), is_phrase=True, needs_server=True)
            if slots[-1] != {"SERVER"}:
                yield _Pattern(path, tuple(slots), is_phrase=True)


def command_paths(root: GoGroup, groups: Collection[str]) -> Iterator[tuple[str, ...]]:
    """Yield the path of every top-level command, and of everything inside `groups`."""
    for name in root.list_commands(click.Context(root)):
        yield from _paths_from(root, (name,)) if name in groups else [(name,)]


def _paths_from(parent: GoGroup, path: tuple[str, ...]) -> Iterator[tuple[str, ...]]:
    yield path
    ctx = click.Context(parent)
    command = parent.get_command(ctx, path[-1])
    if isinstance(command, GoGroup):
        for name in command.list_commands(ctx):
            yield from _paths_from(command, (*path, name))


def _tree_patterns(root: GoGroup, groups: Collection[str]) -> Iterator[_Pattern]:
    for path in command_paths(root, groups):
        *parents, name = path
        yield _Pattern(path, tuple(frozenset({part}) for part in name.split("-")))
        for synonyms in SYNONYMS:
            if parents and name in synonyms:
                yield _Pattern(path, (frozenset({parents[-1]}), synonyms - {name}))


def _best(patterns: Sequence[_Pattern], words: Sequence[str], known_words: int) -> list[_Match]:
    attempts = [_match(pattern, words, typos=False) for pattern in patterns]
    attempts += [_match(pattern, words, typos=True) for pattern in patterns if pattern.allows_typos]
    matches = [match for match in attempts if match and match.rank.explained_words > known_words]
    best_rank = max((match.rank for match in matches), default=None)
    return [match for match in matches if match.rank == best_rank]


def _match(pattern: _Pattern, words: Sequence[str], *, typos: bool) -> _Match | None:
    """Match the leading words against a pattern. The words after them become the command's arguments."""
    missing = list(pattern.required)
    context = FILLERS.union(PADDING, *pattern.required, *(name.split("-") for name in pattern.path))
    servers: list[str] = []
    count = 0
    for word in words:
        if not missing and tuple(words[:count]) == pattern.path:
            break
        still_missing = _consume(word, missing, context, typos=typos)
        if still_missing is None and not SERVER.fullmatch(word):
            break
        if still_missing is None:
            servers.append(word)
        else:
            missing = still_missing
        count += 1
    if missing or (pattern.needs_server and not servers):
        return None
    specific = [word for word in words[:count] if word not in FILLERS]
    if not specific and count < len(words):  # A word such as `cluster` says nothing about the unknown word after it.
        return None
    rank = _Rank(
        explained_words=count - len(servers) + pattern.needs_server,
        is_exact=not typos,
        uses_server=bool(servers) and pattern.takes_server,
        is_specific=bool(specific),
        named_groups=len(FILLERS.intersection(pattern.path, words[:count])),
        required_words=len(pattern.required),
        is_full_path=len(pattern.path) > 1 and set(pattern.path) <= set(words[:count]),
        is_phrase=pattern.is_phrase and not typos,
        shallowness=-len(pattern.path) if typos else 0,
    )
    return _Match(pattern.path, (*servers, *words[count:]), rank)


def _consume(
    word: str, missing: Sequence[frozenset[str]], context: Collection[str], *, typos: bool
) -> list[frozenset[str]] | None:
    """Return the required words that are still missing after `word`, or None if `word` doesn't fit the pattern."""
    remaining = list(missing)
    for part in word.lower().replace("_", "-").split("-"):
        slot = next((slot for slot in remaining if _is_one_of(part, slot, typos=typos)), None)
        if slot is not None:
            remaining.remove(slot)
        elif not _is_one_of(part, context, typos=typos and bool(remaining)):
            return None
    return remaining


def _is_one_of(word: str, known: Collection[str], *, typos: bool) -> bool:
    if word in known or word.removesuffix("s") in known or (f"{word}s" in known and word not in FILLERS):
        return True
    return typos and any(_is_typo(word, candidate) for candidate in known)


def _is_typo(word: str, intended: str) -> bool:
    """Return whether `word` is an abbreviation of `intended`, or differs from it by a single slip."""
    if len(word) >= _SHORTEST_TYPO - 1 and intended.startswith(word):
        return True
    shared = next((index for index, (a, b) in enumerate(zip(word, intended, strict=False)) if a != b), None)
    shared = min(len(word), len(intended)) if shared is None else shared
    typed, expected = word[shared:], intended[shared:]
    if len(typed) > 1 and typed[1] + typed[0] + typed[2:] == expected:
        return True
    is_one_edit = typed[1:] in (expected, expected[1:]) or typed == expected[1:]
    return is_one_edit and shared > 0 and max(len(word), len(intended)) >= _SHORTEST_TYPO


def _named_content(word: str) -> list[str]:
    """Return the command that runs `word` if it's the name of a scenario."""
    return [f"raftsim run {shell_quote(word)}"] if word.endswith(_SCENARIO_SUFFIXES) or word in names() else []
