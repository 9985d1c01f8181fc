"""An implementation that can't be tested is rejected with an explanation."""

from pathlib import Path

import pytest

from raftsim.grader.loading.implementation import BadImplementation, load
from raftsim.grader.results.sweep_subject import UserRaft
from raftsim.grader.simulating.run import Options
from tests.grader import boss

SOURCE = Path(boss.__file__).read_text()


def test_code_that_uses_unseeded_randomness_is_rejected(tmp_path) -> None:
    file = tmp_path / "dice.py"
    file.write_text(SOURCE.replace("set_timer(0.1)", "set_timer(Random().random())"))
    with pytest.raises(BadImplementation, match="isn't deterministic"):
        UserRaft(f"{file}:Boss", Options()).load()


def test_code_that_uses_a_real_clock_is_rejected(tmp_path) -> None:
    (tmp_path / "real_timer.py").write_text("from time import time\n\ndef wait(node): node.set_timer(time() % 1)\n")
    file = tmp_path / "mine.py"
    file.write_text(SOURCE.replace("self.node.set_timer(0.1)", "__import__('real_timer').wait(self.node)"))
    with pytest.raises(BadImplementation, match=r"real_timer\.py:3 calls time\(\)"):
        UserRaft(f"{file}:Boss", Options()).load()


def test_role_constant_can_be_imported_lazily(tmp_path) -> None:
    (tmp_path / "lazy_roles.py").write_text("LEADER = 7\n")
    (tmp_path / "mine.py").write_text(f"lazy from lazy_roles import LEADER\n{SOURCE}")
    assert load(f"{tmp_path}/mine.py:Boss").reader.read({"role": 7}).role == "leader"


@pytest.mark.parametrize("name", ["Raft", "Often"])
def test_missing_class_or_methods_get_a_hint(tmp_path, name) -> None:
    (tmp_path / "mine.py").write_text("class Often: pass")
    with pytest.raises(BadImplementation, match="'raftsim guide write-your-own-raft'"):
        UserRaft(f"{tmp_path}/mine.py:{name}", Options()).load()
