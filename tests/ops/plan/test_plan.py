"""The words that operators type in a plan, and its runbook with the commands of the product."""

import re
import shutil
import time
from pathlib import Path

import pytest

from raftsim.ops.plan.plan import words
from raftsim.ops.plan.runbook import Entry, NoRunbook, runbook
from raftsim.ops.plan.safe_order import safe_order
from raftsim.scenario.language.problems import BadScenario
from raftsim.scenario.language.yaml_output import Document
from tests.ops.plan.etcd_cluster import SETTLED_S, EtcdCluster
from tests.ops.plan.plans import plan

ZONED = [{"id": "n1", "zone": "eu"}, {"id": "n2", "zone": "us"}, {"id": "n3", "up": False}, {"id": "n4"}]


def steps(do: str, nodes: object = 3, **cluster: str) -> str:
    head: Document = {"name": "typed", "cluster": {"nodes": nodes, **cluster}}
    return "; ".join(map(words, plan(head, do).steps))


@pytest.mark.parametrize(
    ("typed", "meant"),
    [
        ("restart n2", "stop n2; start n2"),
        ("reboot n2", "stop n2; start n2"),
        ("upgrade n1 n2", "stop n1; start n1; stop n2; start n2"),
        ("restart leader", "stop leader; start restarted"),
        ("crash n2; restart n2", "crash n2; restart n2"),
        ("crash leader; restart all", "crash leader; restart all"),
        ("restart leader; restart leader", "stop leader; start restarted; stop leader; start restarted"),
        ("crash leader; reboot follower; restart all", "crash leader; stop follower; start restarted; restart all"),
        ("stop n2 as old; restart n2 within 5s", "stop n2; restart n2"),
        ("replace n2 with n6", "add n6; promote n6; leave n2"),
        ("replace n2 with n6 zone eu", "add n6 zone eu; promote n6; leave n2"),
        ("stop n2; replace n2 with n6", "stop n2; remove n2; add n6; promote n6"),
        ("leave n2", "leave n2"),
        ("stop n2; leave n2", "stop n2; remove n2"),
        ("stop n2; wait 10s; start n2", "stop n2; run 10s; start n2"),
        ("stop n2\nupgrade n1", "stop n2; stop n1; start n1"),
        ("add n4 voter", "add n4 voter"),
        ("add n4 n5 zone eu voter", "add n4 n5 zone eu eu voter"),
    ],
)
def test_a_word_stands_for_steps(typed: str, meant: str) -> None:
    assert steps(typed) == meant


def test_servers_that_are_down_and_zones_are_known() -> None:
    assert steps("restart n3", ZONED) == "restart n3"
    assert steps("reboot n3", ZONED) == "start n3"
    assert steps("replace n2 with n6", ZONED) == "add n6 zone us; promote n6; leave n2"
    assert steps("upgrade zone eu", ZONED) == "stop {zone: eu}; start {zone: eu}"
    assert steps("add n6 zone eu; upgrade zone eu", ZONED) == "add n6 zone eu; stop {zone: eu}; start {zone: eu}"


@pytest.mark.parametrize(
    ("typed", "message"),
    [
        ("drain n2", "'drain' moves work off client nodes and doesn't affect the servers, so you can omit it"),
        ("wiat 10s", "unknown step 'wiat' (did you mean 'wait'?)"),
        ("wpie n2", "unknown step 'wpie' (choose from: "),
        ("remov n2", "unknown step 'remov' (choose from: "),
        ("replace n2", "expected 'replace OLD with NEW'"),
        ("replace n2 by n6", "expected 'replace OLD with NEW'"),
        ("upgrade", "'upgrade' requires a server name"),
        ("upgrade n2, stop n3", "use ';' to separate steps, as in 'stop n2; start n2'"),
    ],
)
def test_words_without_steps(typed: str, message: str) -> None:
    with pytest.raises(BadScenario) as bad:
        steps(typed)
    assert message in str(bad.value)


NODES = [{"id": f"n{number}", "address": f"10.0.0.{number}:4647"} for number in (1, 2, 3)]


