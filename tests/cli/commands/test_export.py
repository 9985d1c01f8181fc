"""Formats and output destinations of `raftsim export`."""

import json
import re
from pathlib import Path

import pytest

from raftsim.cli.main import main
from raftsim.trace.export import shiviz_log
from raftsim.trace.file import TraceReader
from raftsim.trace.server_names import Names

FORMATS = ("shiviz", "perfetto", "edn", "elle", "porcupine", "etcd-tla")


def test_one_variable_is_exported_as_a_knossos_register(crash: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["export", "edn", crash, "-key=default/scenario/put-1/key-0"]) == 0
    lines = [re.sub(r", :time \d+", "", line) for line in capsys.readouterr().out.splitlines()]
    assert lines[:2] == [
        '{:index 0, :type :invoke, :process 0, :f :write, :value {"value" "1-0"}}',
        '{:index 1, :type :ok, :process 0, :f :write, :value {"value" "1-0"}}',
    ]
    assert lines[-1].endswith(', :f :read, :value {"value" "1-0"}}')
    assert main(["export", "edn", crash, "-key=default/scenario/put-1/ky-0"]) == 1
    assert "(did you mean 'default/scenario/put-1/key-0'?)" in capsys.readouterr().err
    assert main(["export", "perfetto", crash, "-key=x"]) == 2


@pytest.mark.parametrize("form", FORMATS)
def test_export_writes_to_stdout_or_a_file(
    form: str, crash: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(["export", form, crash]) == 0
    printed = capsys.readouterr().out
    assert printed.count("\n") > 100
    assert main(["export", form, crash, f"-out={tmp_path}/out"]) == 0
    assert (tmp_path / "out").read_text() == printed
    assert not capsys.readouterr().out


def test_unknown_format_is_rejected(crash: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["export", "pdf", crash]) == 2
    assert f'Unknown format "pdf". Supported formats: {", ".join(FORMATS)}' in capsys.readouterr().err


def test_added_server_is_named_from_the_start(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    trace = str(tmp_path / "trace.jsonl")
    steps = [{"until": {"leader": "one"}}, {"join": {"ids": ["n4"]}}, {"until": {"converged": True}}]
    (tmp_path / "grow.yaml").write_text(json.dumps({"name": "grow", "steps": steps}))
    assert main(["run", str(tmp_path / "grow.yaml"), "-seed=1", f"-trace={trace}"]) == 0
    assert main(["explain", trace]) == 0
    assert "127.0.0.1" not in capsys.readouterr().out
    assert main(["export", "shiviz", trace]) == 0
    with TraceReader(trace) as records:
        assert capsys.readouterr().out.splitlines() == list(shiviz_log.shiviz(records, Names.of(trace)))
