"""`raftsim demo` prints the expected output and leaves no processes or files behind."""

import json
import os
import re
import signal
import socket
import sys
from functools import partial
from pathlib import Path

import pytest

from tests.agent import processes
from tests.agent.processes import alive, free_base_ports, get, raftsim
from tests.local_cluster import conftest
from tests.polling import wait_until

pytestmark = pytest.mark.live
home = conftest.home  # every test gets its own state directory

running = partial(processes.running, real=True)  # the servers must exit with this process
ANY_PORTS = ("-http-port=0", "-rpc-port=0")


def pids() -> list[int]:
    return [node["pid"] for node in json.loads(raftsim("cluster", "status", "-json").stdout)]


def is_free(port: int) -> bool:
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind(("127.0.0.1", port))
            probe.listen()
        except OSError:
            return False
    return True


def test_demo_lifecycle(home: Path) -> None:
    http, rpc = free_base_ports(3)
    with running("demo", f"-http-port={http}", f"-rpc-port={rpc}") as demo:
        demo.wait_for("Ctrl-C to stop")
        wait_until(lambda: all(pids()))
        nodes = pids()
        assert get(f"127.0.0.1:{http}", "/v1/status/leader")[0] == 200
        leader = raftsim("cluster", "node", "kill", "leader").stdout.removeprefix("Killed ").strip()
        demo.wait_for(f"{leader}  DOWN      killed by SIGKILL")
        demo.wait_for("  LEADER    term ")
        assert raftsim("cluster", "node", "restart", leader).stdout == f"Restarted {leader}\n"
        demo.wait_for(f"{leader}  RESTARTED pid ")
        nodes += pids()
        assert raftsim("cluster", "node", "pause", leader).returncode == 0
        demo.wait_for(f"{leader}  PAUSED")

        assert demo.end(signal.SIGINT) == 0
    assert demo.lines[0].startswith("==> Starting raftsim demo: 3 servers on 127.0.0.1, state in ")
    assert demo.lines[1] == f"    n1  http 127.0.0.1:{http}  rpc 127.0.0.1:{rpc}"
    assert demo.lines[3] == f"    n3  http 127.0.0.1:{http + 20}  rpc 127.0.0.1:{rpc + 20}"
    assert re.fullmatch(r"==> Leader elected: n[123], term \d+, after \d+ ms", demo.lines[4])
    assert [line.split()[0] for line in demo.lines[5:9]] == ["Node", "n1.global", "n2.global", "n3.global"]
    assert demo.lines[9].startswith("==> Raft protocol 2: ")
    assert re.fullmatch(r"==> Web UI: http://127\.0\.0\.1:\d+/ui/\?live\#token=\S+", demo.lines[10])
    assert f"      export NOMAD_ADDR=http://127.0.0.1:{http}" in demo.lines
    assert demo.lines[-1] == "==> Stopping..."
    assert all(re.match(r"\d\d:\d\d:\d\d  n[123]  [A-Z]+", line) for line in demo.lines[16:-1])
    assert not any(alive(pid) for pid in nodes)
    assert not list((home / "clusters").iterdir())
    assert all(is_free(port + 10 * i) for port in (http, rpc) for i in range(3))


@pytest.mark.integration
def test_isolated_leader_events_are_printed() -> None:
    with running("demo", *ANY_PORTS) as demo:
        demo.wait_for("Ctrl-C to stop")
        leader = raftsim("cluster", "node", "isolate", "leader").stdout.split()[1]
        demo.wait_for(f"{leader}  ISOLATED")
        demo.wait_for(f"{leader}  PRE-CANDIDATE term ")
        assert raftsim("cluster", "heal").returncode == 0
        demo.wait_for(f"{leader}  HEALED")
        assert demo.end(signal.SIGINT) == 0
    assert "\x1b" not in demo.output


@pytest.mark.integration
def test_killed_demo_leaves_no_server_running(home: Path) -> None:
    with running("demo", *ANY_PORTS) as demo:
        demo.wait_for("Ctrl-C to stop")
        # Another process asked for this restart. The new process must still end with the demo.
        assert raftsim("cluster", "node", "restart", "n2").returncode == 0
        nodes = pids()
        demo.end(signal.SIGKILL)
    wait_until(lambda: not any(alive(pid) for pid in nodes))
    (left,) = (home / "clusters").iterdir()
    assert raftsim("cluster", "destroy").returncode == 1, "without -name, only the default cluster is destroyed"
    assert raftsim("cluster", "destroy", f"-name={left.name}").returncode == 0
    assert not left.exists()