def entries(product: str, do: str, nodes: object = 3) -> list[Entry]:
    protocol = 3 if product == "etcd" else 2
    return runbook(plan({"name": "x", "cluster": {"product": product, "raft_protocol": protocol, "nodes": nodes}}, do))


def test_commands_have_the_ids_that_the_file_knows() -> None:
    stop, remove = entries("nomad", "stop n2; remove n2", NODES)
    assert (stop.commands, stop.check) == (("on n2: stop the agent",), "check that writes work")
    assert remove.commands == ("`nomad operator raft remove-peer -peer-id=10.0.0.2:4647`",)
    assert remove.check == "wait until `nomad operator raft list-peers` no longer lists n2"
    assert entries("consul", "stop n2; remove n2")[1].commands == ("`consul operator raft remove-peer -id=ID_OF_n2`",)
    (moved,) = entries("etcd", "transfer n2", NODES)
    assert '$4 ~ "//10.0.0.2:4647(,|$)"' in moved.commands[0]


def test_a_voter_of_etcd_is_started_after_it_was_added() -> None:
    add, start = entries("etcd", "add n4 voter; start n4")
    assert add.commands == ("`etcdctl member add n4 --peer-urls=URL`",)
    assert add.check == "wait until `etcdctl member list` says 3 started members and 1 unstarted"
    assert start.commands == ("on n4: start etcd with `--initial-cluster-state=existing`",)


def test_a_command_that_etcd_refuses_for_a_while_says_when_it_works() -> None:
    add, promote = entries("etcd", "add n4; promote n4")
    assert "'unhealthy cluster' until the members have been connected for 5 s" in add.when
    assert promote.when.startswith(
        "first wait until `etcdctl endpoint status --cluster` shows about the same raft index"
    )


def test_the_runbook_waits_for_the_autopilot() -> None:
    _, _, wait, start = entries("nomad", "stop n4; wait 30s; stop n5; wait 30s; wait 30s; start n4", 5)
    assert (wait.step, wait.check) == (
        "run 30s",
        "wait until `nomad operator raft list-peers` no longer lists n4 and n5",
    )
    assert start.check == "wait until on n4, `nomad operator raft list-peers -stale` lists a leader, and n4 with a vote"
    assert len(entries("vault", "stop n4; wait 60s; start n4", 5)) == 2


@pytest.mark.parametrize("product", ["nomad", "consul"])
def test_no_running_server_is_removed_by_remove_peer(product: str) -> None:
    with pytest.raises(NoRunbook, match="'remove n2' is not possible"):
        entries(product, "remove n2; stop n2")
    typed = plan({"name": "x", "cluster": {"product": product}}, "remove n2; stop n2; add n4; promote n4")
    order = runbook(safe_order(typed))
    assert [entry.step for entry in order] == ["add n4", "promote n4", "leave n2"]
    assert not any("remove-peer" in command for entry in order for command in entry.commands)


@pytest.mark.parametrize(
    ("do", "message"),
    [
        ("crash n2", "etcd has no command for 'crash n2'"),
        ("stop leader", "it needs steps that name their servers, unlike 'leader'"),
        ("add n4; add n5", "'add n5' is not possible then"),
    ],
)
def test_plans_without_a_runbook(do: str, message: str) -> None:
    with pytest.raises(NoRunbook, match=message):
        entries("etcd", do)


@pytest.mark.soak
@pytest.mark.skipif(not (shutil.which("etcd") and shutil.which("etcdctl")), reason="etcd is not installed")
def test_real_servers_take_the_commands_and_pass_the_checks(tmp_path: Path) -> None:
    with EtcdCluster(tmp_path, 3) as cluster:
        for entry in entries("etcd", "replace n3 with n4; transfer n2; transfer n4; add n5 voter; start n5"):
            name = entry.step.split()[1]
            for command in entry.commands:
                if command.startswith("on "):
                    cluster.start(name)
                else:
                    cluster.run(re.findall("`(.*)`", command)[0], name)
            if started := re.search(r"says (\d) started", entry.check):
                end = time.monotonic() + SETTLED_S
                while cluster.run("etcdctl member list", name).count(" started,") != int(started[1]):
                    assert time.monotonic() < end, entry
                    time.sleep(0.2)
        assert cluster.writes()
