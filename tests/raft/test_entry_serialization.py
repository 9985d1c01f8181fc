"""The plain form: valid values survive a round trip, and invalid input raises ProtocolViolation and nothing else."""

from typing import Any

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from raftsim.raft.config import Change, Config, Server, enter_joint, initial, of, simple
from raftsim.raft.entry_serialization import (
    config_from_plain,
    config_to_plain,
    entry_from_plain,
    entry_to_plain,
    hard_from_plain,
    hard_to_plain,
    meta_from_plain,
    meta_to_plain,
)
from raftsim.raft.errors import ProtocolViolation
from raftsim.raft.log import COMMAND, CONFIG, NOOP, RESTORE_STEP, Entry, HardState, SnapshotMeta
from raftsim.raft.roles import LEARNER, VOTER
from tests.depth import scaled

names = st.text(min_size=1, max_size=6)
configs = st.one_of(
    st.lists(names, min_size=1, max_size=5, unique=True).map(lambda ids: of(*ids)),
    st.just(Config()),
    st.just(enter_joint(of("a", "b", "c"), [Change(VOTER, "d", "h:4"), Change(LEARNER, "a")])),
    st.just(simple(of("a"), [Change(LEARNER, "b", "h:2")])),
    st.just(simple(of("a"), [Change(VOTER, "b", "h:2", incarnation=7)])),
    st.just(simple(of("a", "b"), [Change(LEARNER, "b", returning=True)])),
)
terms = st.integers(0, 1 << 62)
hard_states = st.builds(HardState, terms, st.none() | names, st.booleans())
entries = st.one_of(
    st.builds(Entry, terms, st.just(NOOP)),
    st.builds(Entry, terms, st.sampled_from([COMMAND, RESTORE_STEP]), st.binary(max_size=20)),
    st.builds(Entry, terms, st.just(CONFIG), configs),
)


@given(entries)
def test_entry_round_trip(entry: Entry) -> None:
    assert entry_from_plain(entry_to_plain(entry)) == entry


@given(configs)
def test_configuration_round_trip(config: Config) -> None:
    assert config_from_plain(config_to_plain(config)) == config


@given(hard_states)
def test_hard_state_round_trip(hard: HardState) -> None:
    assert hard_from_plain(hard_to_plain(hard)) == hard


scalars = st.none() | st.booleans() | st.integers(-3, 3) | st.text(max_size=3) | st.binary(max_size=3) | st.floats()
anything = st.recursive(
    scalars,
    lambda inner: st.lists(inner, max_size=6).map(tuple) | st.lists(inner, max_size=6) | st.dictionaries(names, inner),
    max_leaves=20,
)
ids = st.lists(st.sampled_from("abc"), max_size=3).map(tuple)
servers = st.lists(st.tuples(st.sampled_from("abc"), st.just("h:1")), max_size=3).map(tuple)
nearly_configs = st.tuples(ids | anything, ids, ids, ids, st.booleans(), servers | anything)
nearly_entries = st.tuples(st.integers(-1, 3), st.integers(-1, 4), nearly_configs | anything)


@st.composite
def with_one_field_replaced(draw: st.DrawFn) -> tuple[object, ...]:
    """Replace a field in a valid plain form with another value's field, or with a scalar."""
    valid = draw(
        st.sampled_from([entries.map(entry_to_plain), configs.map(config_to_plain), hard_states.map(hard_to_plain)])
    )
    plain, other = draw(valid), draw(valid)
    position = draw(st.integers(0, len(plain) - 1))
    field = (draw(scalars),) if draw(st.booleans()) else other[position : position + 1]
    return (*plain[:position], *field, *plain[position + 1 :])


@settings(max_examples=scaled(150))
@given(with_one_field_replaced() | anything | nearly_entries | nearly_configs)
@example((1, CONFIG, ("ab", (), (), (), False, (("a", "h:1"),))))
@example((1, CONFIG, ((["a"],), (), (), (), False, ((["a"], "h:1"),))))
@example((("a",), (), (), (), False, ("ab",)))
@example((("a",), (), (), (), False, (("a", "h:1", "more"),)))
def test_arbitrary_input_round_trips_or_raises_protocol_violation(plain: Any) -> None:
    """Input that is accepted is a valid value: it converts back to the same plain form."""
    for read, write in (
        (entry_from_plain, entry_to_plain),
        (config_from_plain, config_to_plain),
        (hard_from_plain, hard_to_plain),
    ):
        try:
            value: Any = read(plain)
        except ProtocolViolation:
            continue
        assert write(value) == tuple(plain)


