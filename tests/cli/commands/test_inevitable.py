"""Results and input errors of `raftsim inevitable`."""

import json
from pathlib import Path

import pytest

from raftsim.bughunt.shrink.inevitable import SKIP_STEPS
from raftsim.cli.main import main

pytestmark = pytest.mark.integration

TOO_SOON = """
name: too-soon
steps:
  - until: {leader: one}
  - put: 1
  - isolate: follower
  - heal: all
  - crash: leader
  - run: 1ms
expect:
  - {leader: one}
"""


def test_failure_is_avoidable_until_the_step_that_causes_it(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file = tmp_path / "too-soon.yaml"
    file.write_text(TOO_SOON)
    assert main(["inevitable", str(file), "-seed=3"]) == 0
    lines = [line[17:].lstrip(" 0123456789") for line in capsys.readouterr().out.splitlines()]
    assert lines[1:-1] == [
        "all cut links are healed",
        "The run can still pass from here if the remaining steps are skipped.",
        "n1 is killed",
        "n1 is down (disk intact up to write 3)",
        "From this point on, every continuation failed.",
    ]
    assert main(["inevitable", str(file), "-seed=3", "-json"]) == 0
    found = json.loads(capsys.readouterr().out)
    assert found["failed_check"] == "expectation"
    assert found["way"] == SKIP_STEPS
    assert found["without"] == found["last"] + 2


@pytest.mark.parametrize(
    ("args", "code", "message"),
    [
        (["leader-crash"], 2, "Missing option -seed"),
        (["leader-crash", "-seed=1"], 3, "leader-crash: seed 1 doesn't cause a violation"),
        (["program.py", "-seed=1"], 2, "program.py: Python scenarios aren't supported"),
    ],
)
def test_bad_input(args: list[str], code: int, message: str, folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (folder / "program.py").write_text("def scenario(c): ...\n")
    assert main(["inevitable", *args]) == code
    assert message in capsys.readouterr().err
