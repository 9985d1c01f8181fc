"""Listing, storing, and clearing faults, on clusters whose servers aren't running."""

import json
from itertools import permutations

import pytest

from raftsim.faults.partition_shapes import SHAPES
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.local_cluster.fault_file import faults_file_of, prepare_fault_file
from raftsim.local_cluster.faults_in_effect import faults_in_effect, list_faults, merged_links
from raftsim.local_cluster.log_corruption import corrupt_log, corrupt_offsets, restore_log
from raftsim.local_cluster.state_dir import cluster_dir
from tests.cli.terminal import run

pytestmark = pytest.mark.live


@pytest.fixture
def cluster():
    return LocalCluster.create(cluster_dir("default"), ClusterSpec(nodes=5, http_port=0, rpc_port=0, faults=True))


def listed_after(cluster, *commands):
    for command in commands:
        ended = run("cluster", *command.split())
        assert ended.code == 0, ended.err
    return [fault.describe() for fault in faults_in_effect(cluster)]


def test_commands_add_up_and_heal_only_clears_links(cluster):
    cluster.nodes["n1"].faults_path.parent.mkdir(parents=True)
    cluster.nodes["n1"].faults_path.write_text(json.dumps({"settings": {"pings": True}}))
    commands = "partition n1,n2", "link n3 n4 -delay=2s", "node disk n1 -fill=9", "link n3 n4 -loss=5%"
    expected = ["partition n1 n2 | n3 n4 n5", "link n3 -> n4: delay 2s, loss 5%", "disk n1: fill 9"]
    assert listed_after(cluster, *commands) == expected
    assert listed_after(cluster, "heal") == ["disk n1: fill 9"]
    assert listed_after(cluster, "heal -all") == []
    assert faults_file_of(cluster.nodes["n1"])["settings"] == {"pings": True}


def test_isolation_is_stored_with_the_other_link_faults(cluster):
    expected = ["n1 is isolated", "link n3 -> n4: delay 2s"]
    assert listed_after(cluster, "link n3 n4 -delay=2s", "node isolate n1") == expected
    prepare_fault_file(cluster.nodes["n1"])
    assert listed_after(cluster) == expected
    assert listed_after(cluster, "heal") == cluster.isolated() == []


def test_durations_can_be_seconds_or_election_timeouts(cluster):
    timeout_s = cluster.plan.spec.election_timeout_min_s
    expected = ["link n1 -> n2: delay 2s", f"slow n3: apply {8 * timeout_s:g}s"]
    assert listed_after(cluster, "link n1 n2 -delay=2", "node slow n3 -apply=8x") == expected


@pytest.mark.parametrize(
    ("earlier", "command", "reason"),
    [
        ([], "node kill n1", "n1 is not running"),
        ([], "node stop n1", "n1 is not running"),
        ([], "partition all", "every server can still reach all the others"),
        (["partition n1"], "partition n2,n3,n4,n5", "these links are already cut"),
        (["node isolate n1"], "node isolate n1", "n1 is already isolated"),
    ],
)
def test_command_without_an_effect_says_so(cluster, earlier, command, reason):
    before = listed_after(cluster, *earlier)
    ended = run("cluster", *command.split())
    assert (ended.code, ended.out) == (0, f"No effect: {reason}\n")
    assert listed_after(cluster) == before


def test_piped_status_keeps_one_line_per_server(cluster):
    before = run("cluster", "status").out.splitlines()
    listed_after(cluster, "node clock n2 -rate=0.5")
    after = run("cluster", "status").out.splitlines()
    assert [line.split()[: len(before[0].split())] for line in after] == [line.split() for line in before]
    assert after[2].endswith("clock n2: rate 0.5")


def test_wipe_replaces_a_faulty_disk(cluster):
    assert listed_after(cluster, "node disk n1,n2 -read-only", "node wipe n1") == ["disk n2: read_only"]


@pytest.mark.parametrize("stamp", [{"boot": "0" * 36}, {}], ids=["with its boot", "from an earlier release"])
@pytest.mark.parametrize(("later", "expected"), [([], []), (["link n1 n2 -delay=2s"], ["link n1 -> n2: delay 2s"])])
def test_reboot_only_ends_the_earlier_faults(cluster, stamp, later, expected):
    node = cluster.nodes["n1"]
    node.faults_path.parent.mkdir(parents=True)
    node.faults_path.write_text(json.dumps({"disk": {"room": 9}, **stamp}))
    (node.directory / "pid").write_text(f"1 1 {'0' * 36}")
    assert listed_after(cluster, *later) == expected
    prepare_fault_file(node)
    assert "disk" not in json.loads(node.faults_path.read_text())
    assert listed_after(cluster) == expected


@pytest.mark.parametrize(
    ("command", "cause"),
    [
        ("link n1 n1 -cut", "two different servers"),
        ("link n9 -cut", "unknown server 'n9'"),
        ("link -loss=7", "-loss"),
        ("link -queue-bytes=5", "requires -bandwidth"),
        ("node disk n1", "at least one"),
        ("node disk n1 -rot=5", "offset 5"),
        ("node slow n1 -apply=1m", "at most 10s"),
    ],
)
def test_bad_input_changes_nothing(cluster, command, cause):
    ended = run("cluster", *command.split())
    assert (ended.code, cause in ended.err) == (1, True), ended.err
    assert listed_after(cluster) == []


@pytest.mark.parametrize("shape", SHAPES)
def test_merged_links_cover_each_link_once(shape):
    links = SHAPES[shape](["a", "b", "c", "d", "e"])
    covered = []
    for fault in merged_links(links, ()):
        pairs = {(src, dst) for src in fault.groups[0] for dst in fault.groups[1] if src != dst}
        covered += pairs | ({link[::-1] for link in pairs} if fault.is_two_way else set())
    assert sorted(covered) == sorted(links)


def test_all_links_are_one_fault():
    [fault] = merged_links(set(permutations("abc", 2)), (("loss", "1%"),))
    assert fault.describe() == "links among a b c: loss 1%"


def test_expired_and_malformed_faults_are_omitted():
    sections = {"a": {"disk": {"stalled_until": 9}, "links": {"clogs": [["b", "a", 9]]}}, "b": {"links": 1}}
    assert len(list_faults(sections, {}, 8)) == 2
    assert list_faults(sections, {}, 10) == []


@pytest.mark.parametrize("is_overwritten", [False, True])
def test_flipped_bit_is_only_restored_if_it_is_still_there(cluster, is_overwritten):
    node = cluster.nodes["n1"]
    log = node.raft_dir / "wal" / "1.wal"
    log.parent.mkdir(parents=True)
    content = bytes(200)
    log.write_bytes(content)
    corrupt_log(node, 100)
    if is_overwritten:
        content = b"\x01" * 200
        log.write_bytes(content)
    assert corrupt_offsets(node) == ([] if is_overwritten else [100])
    restore_log(node)
    assert log.read_bytes() == content
