"""The dashboard of a live `raftsim demo`, in a real pseudo-terminal."""

import json
import os
import re
import shlex
import shutil
import signal
import socket
import subprocess
import sys
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import pytest

from raftsim.cli.dashboard.keyboard import DOWN_ARROW, ESCAPE, UP_ARROW
from tests.agent.processes import alive, free_base_ports, raftsim
from tests.cli.pseudo_terminal import CTRL_C, CTRL_Z, SHELL, PseudoTerminal
from tests.cli.terminal import COMMAND, TIMEOUT_S
from tests.local_cluster import conftest
from tests.polling import wait_until

pytestmark = pytest.mark.live
home = conftest.home  # every test gets its own state directory
needs_curl = pytest.mark.skipif(shutil.which("curl") is None, reason="curl isn't installed")

DEMO = (*COMMAND, "demo", "-http-port=0", "-rpc-port=0")
SINGLE = (*DEMO, "-nodes=1")  # starts faster


def start(home: Path, *command: str, **options: Any) -> PseudoTerminal:
    return PseudoTerminal(command, RAFTSIM_HOME=str(home), **options)


def pids() -> dict[str, int]:
    return {node["name"]: node["pid"] for node in json.loads(raftsim("cluster", "status", "-json").stdout)}


def press(terminal: PseudoTerminal, key: str, result: str) -> re.Match[str]:
    terminal.type(key)
    return terminal.wait_for(result)


def shown_command(terminal: PseudoTerminal) -> str:
    """Return the command as a user would copy it. The terminal joins the rows of a line that it wrapped."""

    def copied() -> re.Match[str] | None:
        with terminal.lock:
            rows = terminal.screen.display
        text = "".join(row if row[-1] != " " and row[0] != "│" else f"{row.rstrip()}\n" for row in rows)
        return re.search(r"  ((?:curl|RAFTSIM_HOME=)(?:.*\\\n)*.*?)\s*Try next", text)

    return terminal.wait_until(copied, "a command")[1]


def paste(command: str) -> str:
    """Run a command in a new shell that has none of the demo's variables."""
    with TemporaryDirectory() as empty:
        variables = os.environ | {"RAFTSIM_HOME": empty}
        return subprocess.check_output(["bash", "-c", command], env=variables, text=True, timeout=TIMEOUT_S)


def click(terminal: PseudoTerminal, step: dict[str, Any]) -> None:
    """Run a step as a button in the web UI does, using the link that the dashboard shows."""
    address, token = terminal.wait_for(r"Web UI +http://(\S+?)/ui/\S*#token=(\S+)").groups()
    with closing(HTTPConnection(address, timeout=TIMEOUT_S)) as connection:
        headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
        connection.request("POST", "/ui/do", json.dumps(step), headers)
        assert "error" not in json.loads(connection.getresponse().read())


def assert_stopped_cleanly(terminal: PseudoTerminal, home: Path, code: int = 0) -> None:
    assert terminal.wait() == code
    assert terminal.is_restored
    assert "Traceback" not in terminal.transcript
    assert not list((home / "clusters").iterdir())


