"""Inject every live fault from the command line, see it in the status, and repair it with what `why` prints."""

import json
import re

import pytest

from raftsim.faults.catalog import FAULTS
from raftsim.faults.fault import Needs
from raftsim.local_cluster.cluster import leader_of
from raftsim.scenario.language.read_network import LINK
from tests.ops.why.following.live_site import LiveSite
from tests.polling import wait_until

pytestmark = [pytest.mark.integration, pytest.mark.live]

# The command for each fault or link property, and what the status then shows.
CASES = {
    "crash": ("node kill n2", "dead"),
    "power_off": ("node power-off n2", "dead"),
    "stop": ("node stop n2", "dead"),
    "wipe": ("node wipe n2", "dead"),
    "pause": ("node pause n2", "paused"),
    "isolate": ("node isolate leader", "is isolated"),
    "partition": ("partition n1,n2 n2,n3", "link n1 <-> n3: cut"),
    "cut": ("link n1 n2 -cut", "link n1 -> n2: cut"),
    "clog": ("link all n2 -clog=1h", "link n1 n3 -> n2: clog"),
    "link": ("link -delay=[1ms,2ms] -reorder=false", "delay [1ms, 2ms], reorder false"),
    "loss": ("link n2 -both -loss=1%", "link n2 <-> n1 n3: loss 1%"),
    "duplicate": ("link n2 -duplicate=50%", "duplicate 50%"),
    "bandwidth": ("link all n3 -bandwidth=20mbit -queue-bytes=99999", "bandwidth 20mbit, queue_bytes 99999"),
    "stall": ("node disk followers -stall=forever", "stall forever"),
    "slow_disk": ("node disk n2 -slow=5", "disk n2: slow 5"),
    "fail": ("node disk n2 -fail=sync", "disk n2: fail sync"),
    "fill": ("node disk n2 -fill=0", "disk n2: fill 0"),
    "read_only": ("node disk n2 -read-only", "disk n2: read_only"),
    "rot": ("node disk n2 -rot=100", "disk n2: rot 100"),
    "clock": ("node clock n2 -rate=1.1 -jump=1h", "clock n2: rate 1.1"),
    "slow": ("node slow n2 -apply=1ms", "slow n2: apply 1ms"),
}
SAME_AS = {"drift": "clock", "delay": "link", "reorder": "link", "queue_bytes": "bandwidth"}


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    site = LiveSite(tmp_path_factory.mktemp("home"))
    site.start()
    yield site
    site.raftsim("cluster destroy")


def run(site, command):
    ended = site.raftsim(command)
    assert ended.code == 0, ended.err
    return ended.out


def follow_why(site):
    """Run every command that `why` prints, except for the fallbacks, until it only says that the cluster is healthy."""

    def is_done():
        text = site.raftsim("why").out.partition("If that isn't possible")[0]
        for command in re.findall(r"^    raftsim (.*)", text, re.MULTILINE):
            run(site, command)
        return re.fullmatch(r"Healthy: .*\n", text)

    wait_until(is_done)
    assert not site.settle()
    site.check_writes()
    assert not any(server["faults"] for server in json.loads(run(site, "cluster status -json")))


def test_every_live_fault_and_link_property_has_a_case():
    live = {name for name, kind in FAULTS.items() if kind.needs < Needs.SIMULATION}
    assert live | LINK.keys() == CASES.keys() | SAME_AS.keys()


@pytest.mark.parametrize("fault", CASES)
@pytest.mark.sampled(3)
def test_fault_is_listed_and_repaired(site, fault):
    command, listed = CASES[fault]
    run(site, f"cluster {command}")
    assert listed in run(site, "cluster status")
    follow_why(site)


@pytest.mark.parametrize(
    "commands",
    [
        ["node disk n2,n3 -stall=forever", "node pause n2", "node kill n3"],
        ["node isolate n1", "node pause n1", "partition n2", "node kill n2"],
        ["node disk all -rot=100", "stop"],
    ],
    ids=", ".join,
)
def test_faults_of_paused_and_dead_servers_are_repaired(site, commands):
    for command in commands:
        run(site, f"cluster {command}")
    follow_why(site)


def test_idle_cluster_is_only_writable_with_a_quorum_of_working_disks(site):
    leader = wait_until(lambda: leader_of(site.cluster.status()))
    first, second = sorted(site.cluster.nodes.keys() - {leader.name})
    run(site, f"cluster node disk {first} -stall=forever")
    wait_until(lambda: site.why()["Writable"] == "yes")
    run(site, f"cluster node disk {second} -stall=forever")
    assert site.why()["Writable"] != "yes"
    follow_why(site)


def test_idle_cluster_is_not_writable_if_the_leaders_disk_is_stalled(site):
    run(site, "cluster node disk leader -stall=forever")
    diagnosis = site.why()
    assert diagnosis["Writable"] != "yes"
    assert "-address" not in " ".join(diagnosis["Reasons"])
    follow_why(site)


def test_one_way_cut_is_not_blamed_on_a_disk(site):
    run(site, "cluster node kill n3")
    run(site, "cluster link n1 n2 -cut")
    wait_until(lambda: "no leader in term" in site.raftsim("why").out)
    assert "disk" not in site.raftsim("why").out
    follow_why(site)


def test_recording_of_faults_passes(tmp_path):
    site = LiveSite(tmp_path)
    try:
        site.start()
        for fault in ("loss", "clog", "read_only", "clock", "slow", "partition"):
            run(site, f"cluster {CASES[fault][0]}")
        run(site, "cluster heal -all")
        run(site, f"record -o={tmp_path / 'faults.yaml'}")
    finally:
        site.raftsim("cluster destroy")
    output = run(site, f"run -seed=1 {tmp_path / 'faults.yaml'}")
    assert not [word for word in ("loss", "partition", "read_only", "rate", "apply", "heal") if word not in output]


def test_fault_from_the_api_is_listed_and_repaired(site):
    cluster = site.cluster
    cluster.nodes["n2"].change_faults({"holds": {"h": {"match": {}}}}, cluster.credentials)
    assert "messages to n2 are held" in run(site, "cluster status")
    follow_why(site)
