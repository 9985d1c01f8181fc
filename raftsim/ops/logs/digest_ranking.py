"""Order the digest's groups so that the line that explains an outage is among the few that are shown."""

from collections import Counter
from collections.abc import Collection, Sequence
from dataclasses import dataclass
from typing import Final

from raftsim.ops.logs.digest import Digest, Group, opening, template
from raftsim.ops.logs.log_line import Level

MAX_SHOWN_GROUPS: Final = 20
_RESERVED_FOR_OTHERS: Final = 5  # The servers' own lines can't crowd out this many groups from other programs.
_SHOWN_HARMLESS: Final = 5

# A group is recent if it lasts into the final quarter of the logs, or into their last five minutes if that's shorter.
_RECENT_FRACTION: Final = 0.25
_RECENT_S: Final = 300
_FIRST_ERROR_BONUS: Final = 18
_LAST_ERROR_BONUS: Final = 8
_RECENT_BONUS: Final = 16
_SAME_ERROR_PENALTY: Final = 12
_SAME_OPENING_PENALTY: Final = 4

Location = tuple[str, int]
"""A line's file and number."""


@dataclass(frozen=True, slots=True)
class Selection:
    """The groups to show, and the groups that don't fit."""

    own: list[Group]
    others: list[Group]
    harmless: list[Group]
    hidden: list[Group]


def select(digest: Digest, quoted: Collection[Location] = ()) -> Selection:
    """Choose the groups to show. Groups that the reader has already seen, as one of the `quoted` lines, are skipped."""
    groups = ranked([group for group in digest.groups if not _is_quoted(group, quoted)])
    own = [group for group in groups if not group.is_noise and not group.example.is_foreign]
    others = [group for group in groups if not group.is_noise and group.example.is_foreign]
    harmless = [group for group in groups if group.is_noise]

    own = own[: MAX_SHOWN_GROUPS - min(len(others), _RESERVED_FOR_OTHERS)]
    others = others[: MAX_SHOWN_GROUPS - len(own)]
    harmless = harmless[: min(_SHOWN_HARMLESS, MAX_SHOWN_GROUPS - len(own) - len(others))]
    shown = {*own, *others, *harmless}
    return Selection(own, others, harmless, hidden=[group for group in groups if group not in shown])


def ranked(groups: Sequence[Group]) -> list[Group]:
    """Sort groups by importance, with the servers' own lines first."""
    own = [group for group in groups if not group.example.is_foreign]
    others = [group for group in groups if group.example.is_foreign]
    return [*_by_score(own), *_by_score(others)]


def _is_quoted(group: Group, quoted: Collection[Location]) -> bool:
    return any((line.file, line.number) in quoted for line in group.lines)


def _by_score(groups: Sequence[Group]) -> list[Group]:
    scores = Counter({group: group.weight for group in groups})
    scores.update(_timing_bonuses(groups))

    def best_first() -> list[Group]:
        return sorted(groups, key=lambda group: (-scores[group], group.first_time))

    scores.subtract(_repetition_penalties(best_first()))
    return best_first()


def _timing_bonuses(groups: Sequence[Group]) -> Counter[Group]:
    """Favor each server's first error, which often causes the rest, its last error, and whatever is still happening."""
    end_time = max((group.last_time for group in groups), default=0.0)
    start_time = min((group.first_time for group in groups if group.first_time), default=0.0)
    recent_time = end_time - min(_RECENT_S, _RECENT_FRACTION * (end_time - start_time))
    bonuses = Counter({group: _RECENT_BONUS for group in groups if group.last_time >= recent_time})

    errors = [group for group in groups if not group.is_noise and group.example.level >= Level.ERROR]
    occurrences = [(line, group) for group in errors for line in group.lines]
    occurrences.sort(key=lambda occurrence: (occurrence[0].time, occurrence[0].number))
    first_errors = {line.server: group for line, group in reversed(occurrences)}
    last_errors = {line.server: group for line, group in occurrences}
    bonuses.update(dict.fromkeys(first_errors.values(), _FIRST_ERROR_BONUS))
    bonuses.update(dict.fromkeys(last_errors.values(), _LAST_ERROR_BONUS))
    return bonuses


def _repetition_penalties(groups: Sequence[Group]) -> Counter[Group]:
    """Penalize each group for the earlier ones that resemble it, so that one failure can't fill the whole list."""
    penalties, errors, openings = Counter[Group](), Counter[str](), Counter[str]()
    for group in groups:
        error = group.error_class or template(group.example.error)
        first_words = opening(template(group.example.message))
        penalties[group] = _SAME_ERROR_PENALTY * errors[error] + _SAME_OPENING_PENALTY * openings[first_words]
        errors[error] += bool(error)
        openings[first_words] += 1
    return penalties
