"""`raftsim plan -on`, on raftsim's own servers and on the real products."""

import json
import signal
import socket
import subprocess
from dataclasses import replace

import pytest

from raftsim.agent.process import DEAD, ProcessId, poll_until
from raftsim.ops.plan.assessment import assess
from raftsim.ops.plan.live import rehearse as rehearse_module
from raftsim.ops.plan.live import runbook_operator
from raftsim.ops.plan.live.rehearse import rehearse
from raftsim.ops.plan.live.results import WORSE
from raftsim.products.programs import find_program
from raftsim.scenario.live.on_product import product_of
from tests.cli.terminal import COMMAND, environment, run
from tests.http.acl.nomad import APART, obstacle
from tests.ops.plan.live.models import installed, model, plan_for, write_model

QUICK = ("-seeds=1", "-j=1")
ONE_DOWN = {4: {"up": False}}


def live(test):
    for mark in (pytest.mark.live, pytest.mark.linux, pytest.mark.timeout(900)):
        test = mark(test)
    return test


def rehearsed(directory, head, do, *, prefix=(), **variables):
    """Run the command, check that it leaves no files behind, and return its exit code and JSON output."""
    scratch = directory / "scratch"
    scratch.mkdir()
    flags = [f"-on={head['cluster']['product']}", f"-do={do}", "-runbook", "-json", *QUICK]
    done = subprocess.run(
        [*prefix, *COMMAND, "plan", write_model(directory, head), *flags],
        env=environment(TMPDIR=str(scratch), RAFTSIM_HOME=str(directory), **variables),
        capture_output=True,
        text=True,
        check=False,
    )
    assert not done.stderr
    assert not [*scratch.glob("raftsim-*")]
    return done.returncode, json.loads(done.stdout)


@pytest.mark.integration
@pytest.mark.linux
def test_missing_program_is_bad_input(tmp_path):
    missing = tmp_path / "etcd"
    done = run("plan", write_model(tmp_path, model("etcd", 3)), "-do=restart n2", f"-on={missing}")
    assert (done.code, done.out) == (2, "")
    assert "To install it" in done.err


@pytest.mark.integration
@pytest.mark.linux
def test_missing_cli_is_bad_input(tmp_path):
    server = tmp_path / "etcd"
    server.write_text("#!/bin/sh\necho 'etcd Version: 3.4.23'\n")
    server.chmod(0o755)
    done = run("plan", write_model(tmp_path, model("etcd", 3)), "-do=restart n2", "-on=etcd", PATH=str(tmp_path))
    assert done.code == 2
    assert "needs etcdctl" in done.err


@pytest.mark.integration
def test_product_must_match_model(tmp_path):
    done = run("plan", write_model(tmp_path, model("etcd", 3)), "-do=restart n2", "-on=raftsim")
    assert done.code == 2
    assert "Use -on=etcd" in done.err


@pytest.mark.integration
def test_safe_plan_with_a_manual_step_cannot_be_confirmed(tmp_path):
    head = model("raftsim", 5, nodes=5)
    done = run("plan", write_model(tmp_path, head), "-do=stop n2; remove n2", "-on=raftsim", *QUICK)
    assert done.code == 3
    assert done.out.startswith("CAN'T TELL")
    assert "must be done by hand" in done.out


@pytest.mark.integration
@live
def test_runbook_runs_on_local_copy_of_model(socket_directory):
    head = model("raftsim", 6, {5: {"up": False}, 6: {"voter": False}}, leader="n2")
    code, result = rehearsed(socket_directory, head, "remove n5; promote n6; add n7; leave n3")
    rehearsal = result["rehearsal"]
    assert (code, rehearsal["result"], rehearsal["differences"]) == (0, "confirmed", [])
    start, *_, end = (step["measured"] for step in rehearsal["steps"])
    assert (start["leader"], start["non_voters"], start["voters_up"]) == ("n2", ["n6"], ["n1", "n2", "n3", "n4"])
    assert (end["voters"], end["non_voters"]) == (["n1", "n2", "n4", "n6"], ["n7"])
    executed = {command["executed"] for step in rehearsal["steps"] for command in step["commands"]}
    assert executed == {step["command"] for step in result["runbook_steps"]} - {""}


