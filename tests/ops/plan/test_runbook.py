"""A runbook has the product's commands with real IDs, and a check after each step."""

import shlex
import shutil
import subprocess
from pathlib import Path
from typing import Any

import pytest

from raftsim.ops.plan.runbook import NoRunbook, RunbookStep, runbook, runbook_steps
from raftsim.ops.plan.safe_order import safe_order
from raftsim.products.registry import PRODUCTS
from raftsim.scenario.language.yaml_output import Document
from tests.ops.plan.etcd_cluster import EtcdCluster
from tests.ops.plan.plans import model, plan
from tests.polling import wait_until

HOSTILE_ID = "Vault_C.example.com; $(echo 'x') {id}"
MEMBER_TABLES = {
    "nomad": "x1.eu wrong 10.0.0.22:1 leader true 3\nx.eu right 10.0.0.2:1 follower true 3",
    "consul": "x1 wrong 10.0.0.22:1 leader true 3\nx right 10.0.0.2:1 follower true 3",
    "etcd": "wrong, started, x1, http://10.0.0.2:11, -, false\nright, started, x, http://10.0.0.2:1, -, false",
}


def steps_of(head: Document, do: str) -> list[RunbookStep]:
    return [step for step in runbook_steps(plan(head, do)) if step.step]


def actions(head: Document, do: str) -> str:
    return " ".join(step.action for step in steps_of(head, do))


def without_ids(product: str, protocol: int = 3, **node: Any) -> Document:
    nodes = [{"id": "n1"}, {"id": "n2", **node}, {"id": "n3"}]
    return {"name": "x", "cluster": {"product": product, "raft_protocol": protocol, "nodes": nodes}}


def removal(head: Document, do: str = "stop n2; remove n2") -> RunbookStep:
    return next(step for step in steps_of(head, do) if "remove" in step.command)


@pytest.mark.parametrize("product", PRODUCTS)
def test_commands_and_checks_have_the_real_id(product: str) -> None:
    *_, command, check = steps_of(model(product, n2={"product_id": HOSTILE_ID}), "stop n2; remove n2")
    assert shlex.split(command.command)[-1].endswith(HOSTILE_ID)
    assert HOSTILE_ID in check.description
    assert check.expect == {"absent": ["n2"], "leader": "any"}
    assert shlex.split(PRODUCTS[product].remove(HOSTILE_ID))[-1].endswith(HOSTILE_ID)


@pytest.mark.parametrize(
    ("environment", "options"),
    [({}, []), ({"VAULT_CACERT": "/my certs/ca.pem"}, ["-leader-ca-cert=@/my certs/ca.pem"])],
)
def test_vault_join_passes_ca_certificate(environment: dict[str, str], options: list[str]) -> None:
    join = steps_of(model("vault"), "add d")[0].command
    script = f'vault() {{ printf "%s\\n" "$@"; }}; {join}'
    result = subprocess.run(
        [shutil.which("sh"), "-c", script], env=environment, capture_output=True, text=True, check=True
    )
    assert result.stdout.splitlines() == ["operator", "raft", "join", *options, "LEADER_ADDRESS"]


def test_etcd_promotion_is_sent_to_the_leader() -> None:
    steps = steps_of(model("etcd", n2={"voter": False}), "promote n2")
    [command] = [step.command for step in steps if step.action == "command"]
    assert command.startswith("ETCDCTL_ENDPOINTS=$(etcdctl endpoint status --cluster")
    assert command.endswith(" etcdctl member promote id-2")


def test_no_command_is_sent_to_an_etcd_learner() -> None:
    steps = steps_of(model("etcd", n2={"voter": False}), "restart n2")
    assert steps[-2].expect == {"up": ["n2"]}
    assert "n2" not in {step.server for step in steps if step.command}


@pytest.mark.parametrize("product", PRODUCTS)
def test_model_name_is_never_used_as_id(product: str) -> None:
    step = removal(without_ids(product))
    assert (step.action, step.command.endswith("ID_OF_n2")) == ("manual", True)