@pytest.mark.integration
@pytest.mark.parametrize(("columns", "rows", "protocol"), [(80, 24, 2), (120, 40, 3)])
def test_every_key(home: Path, columns: int, rows: int, protocol: int) -> None:
    with start(home, *DEMO, f"-raft-protocol={protocol}", columns=columns, rows=rows) as terminal:
        terminal.wait_for(r"Healthy: leader n\d, 3/3 servers up")
        terminal.wait_for(r"API +http://127\.0\.0\.1:\d+.*\n +Web UI +http://127\.0\.0\.1:\d+/ui/\S+")
        press(terminal, "d", "There's no dead peer to remove")
        press(terminal, "x", "Unknown key 'x'")
        press(terminal, "w", r"✓ ok  Wrote demo=1 .*\n +curl -X PUT")

        isolated = press(terminal, "i", r"✓ ok  Isolated (n\d)")[1]
        terminal.wait_for(f"● {isolated} is isolated")
        terminal.wait_for(rf"{isolated} +○ pre-candidate +\d+ +\d+ +[1-9] .* isolated")
        press(terminal, "h", "✓ ok  Healed all links")
        terminal.wait_for("Healthy")

        killed = press(terminal, "k", r"✓ ok  Killed (n\d)")[1]
        terminal.wait_for(rf"{killed} +✗ down .* still a voter")
        terminal.wait_for(rf"won the election\. Press \[d\] to remove {killed}")
        terminal.resize(columns, 100)  # a contested election has more events than a small window shows
        terminal.wait_for(r"DOWN(.*\n)+.* CANDIDATE(.*\n)+.* LEADER")
        terminal.resize(columns, rows)
        press(terminal, "d", rf"✓ ok  Removed {killed} .*\n +curl -X DELETE")
        terminal.wait_for(r"Healthy: leader n\d, 2/2 servers up")

        press(terminal, "r", f"✓ ok  Restarted {killed}")
        press(terminal, "a", f"✓ ok  Added {killed} as a non-voter")
        terminal.wait_for(rf"{killed} +● follower +\d+ +\d+ +0 .* non-voter")
        press(terminal, "a", f"✓ ok  Promoted {killed}")
        terminal.wait_for(r"Healthy: leader n\d, 3/3 servers up")

        press(terminal, "?", "In another terminal")
        press(terminal, "q", "Last action")  # closes the help
        servers = pids()
        terminal.type("q")
        assert_stopped_cleanly(terminal, home)
        assert terminal.transcript.endswith("==> Stopping...")
    assert not any(alive(pid) for pid in servers.values())


@pytest.mark.integration
def test_keys_act_on_the_selected_server(home: Path) -> None:
    with start(home, *DEMO) as terminal:
        leader = terminal.wait_for(r"Healthy: leader (n\d)")[1]
        press(terminal, UP_ARROW, "> n3")
        press(terminal, DOWN_ARROW, "> n1")
        name = press(terminal, DOWN_ARROW, "> (n2)")[1] if leader == "n1" else "n1"
        press(terminal, "k", f"✓ ok  Killed {name}")
        press(terminal, "i", f"✓ ok  Isolated {name}")
        press(terminal, "r", f"✓ ok  Restarted {name}")
        press(terminal, "i", f"- no effect  {name} is already isolated")
        press(terminal, "h", "✓ ok  Healed all links")
        terminal.wait_for("Healthy")
        press(terminal, "d", f"✓ ok  Removed {name}")
        terminal.wait_for(f"> {name} .* removed")
        press(terminal, ESCAPE, f"│ {name} .* removed")
        assert press(terminal, "k", r"✓ ok  Killed (n\d)")[1] != name
        terminal.wait_for(f"quorum lost(.*\n)+│ {name} .* removed")
        terminal.type("q")
        assert_stopped_cleanly(terminal, home)


@pytest.mark.integration
def test_dashboard_tracks_external_changes_and_resizes(home: Path) -> None:
    with start(home, *DEMO) as terminal:
        leader = terminal.wait_for(r"Healthy: leader (n\d)")[1]
        follower = next(name for name in pids() if name != leader)
        os.kill(pids()[follower], signal.SIGKILL)  # as the OOM killer would
        terminal.wait_for(rf"{follower} +DOWN +killed by SIGKILL")
        terminal.wait_for(r"Degraded: leader n\d, 2/3 servers up")
        assert raftsim("cluster", "node", "restart", follower).returncode == 0
        terminal.wait_for("Healthy")
        assert raftsim("cluster", "node", "pause", follower).returncode == 0
        terminal.wait_for(f"● {follower} is paused")

        for columns, rows, expected in (
            (120, 40, r"HTTP +RPC"),
            (30, 6, r"^ Degraded"),
            (80, 24, r"^╭─ Servers .*─╮$"),
        ):
            terminal.resize(columns, rows)
            terminal.wait_for(expected)
            terminal.wait_until(lambda: terminal.lines[-1].endswith("q quit"))
        press(terminal, "r", f"✓ ok  Resumed {follower}")
        terminal.type(CTRL_C)
        assert_stopped_cleanly(terminal, home)