@pytest.mark.integration
@live
def test_hostile_model_cannot_inject_commands_or_addresses(tmp_path, socket_directory):
    marker = tmp_path / "injected"
    injection = f"'; touch {marker}; '\"$(touch {marker})\"\n`touch {marker}`"
    with socket.create_server(("127.0.0.1", 0)) as real_server:
        address = f"127.0.0.1:{real_server.getsockname()[1]}"
        nodes = [
            *({"id": f"n{number}"} for number in (1, 2, 3, 4)),
            {"id": "n5", "voter": False, "product_id": f"x -address=http://{address} {injection}"},
            {"id": "n6", "voter": False, "product_name": injection},
            {"id": "n7", "voter": False, "address": address},
        ]
        variables = {"NOMAD_ADDR": f"http://{address}", "http_proxy": f"http://{address}"}
        head = model("raftsim", 0, nodes=nodes)
        _, result = rehearsed(socket_directory, head, "remove n5; remove n6; remove n7", **variables)
        real_server.settimeout(0)
        with pytest.raises(BlockingIOError):
            real_server.accept()
    assert not marker.exists()
    assert result["rehearsal"]["result"] == "confirmed"
    assert result["rehearsal"]["steps"][-1]["measured"]["non_voters"] == []


@pytest.mark.integration
@live
@pytest.mark.parametrize(
    ("command", "kind"), [("raftsim version", "effect"), ("raftsim operator raft remove-peer -peer-id=x", "command")]
)
def test_command_without_its_stated_effect_fails_the_rehearsal(monkeypatch, command, kind):
    steps_of = rehearse_module.runbook_steps
    verify = runbook_operator.Operator._verify

    def with_wrong_command(plan):
        return [replace(step, command=command) if step.action == "command" else step for step in steps_of(plan)]

    def verify_impatiently(operator, printed, step):
        if step.step:
            operator._within_s = 1.0
        verify(operator, printed, step)

    monkeypatch.setattr(rehearse_module, "runbook_steps", with_wrong_command)
    monkeypatch.setattr("raftsim.ops.plan.live.obstacles.runbook_steps", with_wrong_command)
    monkeypatch.setattr(runbook_operator.Operator, "_verify", verify_impatiently)
    monkeypatch.setattr(runbook_operator, "RETRY_S", 0.0)
    assessment = assess(plan_for(model("raftsim", 4, ONE_DOWN), "remove n4; add n5"), range(1), 1, lambda _: None)
    rehearsal = rehearse(assessment, installed("raftsim"), lambda _: None)
    assert rehearsal.result == WORSE
    assert (rehearsal.differences[0].step, rehearsal.differences[0].kind) == (1, kind)
    assert len(rehearsal.measurements) == 2


@pytest.mark.integration
@live
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_interrupt_leaves_no_process_or_file(tmp_path, number):
    head = model("raftsim", 4)
    command = [*COMMAND, "plan", write_model(tmp_path, head), "-do=add n5; wait 1m", "-on=raftsim", *QUICK]
    pid_files = "raftsim-plan-*/cluster/*/pid"
    with subprocess.Popen(command, env=environment(TMPDIR=str(tmp_path)), stderr=subprocess.PIPE) as process:
        try:
            started = poll_until(
                lambda: sum(bool(path.read_text()) for path in tmp_path.glob(pid_files)) == 5, 600, 0.1
            )
            servers = [ProcessId.parse(path.read_text()) for path in tmp_path.glob(pid_files)]
            process.send_signal(number)
            _, errors = process.communicate()
        finally:
            process.kill()
    assert started
    assert (process.returncode, errors) == (128 + number, b"")
    assert {server.state() for server in servers} == {DEAD}
    assert not [*tmp_path.glob("raftsim-*")]


@pytest.mark.products
@live
@pytest.mark.parametrize(
    "product", ["etcd", *(pytest.param(name, marks=pytest.mark.soak) for name in ("nomad", "consul", "vault"))]
)
def test_dead_server_is_replaced_on_a_real_product(socket_directory, product):
    if reason := obstacle(product):
        pytest.skip(reason)
    head = model(product, 4, ONE_DOWN, version=product_of(find_program(product)).version)
    _, result = rehearsed(socket_directory, head, "remove n4; add n5; promote n5", prefix=APART)
    rehearsal = result["rehearsal"]
    assert rehearsal["result"] == "confirmed", rehearsal
    assert rehearsal["steps"][-1]["measured"]["voters_up"] == ["n1", "n2", "n3", "n5"]