def test_address_is_the_id_in_protocol_2() -> None:
    step = removal(without_ids("nomad", 2, address="10.0.0.2:4647"))
    assert step.command == "nomad operator raft remove-peer -peer-address=10.0.0.2:4647"


@pytest.mark.integration
@pytest.mark.skipif(not shutil.which("awk"), reason="awk isn't installed")
@pytest.mark.parametrize("product", MEMBER_TABLES)
@pytest.mark.parametrize(
    ("node", "do"),
    [
        ({"address": "10.0.0.2:1"}, "stop n2; remove n2"),
        ({"product_name": "x"}, "stop n2; remove n2"),
        ({}, "add x; stop x; remove x"),
    ],
)
def test_missing_id_is_looked_up(product: str, node: dict[str, str], do: str) -> None:
    command = removal(without_ids(product, **node), do).command
    stand_in = f'case "$*" in *list*) echo {shlex.quote(MEMBER_TABLES[product])};; *) echo "$@";; esac'
    script = f"{command.split()[0]}() {{ {stand_in}; }}; {command}"
    output = subprocess.run(["sh", "-c", script], capture_output=True, text=True, check=True).stdout
    assert output.replace("=", " ").split()[-2:] in (["-peer-id", "right"], ["-id", "right"], ["remove", "right"])


def test_etcd_voter_starts_after_it_is_added() -> None:
    _, add, check, start, _, _ = steps_of(model("etcd"), "add n4 voter; start n4")
    assert (add.command, check.expect) == ("etcdctl member add n4 --peer-urls=URL", {"voters": ["n4"]})
    assert (start.action, start.server) == ("provision", "n4")


def test_etcd_runbook_waits_before_membership_changes() -> None:
    assert actions(model("etcd"), "add n4; promote n4") == "wait command provision verify wait command verify"


@pytest.mark.parametrize("product", PRODUCTS)
def test_runbook_starts_by_comparing_the_voters_with_the_model(product: str) -> None:
    head = model(product, 4, n3={"up": False}, n4={"voter": False})
    check = runbook(plan(head, "start n3"))[0].steps[1]
    assert check.description.endswith(": n1 (ID id-1), n2 (ID id-2), n3 (ID id-3)")
    assert check.command.startswith(PRODUCTS[product].members)


def test_etcd_checks_show_alarms_and_column_headings() -> None:
    steps = runbook_steps(plan(model("etcd"), "add n4; restart n4; promote n4; transfer n4; leave n1"))
    assert {step.command for step in steps if step.action == "verify"} == {
        "etcdctl alarm list",
        "etcdctl endpoint status --cluster -w table",
        "etcdctl member list -w table",
    }


@pytest.mark.integration
@pytest.mark.skipif(not shutil.which("awk"), reason="awk isn't installed")
def test_etcd_leader_can_have_several_client_urls() -> None:
    rows = "\n".join(f"http://{host}:2379, id-1, 3.4.23, 20 kB, true, false, 2, 9, 9, " for host in "ab")
    stand_in = f'case "$1" in endpoint) echo {shlex.quote(rows)};; *) echo "$ETCDCTL_ENDPOINTS";; esac'
    script = f"etcdctl() {{ {stand_in}; }}; {steps_of(model('etcd'), 'transfer n2')[0].command}"
    assert subprocess.run(["sh", "-c", script], capture_output=True, text=True, check=True).stdout == "http://a:2379\n"


def test_active_vault_server_steps_down_before_it_is_removed() -> None:
    step_down, _, remove, stop, _ = steps_of(model("vault"), "leave n1")
    assert step_down.command.endswith("= id-1 ]; then vault operator step-down; fi")
    assert (remove.command, remove.server, stop.action) == ("vault operator raft remove-peer id-1", "n2", "stop")


def test_sealed_server_is_only_unsealed() -> None:
    assert actions(model("vault", n3={"sealed": True}), "start n3") == "unseal verify verify"


