"""`raftsim judge` with traces, exported histories, and other files."""

import gzip
import json
import re
import subprocess
import sys
from pathlib import Path

import pytest

from raftsim.bughunt.mutants.catalogue import CATALOGUE
from raftsim.bughunt.mutants.run_reproducer import reproducer_file
from raftsim.cli.main import main
from raftsim.trace.file import open_decompressed


def test_judge(crash: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["judge", crash]) == 0
    assert "Linearizable:" in capsys.readouterr().out
    reproducer = reproducer_file(CATALOGUE["read-before-own-commit"])
    stale = str(tmp_path / "stale.jsonl")
    assert main(["run", str(reproducer), "-seed=1", "-mutant=read-before-own-commit", "-trace", stale]) == 1
    capsys.readouterr()
    assert main(["judge", stale]) == 1
    *lines, rules = capsys.readouterr().out.splitlines()
    assert re.match(r"Invariant violated at \d\.\d+ s: read index\. ", rules)
    assert [re.sub(r" +\d\.\d+s  ", "", line) for line in lines] == [
        "Not linearizable. No ordering explains these 2 operations:",
        "client 1 writes default/scenario/put-1/key-0: 1-0",
        "client 1 reads default/scenario/put-1/key-0: nothing",
    ]


@pytest.mark.parametrize("form", ["edn", "elle", "porcupine"])
def test_judge_reads_the_histories_that_export_writes(
    form: str, crash: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(["judge", crash]) == 0
    verdict = capsys.readouterr().out.splitlines(keepends=True)[0]  # the next line is about rules of Raft
    history = tmp_path / "history"
    assert main(["export", form, crash, f"-out={history}"]) == 0
    assert main(["judge", str(history)]) == 0
    assert capsys.readouterr().out == verdict
    text = history.read_text()
    history.write_text(text, encoding="utf-8-sig")
    assert main(["judge", str(history)]) == 0
    assert capsys.readouterr().out == verdict
    history.write_bytes(gzip.compress(text.replace('"1-0"', '"lost"', 1 if form == "porcupine" else 2).encode()))
    assert main(["judge", str(history)]) == 1


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("process,type,f,value\n0,invoke,write,1\n", ":1: error: not a raftsim trace, a Jepsen history"),
        ('{"process": 0, "type": "invoke"}\n', ":1: error: expected an operation with :type"),
        ("\n", ": the file is empty"),
    ],
)
def test_judge_rejects_a_file_that_is_not_a_history(
    text: str, message: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    file = tmp_path / "history"
    file.write_text(text)
    assert main(["judge", str(file)]) == 2
    assert capsys.readouterr().err.startswith(f"{file}{message}")


READ_OF_ZERO = "{:process 0 :type :invoke :f :read :shard 1}\r\n{:process 0 :type :ok :f :read :value 0}\r\n"


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig"])
@pytest.mark.parametrize("pack", [bytes, gzip.compress])
def test_encodings_and_options(encoding, pack, tmp_path, capsys):
    file = tmp_path / "history"
    file.write_bytes(pack(READ_OF_ZERO.encode(encoding)))
    assert main(["judge", str(file)]) == 1
    assert "-ignore=shard" in capsys.readouterr().err
    assert main(["judge", "-ignore=other,:shard", str(file)]) == 1
    assert "-initial=VALUE" in capsys.readouterr().err
    assert main(["judge", "-ignore=shard", "-initial=0", str(file)]) == 0
    assert main(["judge", "-ignore=shard", "-initial=[", str(file)]) == 2


@pytest.mark.parametrize(
    ("data", "message"),
    [
        (gzip.compress(b"[]" * 99)[:10] + b"\xff" * 20, "the compressed data is corrupt"),
        (gzip.compress(b"[]" * 99)[:-9], "the compressed data is incomplete"),
        (b"\x89PNG\r\n", ":1: error: invalid encoding: save the file as UTF-8"),
        (READ_OF_ZERO.encode("utf-16"), ":1: error: invalid encoding: save the file as UTF-8"),
    ],
    ids=["corrupt", "truncated", "binary", "UTF-16"],
)
def test_unreadable_data(data, message, tmp_path, capsys):
    (tmp_path / "history").write_bytes(data)
    assert main(["judge", str(tmp_path / "history")]) == 2
    assert message in capsys.readouterr().err


def test_stdin(crash):
    command = [sys.executable, "-m", "raftsim", "judge", "-"]
    for data, code in ((Path(crash).read_bytes(), 0), (READ_OF_ZERO.replace(":shard 1", "").encode(), 1)):
        run = subprocess.run(command, input=data, capture_output=True, check=False)
        assert (run.returncode, b"inearizable" in run.stdout) == (code, True)


@pytest.mark.parametrize("mutant", ["log-without-limit", "command-too-large"])
def test_trace_is_checked_against_the_limits_of_its_run(mutant, tmp_path, capsys):
    trace = tmp_path / "run.jsonl"
    assert (
        main(["run", str(reproducer_file(CATALOGUE[mutant])), "-seed=1", f"-mutant={mutant}", f"-trace={trace}"]) == 1
    )
    header, *events, ending = map(json.loads, trace.read_text().splitlines())
    limits = ("uncommitted_bytes", "command_bytes", "pending_requests")
    old_header = {key: value for key, value in header.items() if key not in limits}
    passed = ending | {"verdict": "pass", "reason": ""}

    def check(first, last):
        trace.write_text("".join(json.dumps(line) + "\n" for line in (first, *events, last)))
        capsys.readouterr()
        code = main(["judge", "-json", str(trace)])
        rules = json.loads(capsys.readouterr().out)["rules"]
        assert "bounded queues" not in rules["held"]
        return code, rules["broken"] and rules["broken"]["rule"], rules["unchecked_rules"]

    assert check(header, passed) == check(old_header, ending) == (1, "bounded queues", [])
    assert check(old_header, passed) == (0, None, ["bounded queues"])


def test_header_omits_default_limits_for_compatibility(crash, capsys):
    with open_decompressed(crash) as file:
        assert not json.loads(file.readline()).keys() & {"command_bytes", "pending_requests"}
    assert main(["judge", "-json", crash]) == 0
    assert "bounded queues" in json.loads(capsys.readouterr().out)["rules"]["held"]


@pytest.mark.parametrize(
    ("events", "code", "warning"),
    [
        (
            [("write", 1, 0, 9), ("read", None, 1, 2)],
            1,
            "line 2. The result assumes -order=file, and is different with -order=time",
        ),
        ([("write", 1, 0, 9), ("read", 1, 1, 2)], 0, None),
        ([("write", [1, 2], 0, 1), ("write", [3, 4], 2, 3), ("read", [1, 2], 4, 5)], 0, "assumes -pairs=keys"),
    ],
)
def test_ambiguous_default_produces_a_warning(events, code, warning, tmp_path, capsys):
    lines = [
        json.dumps({"process": process, "type": kind, "f": function, "value": value, "time": time})
        for process, (function, value, *times) in enumerate(events)
        for kind, time in zip(("invoke", "ok"), times, strict=True)
    ]
    (tmp_path / "history.json").write_text("\n".join(lines))
    assert main(["judge", "-json", str(tmp_path / "history.json")]) == code
    errors = capsys.readouterr().err
    assert warning in errors if warning else not errors


def test_initial_value_of_null_is_nil(tmp_path):
    (tmp_path / "history.txt").write_text("0 :invoke :read nil\n0 :ok :read nil\n")
    assert main(["judge", "-initial=null", str(tmp_path / "history.txt")]) == 0


def test_durability_is_not_listed_as_held_if_the_run_lost_a_write(crash, tmp_path, capsys):
    with open_decompressed(crash) as file:
        *lines, ending = file.read().decode().splitlines()
    failed = json.loads(ending) | {"verdict": "violated", "reason": "acknowledged command 'x' was lost"}
    (tmp_path / "run.jsonl").write_text("\n".join([*lines, json.dumps(failed)]))
    assert main(["judge", str(tmp_path / "run.jsonl")]) == 3
    assert capsys.readouterr().out.endswith("'x' was lost.\nUnchecked: durability.\n")


@pytest.mark.parametrize("protocol", [2, 3])
@pytest.mark.parametrize(("nodes", "rebuilds"), [(3, 1), (3, 2), (1, 1)])
def test_judge_starts_over_at_a_new_history(
    protocol: int, nodes: int, rebuilds: int, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    rebuild = [{"wipe": "all"}, {"restart": "all"}, {"until": {"leader": "one"}}, {"put": 3}]
    steps = [{"put": 3}, *rebuild * rebuilds]
    scenario, trace = tmp_path / "rebuild.json", str(tmp_path / "trace.jsonl")
    scenario.write_text(
        json.dumps(
            {"name": "a", "tier": "agent", "cluster": {"raft_protocol": protocol, "nodes": nodes}, "steps": steps}
        )
    )
    assert main(["run", str(scenario), "-seed=1", "-trace", trace]) == 0
    capsys.readouterr()
    assert main(["judge", trace]) == 0
    out = " ".join(capsys.readouterr().out.split())
    assert "Linearizable:" in out
    assert f"{rebuilds + 1} histories" in out
    assert out.count(" operations") == rebuilds + 1
