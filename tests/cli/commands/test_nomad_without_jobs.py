"""Nomad's commands about jobs, schedulers and metrics, against a scripted server."""

import json
from typing import Any

import pytest

from tests.cli.stub import Stub
from tests.cli.terminal import run

SCHEDULER = "/v1/operator/scheduler/configuration"
GET_CONFIG = ("operator", "scheduler", "get-config")
SET_CONFIG = ("operator", "scheduler", "set-config")
PREEMPTION = {
    "SystemSchedulerEnabled": True,
    "ServiceSchedulerEnabled": False,
    "BatchSchedulerEnabled": False,
    "SysBatchSchedulerEnabled": False,
}
CONFIG: dict[str, Any] = {
    "SchedulerAlgorithm": "binpack",
    "MemoryOversubscriptionEnabled": False,
    "RejectJobRegistration": False,
    "PauseEvalBroker": False,
    "NodeLimitForFeasibilityChecks": 0,
    "PreemptionConfig": PREEMPTION,
    "CreateIndex": 5,
    "ModifyIndex": 5,
}
SHOWN = """\
Scheduler Algorithm           = binpack
Memory Oversubscription       = false
Reject Job Registration       = false
Pause Eval Broker             = false
Preemption System Scheduler   = true
Preemption Service Scheduler  = false
Preemption Batch Scheduler    = false
Preemption SysBatch Scheduler = false
Modify Index                  = 5
"""


def test_scheduler_get_config(stub: Stub) -> None:
    stub.on("GET", SCHEDULER, {"Index": 5, "SchedulerConfig": CONFIG})
    assert run(*GET_CONFIG, NOMAD_ADDR=stub.address) == (0, SHOWN, "")
    template = "-t={{.SchedulerConfig.SchedulerAlgorithm}}"
    assert run(*GET_CONFIG, template, NOMAD_ADDR=stub.address) == (0, "binpack\n", "")
    shown = json.loads(run(*GET_CONFIG, "-json", NOMAD_ADDR=stub.address).out)
    assert shown == {"Index": 5, "SchedulerConfig": CONFIG, "LastIndex": 0, "RequestTime": 0}


def test_scheduler_set_config_merges_and_uses_cas(stub: Stub) -> None:
    stub.on("GET", SCHEDULER, {"Index": 5, "SchedulerConfig": CONFIG})
    stub.on("PUT", SCHEDULER, {"Index": 6, "Updated": True})
    flags = ("-scheduler-algorithm=spread", "-preempt-system-scheduler", "false", "-pause-eval-broker")
    assert run(*SET_CONFIG, *flags, NOMAD_ADDR=stub.address) == (0, "Scheduler configuration updated!\n", "")
    assert stub.asked[-1] == ("PUT", f"{SCHEDULER}?cas=5")
    assert json.loads(stub.requests[-1].body) == {
        **CONFIG,
        "SchedulerAlgorithm": "spread",
        "PauseEvalBroker": True,
        "PreemptionConfig": {**PREEMPTION, "SystemSchedulerEnabled": False},
    }


def test_scheduler_set_config_fails_on_index_mismatch(stub: Stub) -> None:
    stub.on("GET", SCHEDULER, {"Index": 5, "SchedulerConfig": CONFIG})
    stub.on("PUT", SCHEDULER, {"Index": 6, "Updated": False})
    expected = "Scheduler configuration could not be atomically updated, please try again\n"
    assert run(*SET_CONFIG, "-check-index=5", NOMAD_ADDR=stub.address) == (1, expected, "")
    before = len(stub.requests)
    code, _, err = run(*SET_CONFIG, "-check-index=4", NOMAD_ADDR=stub.address)
    assert (code, err) == (1, "Error performing check index set: check-index 4 is not the current index 5\n")
    assert [request.method for request in stub.requests[before:]] == ["GET"]


@pytest.mark.parametrize(
    ("command", "path"),
    [(["gc"], "/v1/system/gc"), (["reconcile", "summaries"], "/v1/system/reconcile/summaries")],
)
def test_system_commands_print_nothing(stub: Stub, command: list[str], path: str) -> None:
    stub.on("PUT", path)
    assert run("system", *command, NOMAD_ADDR=stub.address) == (0, "", "")
    assert stub.asked == [("PUT", path)]