def test_former_member_is_wiped_before_it_rejoins() -> None:
    assert actions(model("vault", 5), "remove n2; add n2").endswith("verify stop wipe provision unseal verify")


def test_runbook_waits_for_autopilot() -> None:
    sections = runbook(plan(model("nomad", 5), "stop n4; wait 30s; stop n5; wait 50s; wait 50s; start n4; promote n4"))
    assert [step.seconds or step.expect for step in sections[2].steps[2:]] == [
        100,
        {"absent": ["n4"]},
        {"absent": ["n5"]},
    ]
    assert sections[4].steps[0].expect == {"voters": ["n4"]}
    assert actions(model("vault", 5), "stop n4; wait 60s; start n4") == "stop verify wait start unseal verify verify"


def test_runbook_verifies_voter_status_after_restart() -> None:
    assert steps_of(model("consul", 5), "restart n2")[-2].expect == {"up": ["n2"], "voters": ["n2"], "leader": "any"}


@pytest.mark.parametrize("product", ["nomad", "consul"])
def test_running_server_leaves_instead_of_being_removed(product: str) -> None:
    with pytest.raises(NoRunbook, match="'remove n2' can't be carried out"):
        steps_of(model(product), "remove n2; stop n2")
    sections = runbook(safe_order(plan(model(product), "remove n2; stop n2; add n4; promote n4")))
    assert [section.title for section in sections[1:]] == ["add n4", "promote n4", "leave n2"]
    assert not any("remove-peer" in step.command for section in sections for step in section.steps)


@pytest.mark.parametrize(
    ("product", "do", "message"),
    [
        ("raftsim", "demote n2", "raftsim has no command for 'demote n2'"),
        ("etcd", "stop follower", "'stop follower' doesn't specify its servers by name"),
        ("etcd", "add n4; add n5", "'add n5' can't be carried out"),
    ],
)
def test_plans_without_a_runbook(product: str, do: str, message: str) -> None:
    with pytest.raises(NoRunbook, match=message):
        steps_of(model(product), do)


@pytest.mark.products
@pytest.mark.soak
@pytest.mark.skipif(not (shutil.which("etcd") and shutil.which("etcdctl")), reason="etcd isn't installed")
def test_runbook_succeeds_on_real_etcd(tmp_path: Path) -> None:
    head = without_ids("etcd")
    head["cluster"]["nodes"] = [{"id": name, "product_name": name} for name in ("n1", "n2", "n3")]
    with EtcdCluster(tmp_path, 3) as cluster:

        def holds(step: RunbookStep) -> bool:
            members = cluster.run("etcdctl member list", "")
            expect = step.expect or {}
            are_started = all(f" started, {name}," in members for name in expect.get("up", ()))
            return are_started and not any(f" {name}," in members for name in expect.get("absent", ()))

        for step in steps_of(head, "replace n3 with n4; transfer n2; transfer n4; add n5 voter; start n5"):
            if step.action == "provision":
                cluster.start(step.server)
            elif step.action == "command":
                cluster.run(step.command, step.subject)
            elif step.action == "verify":
                wait_until(lambda step=step: holds(step))
        assert cluster.writes()


@pytest.mark.parametrize(
    ("product", "command"),
    [
        ("nomad", "nomad agent-info"),
        ("consul", "consul info"),
        ("vault", "vault operator raft autopilot state"),
        ("etcd", "etcdctl endpoint status --cluster -w table"),
        ("raftsim", "raftsim agent-info"),
    ],
)
def test_running_members_must_catch_up_before_the_next_stop(product, command):
    steps = runbook_steps(plan(model(product, 5, n5={"up": False}), "restart n2 n3"))
    checks = [(step.step, step.command, step.expect) for step in steps if "caught_up" in (step.expect or {})]
    assert checks == [(number, command, {"caught_up": ["n1", "n2", "n3", "n4"]}) for number in (0, 2, 4)]