REFUSED = [
    (),
    (1, COMMAND),
    (-1, COMMAND, b""),
    (1, 4, b""),
    (1, COMMAND, "text"),
    (1, CONFIG, b""),
    (1.0, NOOP, b""),
    ("1", NOOP, b""),
    (1, NOOP, b"", b""),
]


@pytest.mark.parametrize("plain", REFUSED)
def test_malformed_entry_is_rejected(plain: object) -> None:
    with pytest.raises(ProtocolViolation):
        entry_from_plain(plain)


@pytest.mark.parametrize("plain", [(), (1,), (-1, None), (1, b"a"), (1, 2), ("1", "a"), 7, None])
def test_malformed_hard_state_is_rejected(plain: object) -> None:
    with pytest.raises(ProtocolViolation):
        hard_from_plain(plain)


MEMBERS = (("a", "h:1"), ("b", "h:2"))
GROUPS = (("a",), (), ("b",), (), False)
PLAIN_CONFIG = (*GROUPS, MEMBERS)


def test_stored_format_is_stable() -> None:
    config = simple(initial([Server("a", "h:1")]), [Change(LEARNER, "b", "h:2")])
    log = [Entry(7, NOOP), Entry(7, COMMAND, b"x"), Entry(7, CONFIG, config), Entry(7, RESTORE_STEP, b"y")]
    assert [entry_to_plain(entry) for entry in log] == [(7, 0, b""), (7, 1, b"x"), (7, 2, PLAIN_CONFIG), (7, 3, b"y")]
    assert meta_to_plain(SnapshotMeta(9, 7, config, 3)) == (9, 7, PLAIN_CONFIG, 3)


@pytest.mark.parametrize(
    ("hard", "plain"),
    [(HardState(), (0, None)), (HardState(founder=True), (0, None, True)), (HardState(7, "a"), (7, "a"))],
)
def test_hard_state_format_is_stable(hard: HardState, plain: object) -> None:
    assert hard_to_plain(hard) == plain
    assert hard_from_plain(plain) == hard


@pytest.mark.parametrize("plain", [(-1, None, True), (1, None, False)])
def test_malformed_founder_state_is_rejected(plain: object) -> None:
    with pytest.raises(ProtocolViolation):
        hard_from_plain(plain)


@pytest.mark.parametrize("kind", [-1, COMMAND, 4, 2.0])
def test_configuration_in_another_kind_of_entry_is_rejected(kind: float) -> None:
    with pytest.raises(ProtocolViolation):
        entry_from_plain((1, kind, PLAIN_CONFIG))


@pytest.mark.parametrize("incarnation", [1, 2**48])
def test_smallest_and_largest_incarnations_are_accepted(incarnation: int) -> None:
    assert config_from_plain((*GROUPS, (("a", "h:1", incarnation), MEMBERS[1]))).has_vote("a", incarnation)


MALFORMED_CONFIGS = [
    (*PLAIN_CONFIG, ()),  # an empty list of returning members is always omitted
    (*PLAIN_CONFIG, ("b",), ("b",)),
    (*PLAIN_CONFIG, "b"),
    (*PLAIN_CONFIG, (["b"],)),
    (*GROUPS, MEMBERS[:1]),
    *((*GROUPS, (("a", "h:1", incarnation), MEMBERS[1])) for incarnation in (-1, 0, 2**48 + 1)),
]


@pytest.mark.parametrize("plain", MALFORMED_CONFIGS)
def test_malformed_configuration_is_rejected(plain: object) -> None:
    with pytest.raises(ProtocolViolation):
        config_from_plain(plain)


@pytest.mark.parametrize(("index", "term", "config_index"), [(1, 0, 0), (1, 0, 1), (9, 7, 3)])
def test_snapshot_metadata_round_trip(index: int, term: int, config_index: int) -> None:
    meta = SnapshotMeta(index, term, of("a"), config_index)
    assert meta_from_plain(meta_to_plain(meta)) == meta


@pytest.mark.parametrize(("index", "term", "config_index"), [(0, 0, 0), (1, -1, 1), (1, 0, -1), (1, 0, 2)])
def test_malformed_snapshot_metadata_is_rejected(index: int, term: int, config_index: int) -> None:
    with pytest.raises(ProtocolViolation):
        meta_from_plain((index, term, PLAIN_CONFIG, config_index))
