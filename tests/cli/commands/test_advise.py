"""Output, requests, and errors of `raftsim advise`. test_timeout_advice.py checks the advice itself."""

import json
import re
from typing import Any

import pytest

from raftsim.agent.config_schema import check_value
from raftsim.cli.main import main
from tests.cli.stub import Stub
from tests.measure.test_advice_inputs import NEVER, status, times

pytestmark = pytest.mark.integration

PATH = "/v1/raftsim/status"
FEW = ("-trials=50", "-j=1")


def measured(**changes: Any) -> dict[str, Any]:
    return status(times(30, 1, 2, 3, 4, 5), times(30, 1, 2, 3, 4, 250), times(30, 1, 2, 4, 8, 9)) | changes


def test_recommended_row_matches_the_printed_configuration(stub: Stub, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["advise", f"-address={stub.address}", "-latency=10ms..20ms", "-pause=0s", *FEW]) == 0
    assert stub.requests == [], "-latency replaces the measurement"
    printed = capsys.readouterr().out
    (best,) = re.findall(r"^\* +([\d,]+) ms to ([\d,]+) ms +([\d.]+) ms", printed, re.MULTILINE)
    keys = json.loads("{" + printed[printed.index('"raftsim"') :] + "}")["raftsim"]
    found = [check_value("test", f"raftsim.{key}", value) for key, value in keys.items()]
    assert found == pytest.approx([float(number) / 1000 for number in best])
    assert f"election timeout {best[0]} ms to {best[1]} ms, heartbeat every {best[2]} ms" in printed
    assert "3 servers, 1 failed, one-way latency 10 ms to 20 ms (mean 15 ms), write latency 0 ms" in printed


def test_json_does_not_depend_on_the_process_count(capsys: pytest.CaptureFixture[str]) -> None:
    words = ["advise", "-latency=10ms", "-write=1ms..3ms", "-servers=5", "-failed=2", "-trials=60", "-json"]
    assert main([*words, "-j=1"]) == 0
    first = capsys.readouterr().out
    assert main([*words, "-j=2"]) == 0
    assert capsys.readouterr().out == first
    found = json.loads(first)
    assert (found["Servers"], found["Failed"], found["MeasuredBy"], found["Trials"]) == (5, 2, None, 60)
    assert found["Write"] == {"Min": 0.001, "Max": 0.003}
    (best,) = (row for row in found["Rows"] if row["Recommended"])
    expected = found["Configuration"]["raftsim"]["election_timeout_min"]
    assert check_value("test", "raftsim.election_timeout_min", expected) == pytest.approx(best["TimeoutMin"])


def test_latencies_come_from_the_leader(stub: Stub, capsys: pytest.CaptureFixture[str]) -> None:
    stub.on("GET", f"{PATH}?leader=true", measured())
    assert main(["advise", f"-address={stub.address}", "-json", *FEW]) == 0
    found = json.loads(capsys.readouterr().out)
    assert (found["MeasuredBy"], found["Servers"]) == ("n1.global", 3)
    assert found["Latency"]["Fast"] == 0.0005
    assert found["Latency"]["Slow"] == 0.004
    assert found["Write"] == {"Min": 0.001, "Max": 0.003}
    assert found["Pause"] == 0.25, "the longest measured delay must not trigger an election"


def test_options_replace_measured_values(stub: Stub, capsys: pytest.CaptureFixture[str]) -> None:
    stub.on("GET", f"{PATH}?leader=true", measured())
    words = ["-servers=5", "-write=7ms", "-pause=10ms"]
    assert main(["advise", f"-address={stub.address}", "-json", *words, *FEW]) == 0
    found = json.loads(capsys.readouterr().out)
    assert (found["Servers"], found["Write"], found["Pause"]) == (5, {"Min": 0.007, "Max": 0.007}, 0.01)


@pytest.mark.parametrize(
    ("response", "expected"),
    [
        (measured(configuration={"servers": [{"voter": True}]}), "is the only voter"),
        (status(NEVER, times(3, 1, 2, 3, 4, 5), NEVER), "has measured 3 of the 20 round trips needed"),
        ({}, "isn't a raftsim server status"),
        ([], "the response doesn't match Nomad's API"),
    ],
)
def test_measurement_errors(
    stub: Stub, response: object, expected: str, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("raftsim.measure.cluster_latencies.PATIENCE_S", -1.0)
    stub.on("GET", f"{PATH}?leader=true", response)
    assert main(["advise", f"-address={stub.address}"]) == 1
    error = capsys.readouterr().err
    assert error.startswith("Error measuring the cluster: ")
    assert expected in error
    assert error.count("\n") == 1


@pytest.mark.parametrize(
    ("words", "expected"),
    [
        (["-latency=0ms"], "greater than zero, got '0ms'"),
        (["-latency=fast"], "'fast'"),
        (["-latency=1ms", "-write=2s"], "more than 1 s, got '2s'"),
        (["-latency=1ms", "-pause=soon"], "'soon'"),
        (["-latency=1ms", "-servers=1"], "2 to 25 servers, got 1"),
        (["-latency=1ms", "-failed=2"], "2 of 3 servers down"),
    ],
)
def test_invalid_values_get_a_one_line_error(
    words: list[str], expected: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(["advise", *words]) == 2
    out, err = capsys.readouterr()
    assert (out, err.count("\n")) == ("", 1)
    assert expected in err


@pytest.mark.parametrize("words", [["-trials=1"], ["-servers=many"], ["-j=0"], ["now"]])
def test_bad_options_are_rejected(words: list[str], capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["advise", "-latency=1ms", *words]) == 2
    assert capsys.readouterr().err