@pytest.mark.integration
def test_faults_from_the_web_ui(home: Path) -> None:
    with start(home, *DEMO, columns=120, rows=40) as terminal:
        leader = terminal.wait_for(r"Healthy: leader (n\d)")[1]
        follower = "n1" if leader != "n1" else "n2"
        click(terminal, {"isolate": follower})
        terminal.wait_for(f"● {follower} is isolated")
        click(terminal, {"clock": {"node": leader, "rate": 1.01}})
        press(terminal, "h", "✓ ok  Healed")
        terminal.wait_for(rf"Degraded: .*3/3 servers up(.*\n)+.*● clock {leader}")  # healing only affects links
        click(terminal, {"disk": {"node": follower, "fail": "sync"}})
        terminal.wait_for(f"● disk {follower}")
        terminal.type("w")
        terminal.wait_for(rf"{follower} +DOWN +exit \d+: ")  # the failed sync makes it exit on its own
        terminal.type("q")
        assert_stopped_cleanly(terminal, home)


@pytest.mark.integration
def test_keys_work_while_a_write_waits_for_a_leader(home: Path) -> None:
    with start(home, *DEMO, "-nodes=2") as terminal:
        terminal.wait_for("Healthy")
        press(terminal, "k", "No leader: quorum lost")
        press(terminal, "w", "waiting  Write demo=1")
        press(terminal, "?", "Legend")
        press(terminal, "\x1b", "✗ refused  Write demo=1 .*No cluster leader")
        press(terminal, "w", "waiting  Write demo=2")
        terminal.type("q")
        assert_stopped_cleanly(terminal, home)


@pytest.mark.integration
@needs_curl
@pytest.mark.parametrize("flags", [(), ("-tls", "-acl")], ids=["open", "secured"])
def test_shown_commands_work_when_pasted(home: Path, flags: tuple[str, ...]) -> None:
    with start(home, *DEMO, *flags, rows=40) as terminal:
        terminal.wait_for("Healthy")
        press(terminal, "w", "✓ ok  Wrote")
        assert json.loads(paste(shown_command(terminal)))["Items"] == {"value": "1"}
        killed = press(terminal, "k", r"✓ ok  Killed (n\d)")[1]
        kill = shown_command(terminal)
        terminal.wait_for(r"won the election\. Press \[d\]")
        press(terminal, "d", "✓ ok  Removed")
        remove = shown_command(terminal)
        press(terminal, "r", "✓ ok  Restarted")
        assert paste(shown_command(terminal)) == f"Restarted {killed}\n"
        press(terminal, "a", "✓ ok  Added")
        paste(remove)
        terminal.wait_for(f"{killed} .* removed")
        assert paste(kill).startswith("Killed n")


@pytest.mark.integration
@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGHUP, signal.SIGQUIT], ids=lambda number: number.name)
def test_signal_restores_the_terminal(home: Path, number: signal.Signals) -> None:
    with start(home, *SINGLE) as terminal:
        terminal.wait_for("Healthy")
        assert not terminal.is_restored
        terminal.process.send_signal(number)
        assert_stopped_cleanly(terminal, home)


@pytest.mark.integration
def test_closing_the_window_stops_the_cluster(home: Path) -> None:
    with start(home, *SINGLE) as terminal:
        terminal.wait_for("Healthy")
        terminal.hang_up()
        assert terminal.process.wait(TIMEOUT_S) == 0
    assert not list((home / "clusters").iterdir())


