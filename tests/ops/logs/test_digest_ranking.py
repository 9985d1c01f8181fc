"""Keep the decisive line among the groups that are shown."""

import pytest

from raftsim.ops.logs.catalog import Role
from raftsim.ops.logs.digest_ranking import MAX_SHOWN_GROUPS, select
from raftsim.ops.logs.log_line import Level, LogLine
from tests.ops.logs.digests import digest_of, line, words


def effects(error: str = "No cluster leader") -> list[LogLine]:
    return [line(f"{name} failed", error) for name in words(60) * 3]


@pytest.mark.parametrize(
    "decisive",
    [
        line("giving up", level=Level.FATAL),
        line("can't append", "no space left on device", Level.WARN),
        line("can't append", "something new"),
        line("something new happened", level=Level.WARN),
    ],
    ids=lambda decisive: decisive.text,
)
@pytest.mark.parametrize("effect", ["No cluster leader", "connection refused", "an unknown effect"])
def test_decisive_line_outranks_repeated_effects(decisive: LogLine, effect: str) -> None:
    selection = select(digest_of([*effects(effect), decisive, *effects(effect)]))
    assert decisive in [group.example for group in selection.own[:5]]


def test_first_and_last_errors_come_first_among_equals() -> None:
    digest = digest_of([line("slow", level=Level.WARN), *effects("")])
    assert {group.example.message for group in select(digest).own[:2]} == {"aaa failed", "ach failed"}


def test_other_programs_have_a_separate_quota() -> None:
    killed = line("Out of memory: Killed process 7 (etcd)", own=False)
    neighbors = [line(f"{name} failed", "EOF", own=False) for name in words(30)]
    selection = select(digest_of([*effects(), *neighbors, killed]))
    assert selection.others[0].example is killed
    assert len(selection.own) + len(selection.others) == MAX_SHOWN_GROUPS
    assert len(selection.hidden) == 60 + 31 - MAX_SHOWN_GROUPS


def test_symptom_is_shown_unless_it_is_already_quoted() -> None:
    digest = digest_of([(line("can't commit"), Role.SYMPTOM)])
    assert select(digest).own
    assert not select(digest, {("n1.log", 1)}).own


def test_ongoing_error_outranks_startup_error() -> None:
    digest = digest_of([line("can't join", "EOF"), *[line("can't replicate", "i/o timeout") for _ in range(20)]])
    assert select(digest).own[0].example.message == "can't replicate"
