"""Every kind of failure points to a line of the user's code, in the terminal and in the report."""

import json
import shutil
import sys
from html import escape
from io import StringIO
from pathlib import Path

import pytest

from raftsim.cli.main import main
from raftsim.grader.results import recording, shortest_run
from raftsim.grader.results.source_files import SourceFiles
from raftsim.grader.results.sweep_subject import UserRaft
from raftsim.grader.simulating.faults import Plan
from raftsim.grader.simulating.run import Options
from raftsim.trace.file import TraceReader
from tests.grader.injected_bugs import MY_RAFT
from tests.grader.javascript import javascript_program


@pytest.fixture(autouse=True)
def directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path / "home"))
    monkeypatch.setattr(shortest_run, "MAX_CALLS", 0)  # these bugs occur without faults, so skip shrinking


def write_raft(tmp_path, old, new):
    source = MY_RAFT.read_text()
    assert old in source
    (file := tmp_path / "raft.py").write_text(source.replace(old, new))
    return str(file)


def failure_of(capsys, *arguments):
    assert main(["test", *arguments, "-seed=0", "-json", "-trace=run.jsonl"]) == 1
    return json.loads(capsys.readouterr().out)["failure"]


COMMIT = 'self.commit(min(message["leaderCommit"], index))'
COUNT_VOTE = "self.votes.add(sender)"


@pytest.mark.integration
@pytest.mark.parametrize(
    ("old", "new", "invariant", "function", "code"),
    [
        (COMMIT, "pass", "catch-up", "on_AppendEntries", "success=True"),
        (COUNT_VOTE, "pass", "service", "count_votes", "if self.is_majority("),
        ("self.log.append((self.c", "return False  #", "service", "request", "return False  #"),
        ("set_timer(HEARTBEAT)", "set_timer(0)", "service", "replicate", "self."),
        (COUNT_VOTE, "self.votes.remove(0)", "no exception", "on_RequestVoteReply", "self.votes.remove(0)"),
        (COUNT_VOTE, r"raise ValueError('\udc80')", "no exception", "on_RequestVoteReply", "raise ValueError"),
    ],
    ids=["stuck follower", "no leader", "leader rejects", "livelock", "exception", "lone surrogate"],
)
@pytest.mark.sampled(3)
def test_failure_points_to_a_line(tmp_path, capsys, old, new, invariant, function, code) -> None:
    failure = failure_of(capsys, write_raft(tmp_path, old, new))
    clue = failure["clues"][0]
    assert failure["rule"] == invariant
    assert failure["place"] == clue["place"]
    assert clue["place"].startswith("raft.py:")
    assert f" in {function}" in clue["place"]
    assert code in clue["code"]
    report = (tmp_path / "home" / "tests" / "raft-0.html").read_text(encoding="utf-8")
    assert f"{escape(clue['code'])}\n</mark>" in report
    with TraceReader("run.jsonl") as trace:
        list(trace)
        assert trace.ending.reason.endswith(f"In your code: {clue['place']}: {clue['code']}")


@pytest.mark.integration
def test_lone_surrogates_in_messages_and_output_are_escaped(tmp_path, capsys) -> None:
    file = write_raft(tmp_path, COUNT_VOTE, r"print('\udc80'); self.node.send(sender, '\udc80')")
    assert main(["test", file, "-seeds=1"]) == 1
    assert r"  \udc80" in capsys.readouterr().out


@pytest.mark.integration
def test_notes_about_delays_do_not_displace_the_users_output(tmp_path, capsys) -> None:
    file = write_raft(tmp_path, COUNT_VOTE, r"print('mine' + '\n(raftsim: waited)' * 20); 1 / 0")
    assert main(["test", file, "-seeds=1"]) == 1
    output = capsys.readouterr().out
    assert output.partition("Last lines printed by your code:\n")[2].splitlines()[0].endswith("  mine")