def test_status_reports_no_jobs(stub: Stub) -> None:
    """A real Nomad server may have jobs, so the command rejects it."""
    stub.on("GET", "/v1/status/leader", '"127.0.0.1:4647"')
    code, out, err = run("status", NOMAD_ADDR=stub.address)
    assert (code, out) == (0, "No running jobs\n")
    assert err.startswith("raftsim has no jobs.")
    assert run("status", "web", NOMAD_ADDR=stub.address).err == 'Unable to resolve ID: "web"\nraftsim has no jobs.\n'
    stub.raftsim = False
    code, out, err = run("status", NOMAD_ADDR=stub.address)
    assert (code, out, "is not a raftsim server" in err) == (1, "", True)


@pytest.mark.parametrize(
    "command", [("operator", "raft", "list-peers"), ("operator", "autopilot", "get-config"), GET_CONFIG]
)
def test_read_only_commands_ignore_extra_arguments(stub: Stub, command: tuple[str, ...]) -> None:
    stub.on("GET", SCHEDULER, {"Index": 5, "SchedulerConfig": CONFIG})
    stub.on("GET", "/v1/operator/raft/configuration", {"Index": 1, "Servers": []})
    stub.on("GET", "/v1/operator/autopilot/configuration", {"MinQuorum": 0})
    plain = run(*command, NOMAD_ADDR=stub.address)
    code, out, err = run(*command, "x", NOMAD_ADDR=stub.address)
    assert (code, out) == (0, plain.out)
    assert "Ignored: x" in err
    assert run("operator", "raft", "remove-peer", "-peer-id=a", "x", NOMAD_ADDR=stub.address).code == 1


@pytest.mark.parametrize(
    ("line", "code", "expected"),
    [
        ("eval list", 0, "No evals found\n"),
        ("deployment status", 0, "No deployments found\n"),
        ("scaling policy list", 0, "No policies found\n"),
        ("node pool list", 0, "Name     Description\nall      Node pool with all nodes in the cluster.\n"),
        ("alloc status -json 12345678", 1, 'No allocation(s) with prefix or id "12345678" found\n'),
        ("job run web.nomad", 1, "raftsim has no jobs."),
        (
            "acl binding-rule create -x",
            1,
            "raftsim has no binding rules.",
        ),
        ("login", 1, "Must specify an auth method name, no default found\n"),
        ("quota list", 1, "Nomad Enterprise only endpoint."),
        ("deploy", 127, 'Unknown command "deploy".'),
    ],
)
def test_unsupported_resource_commands(stub: Stub, line: str, code: int, expected: str) -> None:
    stub.on("GET", "/v1/status/leader", '"127.0.0.1:4647"')
    found = run(*line.split(), NOMAD_ADDR=stub.address)
    assert (found.code, (found.err if code else found.out)[: len(expected)]) == (code, expected)


@pytest.mark.parametrize(
    "line",
    [
        "node status",
        "node status -verbose",
        "job inspect",
        "inspect",
        "eval list",
        "deployment list",
        "alloc status",
        "scaling policy list",
        "scaling policy info",
        "acl auth-method list",
        "acl binding-rule list",
    ],
)
def test_empty_lists_are_formatted(stub: Stub, line: str) -> None:
    stub.on("GET", "/v1/status/leader", '"127.0.0.1:4647"')
    assert run(*line.split(), "-json", NOMAD_ADDR=stub.address) == (0, "[]\n", "")
    assert run(*line.split(), "-t", "{{len .}}", NOMAD_ADDR=stub.address) == (0, "0\n", "")


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("job status -json", (0, "No running jobs\n", "")),
        ("job status -t {{.}}", (0, "No running jobs\n", "")),
        ("service list -json", (0, "No service registrations found\n", "")),
        ("plugin status -type=csi -json", (0, "", "Container Storage Interface\nNo CSI plugins\n")),
        ("eval status -json 1234", (1, "", 'No evaluation(s) with prefix or id "1234" found\n')),
        ("node status -json=false", (0, "No nodes registered\n", "")),
        ("node pool list -t {{range.}}{{.Name}},{{end}}", (0, "all,default,\n", "")),
        ("node pool info -t {{.NodeIdentityTTL}} default", (0, "24h0m0s\n", "")),
    ],
)
def test_other_formatted_output_follows_nomad(stub: Stub, line: str, expected: tuple[int, str, str]) -> None:
    stub.on("GET", "/v1/status/leader", '"127.0.0.1:4647"')
    assert run(*line.split(), NOMAD_ADDR=stub.address) == expected


