"""Each common bug is found within 300 seeds in every shape of Raft in which it can do harm, and correct Rafts pass."""

from __future__ import annotations

import pytest

from tests.grader.held_out import HELD_OUT, held_out
from tests.grader.planted_bugs import BUGS
from tests.grader.shapes import COMMITS_WHOLE_LOG, SEEDS, SHAPES, first_failing_seed, harmless_because, shaped

HARMFUL = [(shape, bug) for shape in SHAPES for bug in BUGS if not harmless_because(shape, bug)]
HELD_OUT_BUGS = [(file, bug) for file, bugs in HELD_OUT.items() for bug in bugs]


@pytest.mark.slow
@pytest.mark.parametrize("shape", SHAPES)
def test_correct_shape_passes(shape) -> None:
    assert first_failing_seed(shaped(shape), 6) is None


@pytest.mark.slow
@pytest.mark.parametrize("shape", ["batches", "pipelined"])
def test_committing_a_stale_tail_is_found_despite_batching(shape) -> None:
    assert first_failing_seed(shaped(shape, COMMITS_WHOLE_LOG)) is not None


@pytest.mark.soak
@pytest.mark.timeout(0)
@pytest.mark.parametrize("shape", SHAPES)
def test_correct_shape_passes_every_seed(shape) -> None:
    assert first_failing_seed(shaped(shape), SEEDS) is None


@pytest.mark.soak
@pytest.mark.timeout(0)
@pytest.mark.parametrize(("shape", "bug"), HARMFUL)
def test_bug_is_found_in_every_shape(shape, bug) -> None:
    assert first_failing_seed(shaped(shape, bug)) is not None


@pytest.mark.soak
@pytest.mark.timeout(0)
@pytest.mark.parametrize(("file", "bug"), [*((file, "") for file in HELD_OUT), *HELD_OUT_BUGS])
def test_held_out_raft_fails_only_with_a_bug(tmp_path, file, bug) -> None:
    assert (first_failing_seed(held_out(tmp_path, file, bug)) is not None) == bool(bug)
