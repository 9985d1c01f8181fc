"""`raftsim experiment`: output, SVG charts, and exit codes."""

import json
from functools import partial
from pathlib import Path

import pytest

from raftsim.cli.main import main
from raftsim.measure.published.figure16 import FIGURE_16

pytestmark = pytest.mark.integration


def test_experiment_is_deterministic_and_writes_svg(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    picture = tmp_path / "curves.svg"
    command = partial(main, ["experiment", "figure16", "-trials=4", "-j=2", "-json", f"-svg={picture}"])
    code = command()
    first = capsys.readouterr().out
    assert code in (0, 1)
    assert len(json.loads(first)["Figures"]) == 4 * len(FIGURE_16)
    assert picture.read_text().startswith("<svg")
    command()
    assert capsys.readouterr().out == first


def test_out_of_bounds_result_exits_with_1(capsys: pytest.CaptureFixture[str]) -> None:
    """One trial is not enough for a mean within the bounds."""
    assert main(["experiment", "figure16", "-trials=1", "-j=1"]) == 1
    assert "OUTSIDE" in capsys.readouterr().out


def test_svg_is_rejected_without_curves(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["experiment", "split-votes", "-trials=1", "-j=1", f"-svg={tmp_path / 'x.svg'}"]) == 2
    assert "no curves" in capsys.readouterr().err


@pytest.mark.parametrize("words", [["figure17"], ["figure16", "-trials=0"], ["figure16", "-j=0"], []])
def test_bad_options_are_rejected(words: list[str], capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["experiment", *words]) == 2
    assert capsys.readouterr().err
