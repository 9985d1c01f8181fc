"""State files from which a sweep must not resume."""

from pathlib import Path

import pytest

from raftsim.bughunt.sweep.saved_state import BadState, SweepDirectory
from raftsim.bughunt.sweep.seed_result import PASS, Result
from raftsim.bughunt.sweep.subjects import Swarm
from raftsim.bughunt.sweep.tally import Tally
from tests.bughunt.sweep.test_process_pool import CRASH, SHORT


@pytest.mark.parametrize("text", ["", "[]", "{}", '{"schema": 1, "sweep": {}, "tally": {"done": 3}}', "\x00"])
def test_corrupt_state_file_is_rejected(tmp_path: Path, text: str) -> None:
    directory = SweepDirectory(tmp_path, SHORT, range(3))
    (tmp_path / "state.json").write_text(text)
    with pytest.raises(BadState, match="isn't a valid sweep state file"):
        directory.load()


def test_state_from_a_different_sweep_is_rejected(tmp_path: Path) -> None:
    tally = Tally()
    tally.add(Result(0, PASS))
    SweepDirectory(tmp_path, SHORT, range(3)).save(tally)
    assert SweepDirectory(tmp_path, SHORT, range(3)).load().done == {0}
    for subject, seeds, what in (
        (SHORT, range(4), "seeds"),
        (Swarm(5.0), range(3), "storm_s"),
        (CRASH, range(3), "text"),
    ):
        with pytest.raises(BadState, match=f"mismatched fields: .*{what}"):
            SweepDirectory(tmp_path, subject, seeds).load()