@pytest.mark.integration
def test_new_demo_replaces_a_killed_one(home: Path) -> None:
    http, rpc = free_base_ports(3)
    for number, code in ((signal.SIGKILL, -signal.SIGKILL), (signal.SIGINT, 0)):
        with running("demo", f"-http-port={http}", f"-rpc-port={rpc}") as demo:
            demo.wait_for("Ctrl-C to stop")
            assert demo.end(number) == code
        wait_until(lambda: is_free(http))
        wait_until(lambda: is_free(rpc))
    assert not list((home / "clusters").iterdir())


@pytest.mark.integration
@pytest.mark.parametrize(
    ("trigger", "number"),
    [
        ("==> Starting raftsim demo", signal.SIGINT),
        ("    n3", signal.SIGINT),
        ("==> Leader elected", signal.SIGTERM),
    ],
)
def test_interrupt_during_startup_cleans_up(home: Path, trigger: str, number: signal.Signals) -> None:
    with running("demo", *ANY_PORTS) as demo:
        demo.wait_for(trigger)
        assert demo.end(number) == 0
    assert demo.lines[-1] == "==> Stopping..."
    assert not list((home / "clusters").iterdir())


ENDLESS_VIRTUAL_STARTUP = """
import signal, sys
from raftsim.cli.commands import demo_virtual
from raftsim.cli.main import main

def build_forever(*_):
    signal.raise_signal(signal.SIGINT)
    while True:
        pass

demo_virtual.RewindableCluster = build_forever
sys.exit(main())
"""


@pytest.mark.integration
@pytest.mark.usefixtures("home")
def test_ctrl_c_interrupts_building_a_virtual_demo() -> None:
    args = ("demo", "-time=virtual", "-http-port=0")
    result = processes.run_to_exit([sys.executable, "-c", ENDLESS_VIRTUAL_STARTUP, *args])
    assert result.returncode == 0, result.stderr


# Sends SIGINT from a finalizer when the trigger is printed or imported. Python discards exceptions there, as it does in
# the weakref callback that follows every import.
CTRL_C_IN_FINALIZER = """
import signal, sys
from raftsim.cli.main import main

class CtrlC:
    def __del__(self):
        signal.raise_signal(signal.SIGINT)

def watch(text):
    if triggers and triggers[0] in text:
        triggers.clear()
        CtrlC()
    return text

triggers = [sys.argv.pop(1)]
write = sys.stdout.write
sys.stdout.write = lambda text: write(watch(text))
sys.addaudithook(lambda event, args: event == "import" and watch(args[0]))
signal.signal(signal.SIGINT, signal.default_int_handler)
sys.exit(main())
"""


@pytest.mark.parametrize(
    ("trigger", "option", "code"),
    [
        ("raftsim.cli.page.demo_page", "-rpc-port=0", 130),
        ("Leader elected", "-rpc-port=0", 0),
        pytest.param("Starting raftsim demo", "-rpc-port=0", 0, marks=pytest.mark.integration),
        pytest.param("Ctrl-C to stop", "-rpc-port=0", 0, marks=pytest.mark.integration),
        pytest.param("Starting raftsim demo", "-time=virtual", 0, marks=pytest.mark.integration),
    ],
)
def test_ctrl_c_inside_a_finalizer_stops_the_demo(home: Path, trigger: str, option: str, code: int) -> None:
    args = ("demo", "-nodes=1", "-http-port=0", option)
    with processes.running_program([sys.executable, "-c", CTRL_C_IN_FINALIZER, trigger, *args]) as demo:
        # Importing, running, and exiting all take CPU time, so each has its own timeout.
        if not code:
            demo.wait_for("==> Starting")
            demo.wait_for("==> Stopping...")
        assert demo.wait() == code, demo.output
    assert [line for line in demo.lines if line][-1:] == ([] if code else ["==> Stopping..."])
    assert not list(home.glob("clusters/*"))


@pytest.mark.integration
def test_second_ctrl_c_forces_shutdown(home: Path) -> None:
    with running("demo", *ANY_PORTS) as demo:
        demo.wait_for("Ctrl-C to stop")
        nodes = pids()
        assert (
            raftsim("cluster", "node", "pause", "n1").returncode == 0
        )  # keeps the demo stopping until the second signal
        demo.process.send_signal(signal.SIGINT)
        demo.wait_for("==> Stopping...")
        assert demo.end(signal.SIGINT) == 0
    assert not any(alive(pid) for pid in nodes)
    assert not list((home / "clusters").iterdir())