@pytest.mark.integration
def test_code_without_persistence_is_pointed_to_an_earlier_part(tmp_path, capsys) -> None:
    file = write_raft(tmp_path, "self.save()", "pass")
    assert main(["test", file, "-seeds=1"]) == 1
    assert f"raftsim test {file} -only=replication\n" in capsys.readouterr().out


@pytest.mark.integration
def test_clue_falls_back_to_call_without_source_locations(capsys) -> None:
    Path("boss.py").write_text(
        "import json, sys\n"
        "for line in sys.stdin:\n"
        "    role = 'follower' if json.loads(line)['call'] == 'start' else 'leader'\n"
        "    state = {'term': 1, 'role': role}\n"
        "    print(json.dumps({'do': [['set_timer', 0.1]], 'accepted': False, 'state': state}), flush=True)\n"
    )
    (clue,) = failure_of(capsys, f"-exec={sys.executable} boss.py")["clues"]
    assert clue == {"text": "n2 was handling its timer", "place": "", "code": ""}


@pytest.mark.integration
@pytest.mark.skipif(shutil.which("node") is None, reason="node is not installed")
@pytest.mark.parametrize(("line", "code"), [("this.node.apply(7, null);", "apply(7"), ("null.crash();", "null.crash")])
def test_javascript_template_reports_locations(tmp_path, capsys, line, code) -> None:
    command = javascript_program(tmp_path)
    program = tmp_path / "raft.js"
    program.write_text(program.read_text().replace("  timeout() {\n", f"  timeout() {{\n{line}\n"))
    assert code in failure_of(capsys, f"-exec={command}")["clues"][0]["code"]


@pytest.mark.parametrize(
    ("stack_trace", "place"),
    [
        (
            'File "/usr/lib/x.py", line 1, in a\nFile "{0}/raft.x", line 2, in b\nFile "/x.py", line 3, in c',
            "raft.x:2 in b",
        ),
        ("panic: oops\nruntime.gopanic()\n\t/usr/go/panic.go:7 +0x1\nmain.f()\n\t{0}/raft.x:2 +0x1d", "raft.x:2"),
        ("thread 'main' panicked at raft.x:2:5:", "raft.x:2"),
        ("goroutine [running]: raft.x:2 in lead, called from raft.x:1 in ticker", "raft.x:2 in lead"),
        ("at ../outside.x:1", ""),
    ],
    ids=["Python", "Go", "Rust", "lab", "outside the directory"],
)
def test_innermost_frame_of_the_users_code(tmp_path, stack_trace, place) -> None:
    (source := tmp_path / "my code").mkdir()
    (source / "raft.x").write_text("one\ntwo\n")
    (tmp_path / "outside.x").write_text("secret\n")
    files = SourceFiles([source])
    assert files.innermost_frame(stack_trace.format(source)) == place
    assert files.excerpt(place or "../outside.x:1").code == ("two" if place else "")


@pytest.mark.integration
def test_pass_lists_unchecked_behavior(capsys) -> None:
    assert main(["test", str(MY_RAFT), "-only=replication", "-seeds=2", "-j=1"]) == 0
    not_checked = capsys.readouterr().out.partition("Not checked:")[2]
    assert "crashes and snapshots" in not_checked
    assert "-servers=5" in not_checked


@pytest.mark.integration
def test_closed_pipe_is_not_blamed_on_the_implementation(tmp_path):
    class ClosedPipe(StringIO):
        def write(self, _text):
            raise BrokenPipeError

    file = write_raft(tmp_path, "    def timeout(self):\n", "    def timeout(self):\n        print('timeout')\n")
    user = UserRaft(file, Options()).load()
    with pytest.raises(BrokenPipeError):
        recording.record(user, 0, Options(), Plan(()), trace="run.jsonl", output=ClosedPipe())
    assert json.loads(Path("run.jsonl").read_text().splitlines()[-1])["verdict"] == "pass"
