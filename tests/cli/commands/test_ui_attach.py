"""`raftsim ui -attach` shows a cluster that it doesn't own, in a real pseudo-terminal or as plain lines."""

import re
import signal
import socket
from pathlib import Path
from urllib.request import urlopen

import pytest

from tests.agent.processes import raftsim, running
from tests.cli.attaching import ATTACH, assert_has_its_data, cluster, servers, started
from tests.cli.dashboard.test_app import click, press
from tests.cli.pseudo_terminal import PseudoTerminal
from tests.cli.terminal import COMMAND
from tests.local_cluster import conftest
from tests.polling import wait_until

pytestmark = pytest.mark.live
home = conftest.home  # every test gets its own state directory


def attach(home: Path) -> PseudoTerminal:
    return PseudoTerminal((*COMMAND, *ATTACH), RAFTSIM_HOME=str(home), columns=120, rows=40)


def assert_exits(terminal: PseudoTerminal, message: str) -> None:
    assert terminal.wait() == 0
    assert terminal.is_restored
    assert message in terminal.transcript
    assert "Traceback" not in terminal.transcript


def status_page() -> str:
    with urlopen(f"http://{servers()['n1']['http_address']}/ui/") as response:
        return response.read().decode()


@pytest.mark.integration
def test_two_dashboards_break_and_repair_a_secured_cluster(home: Path) -> None:
    with started("-tls", "-acl"), attach(home) as first, attach(home) as second:
        for terminal in (first, second):
            terminal.wait_for(r"cluster kept +Healthy(.*\n).*TLS, ACLs")
            assert "STARTED" not in terminal.text, "the servers started before the dashboard did"
        old = press(first, "i", r"✓ ok  Isolated (n\d)")[1]
        others = sorted({"n1", "n2", "n3"} - {old})
        for terminal in (first, second):
            terminal.wait_for(
                rf"Degraded: leader ({'|'.join(others)}), 2/3 servers reachable(.*\n)+.*● {old} is isolated"
            )
        cluster("node kill", old)
        second.wait_for(rf"● {old} is down(.*\n)+.*Press \[h\] to heal the links")
        press(second, "d", f"✓ ok  Removed {old}")
        first.wait_for(f"{old} +REMOVED")
        click(first, {"link": {"from": others[0], "to": others[1], "delay": "1ms"}})
        second.wait_for("delay 1ms")
        first.type("q")
        assert_exits(first, "Detached from cluster kept (2/3 servers running)")
        assert "raftsim cluster heal -all" in first.transcript

        press(second, "r", f"Restart(ed)? {old}")
        second.type("q")  # The server may still be starting.
        assert_exits(second, "Detached from cluster kept (3/3 servers running)")
        assert servers()[old]["membership"] == "removed"
        assert_has_its_data("n1", "n2", "n3")


@pytest.mark.integration
def test_dashboard_follows_a_cluster_that_grows_stops_and_is_destroyed(home: Path) -> None:
    with started("-nodes=1"), attach(home) as terminal:
        terminal.wait_for("Healthy")
        click(terminal, {"put": 1})
        cluster("node add")
        terminal.wait_for("n2 .* not a peer")
        click(terminal, {"pause": "n2"})
        terminal.wait_for("n2 +PAUSED")
        cluster("stop")
        terminal.wait_for(r"Stopped: no server is running(.*\n)+.*Press \[r\] to start the cluster")
        press(terminal, "r", r"✓ ok  Started n1 *$")  # n2 never joined
        terminal.wait_for("Healthy")
        cluster("node remove", "n2")
        cluster("node add", "-voter")
        terminal.wait_for(r"Healthy.* 2/2 servers")
        click(terminal, {"put": 1})
        cluster("destroy")
        assert_exits(terminal, "Cluster kept was destroyed")
        assert not list((home / "clusters").iterdir())


@pytest.mark.integration
def test_dashboard_attaches_to_a_demo(home: Path) -> None:
    with running("demo", "-nodes=1", "-http-port=0", "-rpc-port=0", real=True) as demo:
        demo.wait_for("Ctrl-C to stop")
        with PseudoTerminal((*COMMAND, "ui", "-attach"), RAFTSIM_HOME=str(home)) as terminal:
            terminal.wait_for("Healthy")
            press(terminal, "k", "✓ ok  Killed n1")
            press(terminal, "r", "✓ ok  Restarted n1")
            demo.wait_for("n1  RESTARTED")
            assert demo.end(signal.SIGINT) == 0
            assert_exits(terminal, "was destroyed")


@pytest.mark.integration
def test_status_page_links_to_a_web_ui_that_is_still_attached() -> None:
    with started("-nodes=1"):
        assert "raftsim ui -attach -name=kept" in status_page()
        # Under nohup, the command would inherit an ignored SIGHUP.
        with running(*ATTACH, "-plain", preexec_fn=lambda: signal.signal(signal.SIGHUP, signal.SIG_DFL)) as first:
            url = re.search(r"http://[^#]+", first.wait_for("Web UI"))[0]
            with running(*ATTACH, real=True) as second:
                second.wait_for("Ctrl-C to detach")
                assert url not in status_page()
                assert second.end(signal.SIGTERM) == 0
            wait_until(lambda: f'href="{url}"' in status_page())
            assert first.end(signal.SIGHUP) == 0
        assert 'href=""' in status_page()
        with socket.create_server(("127.0.0.1", 0)) as taken:
            result = raftsim(*ATTACH, f"-port={taken.getsockname()[1]}")
        assert (result.returncode, "can't listen on 127.0.0.1" in result.stderr.lower()) == (1, True)
        assert_has_its_data("n1")


@pytest.mark.parametrize(
    ("arguments", "expected"),
    [(("-attach",), "raftsim cluster start"), (("-attach", "kept"), "use -name"), (("-plain",), "requires -attach")],
)
def test_mistakes_are_explained(arguments: tuple[str, ...], expected: str) -> None:
    result = raftsim("ui", *arguments)
    assert result.returncode
    assert expected in result.stderr