@pytest.mark.integration
def test_data_directory_is_kept_and_reused(tmp_path: Path, home: Path) -> None:
    http, rpc = free_base_ports(1)
    data = tmp_path / "data"
    for term in (1, 2):
        args = ("-nodes=1", f"-http-port={http}", f"-rpc-port={rpc}", f"-data-dir={data}")
        with running("demo", *args) as demo:
            assert f"term {term}," in demo.wait_for("==> Leader elected")
            assert demo.end(signal.SIGINT) == 0
        assert f"data in {data} (kept)" in demo.lines[0]
    assert (data / "n1" / "server" / "raft" / "identity.json").exists()
    assert not list((home / "clusters").iterdir())


def test_port_in_use_gives_a_clear_error_and_cleans_up(home: Path) -> None:
    http, rpc = free_base_ports(3)
    with socket.create_server(("127.0.0.1", rpc + 20)):
        result = raftsim("demo", f"-http-port={http}", f"-rpc-port={rpc}")
    assert result.returncode == 1
    assert f"127.0.0.1:{rpc + 20}: Address already in use" in result.stderr
    assert "-http-port=0 -rpc-port=0" in result.stderr
    assert is_free(http)
    assert is_free(rpc)
    assert not list((home / "clusters").iterdir())


@pytest.mark.integration
def test_port_conflict_with_another_demo_is_reported() -> None:
    http, rpc = free_base_ports(1)
    with running("demo", "-nodes=1", f"-http-port={http}", f"-rpc-port={rpc}") as demo:
        demo.wait_for("Ctrl-C to stop")
        result = raftsim("demo", "-nodes=1", f"-http-port={http}", f"-rpc-port={rpc}")
        assert result.returncode == 1
        assert f"pid {demo.process.pid}" in result.stderr
        refused = raftsim("cluster", "stop")
        assert refused.returncode == 1
        assert f"pid {demo.process.pid}" in refused.stderr
        assert demo.process.poll() is None
        assert demo.end(signal.SIGINT) == 0


@pytest.mark.integration
def test_demo_runs_a_scenario_in_virtual_time() -> None:
    options = ("-time=virtual", "-scenario=leader-crash", "-seed=1", "-http-port=0")
    with running("demo", *options) as demo:
        demo.wait_for("crash leader = ")
        assert get(re.findall(r"http (\S+)", demo.lines[2])[0], "/v1/status/leader")[0] == 200
        demo.wait_for("Replay: raftsim run scenarios/leader-crash.yaml -seed=1")
        assert demo.end(signal.SIGINT) == 0
    assert demo.lines[0] == "==> Starting raftsim demo: 3 simulated servers in virtual time, seed 1"
    assert demo.lines[-1] == "==> Stopping..."


@pytest.mark.parametrize(
    ("args", "expected"),
    [
        (("-seed=1",), "-seed requires -time=virtual"),
        (("-time=virtual", "-tls"), "-tls only applies to live servers"),
        (("-time=virtual", "-scenario=x", "-nodes=5"), "-nodes is set by the scenario"),
        (("-time=virtual", "-nodes=0"), "1 to 25 servers, got 0"),
        (("-time=virtual", "-nodes=10"), "1 to 9 servers, got 10"),
        (("-nodes=0",), "1 to 25 servers, got 0"),
        (("-raft-protocol=4",), "2 or 3, got 4"),
        pytest.param(
            ("-data-dir=/proc/nowhere", *ANY_PORTS),
            "/proc/nowhere: No such file",
            marks=pytest.mark.linux,
        ),
    ],
)
def test_invalid_options_are_rejected(home: Path, args: tuple[str, ...], expected: str) -> None:
    result = raftsim("demo", *args)
    assert result.returncode == 1
    assert expected in result.stderr.splitlines()[0]
    assert not list(home.glob("clusters/*"))


@pytest.mark.parametrize(
    ("home", "reason"),
    [
        pytest.param(
            "/proc/nowhere", r"can't write /proc/nowhere.*: No such file or directory", marks=pytest.mark.linux
        ),
        (os.fsdecode(b"M\xfcller"), r"the path /.*/M\\udcfcller/clusters/demo-\d+ isn't valid UTF-8"),
    ],
)
def test_unusable_state_directory_gives_a_one_line_error(home: str, reason: str, tmp_path: Path) -> None:
    result = raftsim("demo", *ANY_PORTS, env=os.environ | {"RAFTSIM_HOME": str(tmp_path / home)})
    assert result.returncode == 1
    assert re.fullmatch(rf"{reason}.*RAFTSIM_HOME.*\n", result.stderr)