@pytest.mark.integration
@pytest.mark.parametrize("function", ["app.render", "actions.Actions.prepare"], ids=["main thread", "background"])
def test_internal_error_restores_the_terminal(home: Path, function: str) -> None:
    program = (
        "import sys; from raftsim.cli.main import main; from raftsim.cli.dashboard import actions, app\n"
        f"original = {function}\n"
        "def broken(*args):\n"
        "    if getattr(args[0], 'report', True): raise ZeroDivisionError\n"
        "    return original(*args)\n"
        f"{function} = broken; sys.exit(main())"
    )
    with start(home, sys.executable, "-c", program, *SINGLE[len(COMMAND) :]) as terminal:
        terminal.wait_for("Healthy")
        terminal.type("w")
        assert_stopped_cleanly(terminal, home, 70)
        assert "internal error: ZeroDivisionError" in terminal.transcript


@pytest.mark.integration
def test_failed_startup_leaves_its_error_visible(home: Path) -> None:
    http, rpc = free_base_ports(1)
    command = (*COMMAND, "demo", "-nodes=1", f"-http-port={http}", f"-rpc-port={rpc}")
    with socket.create_server(("127.0.0.1", rpc)), start(home, *command) as terminal:
        assert_stopped_cleanly(terminal, home, 1)
        assert "n1 failed to start" in terminal.transcript


@pytest.mark.integration
def test_job_control(home: Path) -> None:
    with start(home, *SHELL, PS1="prompt> ") as terminal:
        press(terminal, f"{shlex.join(SINGLE)}\n", "Healthy")
        press(terminal, CTRL_Z, r"Stopped(.*\n)+prompt>")
        assert terminal.is_restored
        press(terminal, "fg\n", "Healthy")
        press(terminal, CTRL_Z, r"Stopped(.*\n)+.*Stopped(.*\n)+prompt>")
        terminal.type("bg\n")
        assert raftsim("cluster", "node", "restart", "n1").returncode == 0  # the demo serves this in the background
        assert terminal.is_restored
        press(terminal, "fg\n", "n1 +RESTARTED")
        press(terminal, "q", r"Stopping\.\.\.\nprompt>")
        assert terminal.is_restored


@pytest.mark.integration
@pytest.mark.parametrize("line", ["{} -plain", "{} </dev/null", "{} | cat", "{} &", "TERM=dumb {}"])
def test_demo_falls_back_to_plain_output(home: Path, line: str) -> None:
    with start(home, *SHELL) as terminal:
        press(terminal, f"{line.format(shlex.join(SINGLE))}\n", "Ctrl-C to stop")
        assert raftsim("cluster", "node", "kill", "n1").returncode == 0
        terminal.wait_for("n1  DOWN      killed by SIGKILL")
        assert terminal.is_restored
    wait_until(lambda: not list((home / "clusters").iterdir()))


@pytest.mark.integration
def test_no_color_and_no_unicode(home: Path) -> None:
    with start(home, *SINGLE, NO_COLOR="1", LC_ALL="C") as terminal:
        terminal.wait_for(r"n1 +\* leader")
        press(terminal, "w", r"\+ ok  Wrote(.*\n)+ k:kill")
        assert terminal.output.isascii()
        assert not re.search(rb"\x1b\[[\d;]*m", terminal.output)


@pytest.mark.products
@needs_curl
@pytest.mark.skipif(shutil.which("etcd") is None, reason="etcd isn't installed")
@pytest.mark.linux
def test_dashboard_on_etcd(home: Path) -> None:
    with start(home, *DEMO, "-on=etcd", columns=120, rows=40) as terminal:
        terminal.wait_for(r"Healthy.*\n.* etcd \d")
        press(terminal, "w", "✓ ok  Wrote")
        assert "revision" in paste(shown_command(terminal))
        killed = press(terminal, "k", r"✓ ok  Killed (n\d)")[1]
        terminal.wait_for(r"Press \[d\]")
        press(terminal, "d", f"✓ ok  Removed {killed}")
        terminal.wait_for(f"{killed} .* removed")
        wait_until(lambda: re.search(f"{killed} .* removed", raftsim("cluster", "status").stdout))
        terminal.type("q")
        assert_stopped_cleanly(terminal, home)
