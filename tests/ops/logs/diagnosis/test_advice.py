"""Advice is never destructive without proof, and never uses another product's commands."""

import re
from dataclasses import replace

import pytest

from raftsim.ops.logs.diagnosis.advice import printable_repairs, steps_for
from raftsim.ops.logs.diagnosis.conclusion import Conclusion
from raftsim.ops.logs.load_catalog import catalog_for
from raftsim.ops.why.findings import Confidence
from raftsim.products.registry import PRODUCTS, REAL_PRODUCTS
from tests.ops.logs.logs import advice, at, causes, explained, recorded, role

SETUPS = [(product, "") for product in ("", *REAL_PRODUCTS)] + [("etcd", name) for name in ("k3s", "rke2", "kubeadm")]
DESTRUCTIVE_COMMAND = re.compile(
    r"remove-peer|member remove|force-leave|force-new-cluster|cluster-reset|snapshot restore|delete node|\brm |compact"
)
PROGRAM = re.compile(r"(?<![\w/.=-])(nomad|consul|vault|bao|etcdctl|etcdutl|k3s|rke2|kubeadm) ")


def proven(product, cause, distribution="", **values):
    return Conclusion(
        cause=cause,
        confidence=Confidence.PROVEN,
        servers=("n1",),
        values={"server": "n1", **values},
        evidence=[],
        start=0,
        end=0,
        is_ongoing=True,
        product=product,
        distribution=distribution,
    )


@pytest.mark.parametrize(("product", "distribution"), SETUPS)
@pytest.mark.parametrize(
    "doubt",
    [
        {"confidence": Confidence.LIKELY},
        {"confidence": Confidence.SYMPTOM},
        {"is_ongoing": False},
        {"has_repair_target": False},
    ],
    ids=str,
)
def test_destructive_steps_require_proof(product, distribution, doubt):
    for cause in catalog_for(product).causes.values():
        for step in steps_for(replace(proven(product, cause, distribution), **doubt)):
            assert not step.destructive, cause.id
            assert not DESTRUCTIVE_COMMAND.search(step.command), cause.id


@pytest.mark.parametrize(("product", "distribution"), SETUPS)
def test_commands_match_the_product(product, distribution):
    allowed = {"etcdctl", "etcdutl", distribution} if product == "etcd" else {product and PRODUCTS[product].program}
    for cause, steps in printable_repairs(product, distribution).items():
        for step in steps:
            quoted_commands = re.findall("`([^`]*)`", step.description) if product else []
            assert set(PROGRAM.findall(" ".join([step.command, *quoted_commands]))) <= allowed, cause
            assert not re.search(r"(?<![%$])\{\w+\}", step.instruction + step.command), cause


@pytest.mark.parametrize("distribution", ["k3s", "rke2", "kubeadm"])
def test_distributions_do_not_use_etcdctl_member_add(distribution):
    for cause, steps in printable_repairs("etcd", distribution).items():
        assert not any("member add" in step.command for step in steps), cause


@pytest.mark.parametrize("product", REAL_PRODUCTS)
def test_corrupt_data_is_discarded_only_after_checking_the_release(product):
    steps = printable_repairs(product)["damaged-data"]
    safe_steps = steps[: [step.destructive for step in steps].index(True)]
    assert any(re.search("release|version", step.description) for step in safe_steps)


def test_etcd_recovery_works_without_a_running_member():
    recovery = printable_repairs("etcd")["no-quorum"][-1]
    assert re.search("force-new-cluster|snap/db", recovery.as_line())


def test_crashed_majority_gets_no_destructive_step(tmp_path):
    logs = {server: lines[: len(lines) // 2] for server, lines in recorded("etcd-two-killed").items()}
    assert not any(step.destructive for conclusion in explained(tmp_path, logs) for step in steps_for(conclusion))


def test_proven_cause_gets_the_products_verified_procedure(tmp_path):
    assert "nomad operator raft remove-peer" in advice(explained(tmp_path, recorded("nomad-damaged"))[0])
    assert "vault operator raft join" in advice(explained(tmp_path, recorded("vault-peer-removed"))[0])


def test_values_from_the_logs_are_quoted_in_commands():
    cause = catalog_for("nomad").causes["clock-skew"]
    (template,) = cause.steps
    cause = replace(cause, steps=(replace(template, step=replace(template.step, command="ping {peer}")),))
    assert steps_for(proven("nomad", cause, peer="a b;c"))[0].command == "ping 'a b;c'"


FOLLOWER = at(0, role(1, "follower"))
BAD_SNAPSHOT = at(1, 'failed to open snapshot: id=2-100-1 error="CRC mismatch"')
BAD_PAGE = "panic: invalid freelist page: 0, page type is unknown<00>"
ETCD_STARTED = (
    '{"level":"info","ts":"2024-03-01T10:00:00Z","caller":"etcdserver/server.go:1","msg":"starting a server"}'
)
K3S_PREFIX = "Mar 01 10:00:05 n1 k3s[100]: "
QUOTED_PANICS = {
    "by a task": {"n1": [FOLLOWER, at(60, f'Task event: msg="{BAD_PAGE}"', "client.alloc_runner")]},
    "by the kubelet": {
        "n1": [K3S_PREFIX + ETCD_STARTED, f'{K3S_PREFIX}E0301 10:00:05.000000 100 run.go:9] "Failed" err="{BAD_PAGE}"']
    },
    "in containerd's log": {"n1": [ETCD_STARTED], "containerd": [BAD_PAGE]},
}


def has_destructive_step(conclusions):
    return any(step.destructive for conclusion in conclusions for step in steps_for(conclusion))


@pytest.mark.parametrize("name", QUOTED_PANICS)
def test_corruption_in_another_program_is_ignored(name, tmp_path):
    assert "damaged-data" not in causes(tmp_path, QUOTED_PANICS[name])


@pytest.mark.parametrize("line", [BAD_SNAPSHOT, at(1, f'request failed: path="/v1/var/{BAD_PAGE}"', "http")])
def test_running_server_is_not_replaced(line, tmp_path):
    assert not has_destructive_step(explained(tmp_path, {"n1": [FOLLOWER, line]}))


def test_fatal_snapshot_corruption_advises_replacement(tmp_path):
    fatal = at(2, 'failed to start Raft: error="failed to load any existing snapshots"', "nomad")
    assert has_destructive_step(explained(tmp_path, {"n1": [BAD_SNAPSHOT, fatal]}))


def test_corrupt_client_database_gets_no_destructive_step(tmp_path):
    stack = [
        "",
        "goroutine 1 [running]:",
        "go.etcd.io/bbolt.(*freelist).read(0x0, 0x7f)",
        "\tgo.etcd.io/bbolt@v1.3.6/freelist.go:267 +0x234",
        "github.com/hashicorp/nomad/client/state.NewBoltStateDB({0x3, 0xc}, {0xc, 0x11})",
    ]
    conclusions = explained(tmp_path, {"n1": [FOLLOWER, BAD_PAGE, *stack]})
    assert conclusions[0].cause.id == "client-state-corrupt"
    assert not has_destructive_step(conclusions)
