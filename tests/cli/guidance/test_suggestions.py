"""A guessed command leads to a complete command, and a poor match isn't offered."""

import shlex
from pathlib import Path

import pytest

from raftsim.cli.command_tree import GROUPS, raftsim
from raftsim.cli.guidance.suggestions import command_paths, suggestions
from raftsim.cli.guidance.vocabulary import PHRASES
from raftsim.cli.main import main
from tests.cli.golden import commands

GUESSES = {
    "kill leader": "cluster node kill leader",
    "cluster kill leader": "cluster node kill leader",
    "kill-leader": "cluster node kill leader",
    "n2 kill -name prod": "cluster node kill -name=prod n2",
    "cluster node partition": "cluster node isolate leader",
    "start": "cluster start",
    "start n2": "cluster node start n2",
    "bring up n2": "cluster node start n2",
    "stop": "cluster stop",
    "cluster delete": "cluster destroy",
    "ps -a": "cluster status",
    "cluster ls": "cluster list",
    "show cluster": "cluster status",
    "logs --tail 10 n1": "cluster logs n1",
    "show logs n2": "cluster logs n2",
    "heal n1": "cluster heal",
    "peers": "operator raft list-peers",
    "who is leader": "operator raft list-peers",
    "raft info": "operator raft list-peers",
    "opertor rift list-peers -stale": "operator raft list-peers -stale",
    "member remove 10.0.0.1:4647": "operator raft remove-peer -peer-address=10.0.0.1:4647",
    "snapshot save 'a b.snap'": "operator snapshot save 'a b.snap'",
    "get nodes": "server members",
    "servers": "server members",
    "kv put a 1": "var put a value=1",
    "-address=x var get node": "var get -address=x node",
    "get a -token=secret -address=http://me:secret@x": "var get -token=TOKEN -address=http://x a",
    "acl token rm x": "acl token delete x",
    "del": "var purge -help",
    "bring back n2": "cluster node start n2",
    "clear faults": "cluster heal",
    "reset network": "cluster heal",
    "remove partition": "cluster heal",
    "show me the leader": "operator raft list-peers",
    "start demo": "demo",
    "term": "cluster status",
    "whoami": "acl token self",
    "cluster destory": "cluster destroy",
    "put a 1 --user root:secret": "var put a value=1",
    "curl -H 'X-Nomad-Token: secret' http://me:secret@x/v1": "operator api '-H=X-Nomad-Token: TOKEN' http://x/v1",
    "help kill": "cluster node kill -help",
    "docs": "guide",
    "leader-crash": "run leader-crash",
}


@pytest.fixture(autouse=True)
def _no_local_clusters(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path))


@pytest.mark.parametrize("guess", GUESSES)
def test_guess_suggests_one_complete_command(guess: str) -> None:
    assert suggestions(raftsim, shlex.split(guess), groups=GROUPS) == [f"raftsim {GUESSES[guess]}"]


@pytest.mark.parametrize("guess", ["deploy", "xyz", "cluster foo", "fill", "clear", "''"])
def test_poor_match_is_not_offered(guess: str) -> None:
    assert suggestions(raftsim, shlex.split(guess), groups=GROUPS) == []


@pytest.mark.parametrize(
    "guess",
    [
        "rm app/config",
        "cluster delete staging",
        "clean -dry-run",
        "reset leader",
        "stop web",
        "force-leave",
        "redact",
        "member remove --endpoints 10.0.0.1:2379 abc",
    ],
)
def test_destructive_command_is_not_completed_from_a_partial_match(guess: str) -> None:
    [line] = suggestions(raftsim, guess.split(), groups=GROUPS)
    assert line.endswith(" -help")


def test_cluster_name_becomes_an_option(tmp_path: Path) -> None:
    directory = tmp_path / "clusters" / "staging"
    directory.mkdir(parents=True)
    lines = suggestions(raftsim, ["destroy", "staging"], groups=GROUPS)
    directory.rmdir()  # the cleanup opens every cluster
    assert lines == ["raftsim cluster destroy -name=staging"]


def test_whole_tree_is_searched_and_every_phrase_has_a_command() -> None:
    paths = {" ".join(path) for path in command_paths(raftsim, GROUPS)}
    assert {f"raftsim {path}" for path in paths} == set(commands()) - {"raftsim"}
    assert {command for command in PHRASES if not command.startswith("guide ")} <= paths


@pytest.mark.parametrize(
    ("line", "code", "suggestion"),
    [
        ("kill leader", 127, "cluster node kill leader"),
        ("cluster stop n1", 1, "cluster node stop n1"),
        ("logs n1", 1, "cluster logs n1"),
        ("node kill n1", 1, "cluster node kill n1"),
        ("show peers", 2, "operator raft list-peers"),
    ],
)
def test_suggestion_has_its_own_line(line: str, code: int, suggestion: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(line.split()) == code
    out, err = capsys.readouterr()
    assert out == ""
    assert f"Did you mean this?\n    raftsim {suggestion}\n" in err