def test_job_commands_reject_a_real_nomad_server(stub: Stub) -> None:
    stub.on("GET", "/v1/status/leader", '"127.0.0.1:4647"')
    stub.raftsim = False
    code, out, err = run("job", "status", "-json", f"-address={stub.address}")
    assert (code, out, "is not a raftsim server" in err) == (1, "", True)


def test_namespaces(stub: Stub) -> None:
    stub.on("GET", "/v1/namespace/web", {"Name": "web", "Description": "x", "Quota": "", "Capabilities": None})
    stub.on("GET", "/v1/namespaces", [{"Name": "web", "Description": "old", "Meta": {"owner": "eve"}}])
    stub.on("PUT", "/v1/namespace")
    assert "\nQuota                  = <none>\nEnabled Drivers        = *\n" in (
        run("namespace", "status", "web", NOMAD_ADDR=stub.address).out
    )
    applied = run("namespace", "apply", "-description=x", "web", NOMAD_ADDR=stub.address)
    assert applied == (0, 'Successfully applied namespace "web"!\n', "")
    assert json.loads(stub.requests[-1].body) == {"Name": "web", "Description": "x", "Meta": {"owner": "eve"}}
    assert run("namespace", "apply", "new", NOMAD_ADDR=stub.address).code == 0
    assert json.loads(stub.requests[-1].body) == {"Name": "new", "Description": ""}


def test_root_key_rotation(stub: Stub) -> None:
    key = {"KeyID": "8c971cf8-7d04-0f23-c84a-2b3a775ac4d9", "State": "active", "CreateTime": 10**18, "PublishTime": 0}
    stub.on("PUT", "/v1/operator/keyring/rotate?full=false", {"Index": 9, "Key": key})
    rotated = run("operator", "root", "keyring", "rotate", "-now", NOMAD_ADDR=stub.address)
    assert rotated.out.splitlines()[1] == "8c971cf8  active  2001-09-09T01:46:40Z  <none>"
    assert run("operator", "root", "keyring", "rotate", NOMAD_ADDR=stub.address).code == 1


def test_ca_file_is_validated_for_http_addresses(stub: Stub) -> None:
    found = run("server", "members", "-ca-cert=/nowhere.pem", NOMAD_ADDR=stub.address)
    message = "Error initializing client: Error loading CA File: open /nowhere.pem: no such file or directory\n"
    assert found == (1, "", message)


def test_var_put_warns_about_template_unsafe_keys(stub: Stub) -> None:
    stub.on("PUT", "/v1/var/a?cas=0", {"Path": "a", "ModifyIndex": 1, "Items": {}})
    err = run("var", "put", "-out=none", "a", "my key=1", "b-c=2", "ok_1=3", NOMAD_ADDR=stub.address).err
    assert err.startswith('Variable Warnings:\n2 warnings:\n\n* "my key" contains characters [" "] that require')


def test_root_key_commands_warn_that_data_is_unencrypted(stub: Stub) -> None:
    stub.on("PUT", "/v1/operator/keyring/rotate?full=true", {"Index": 9, "Key": {"KeyID": "k", "State": "active"}})
    stub.on("DELETE", "/v1/operator/keyring/key/k?force=true", {"Index": 10})
    for arguments in (("rotate", "-now", "-full"), ("remove", "-force", "k")):
        result = run("operator", "root", "keyring", *arguments, NOMAD_ADDR=stub.address)
        assert result.code == 0
        assert "not encrypted at rest" in result.err
        assert "not encrypted" not in result.out
