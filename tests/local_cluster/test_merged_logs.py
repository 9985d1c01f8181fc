"""The servers' logs as one stream."""

import shutil
from itertools import takewhile

import pytest

from raftsim.base.log_markers import STARTING
from raftsim.local_cluster.cluster_spec import ClusterSpec, make_plan
from raftsim.local_cluster.merged_logs import merged_logs
from tests.agent.processes import raftsim


@pytest.fixture
def directory(tmp_path):
    directory = tmp_path / "state" / "clusters" / "default"
    directory.mkdir(parents=True)
    make_plan(ClusterSpec(2), directory).save(directory)
    return directory


def append(directory, server, text):
    (directory / server).mkdir(exist_ok=True)
    with (directory / server / "agent.log").open("a") as log:
        log.write(text)


def at(second, text):
    return f"    2026-01-01T00:00:0{second}.000Z [INFO]  {text}\n"


def last_words(batches):
    return [line.text.split()[-1] for batch in takewhile(bool, batches) for line in batch]


def test_lines_without_a_time_stay_with_their_neighbors(directory):
    append(directory, "n1", f"{at(1, 'failed')}traceback\n{STARTING}\nbanner\n{at(5, 'restarted')}")
    append(directory, "n2", at(2, "second") + '{"level":"info","ts":"2026-01-01T01:00:06.000+0100"} json\npartial')
    expected = ["failed", "traceback", "second", "agent...", "banner", "restarted", "json", "partial"]
    assert last_words(merged_logs(directory)) == expected


def test_time_may_have_a_space_as_in_etcd(directory):
    append(directory, "n1", "2026-01-01 00:00:01.5 I | first\n2026-01-01 00:00:03.5 I | third\n")
    append(directory, "n2", "2026-01-01 00:00:02.5 I | second\n")
    assert last_words(merged_logs(directory)) == ["first", "second", "third"]


def test_following_covers_partial_lines_rotation_and_new_servers(directory):
    append(directory, "n1", at(1, "first") + "hal")
    lines = merged_logs(directory, follow=True)
    assert last_words(lines) == ["first"]
    append(directory, "n1", "f\n")
    (directory / "n1" / "agent.log").rename(directory / "n1" / "agent.log.1")
    append(directory, "n1", at(3, "rotated"))
    make_plan(ClusterSpec(3), directory).save(directory)
    append(directory, "n3", at(2, "added"))
    assert last_words(lines) == ["half", "added", "rotated"]
    (directory / "n1" / "agent.log").write_bytes(b"\xff\0 truncated\n")
    assert last_words(lines) == ["truncated"]
    shutil.rmtree(directory)
    assert list(lines) == []


def test_command_names_and_colors_each_server(directory):
    append(directory, "n1", at(2, "b"))
    append(directory, "n2", at(1, "a"))

    def logs(*arguments):
        return raftsim("cluster", "logs", *arguments, env={"RAFTSIM_HOME": str(directory.parents[1])}).stdout

    assert logs() == f"n2 | {at(1, 'a')}n1 | {at(2, 'b')}"
    assert logs("n1") == at(2, "b")
    assert [line[:5] for line in logs("-force-color").splitlines()] == ["\x1b[33m", "\x1b[36m"]


def test_command_prints_long_logs_whole_and_escaped(directory):
    for second, server in enumerate(("n2", "n1")):
        append(directory, server, "".join(at(second, f"\x1b[2J{number}") for number in range(700)))
    done = raftsim("cluster", "logs", env={"RAFTSIM_HOME": str(directory.parents[1])})
    assert [line.split()[-1] for line in done.stdout.splitlines()] == [rf"\x1b[2J{n}" for n in range(700)] * 2
