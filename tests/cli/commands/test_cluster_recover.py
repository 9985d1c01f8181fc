"""The output and the confirmation of `raftsim cluster recover`. tests/local_cluster/ covers its decisions."""

import shlex
import signal

import pytest

from tests import forked
from tests.agent.processes import raftsim, run_to_exit, running
from tests.cli.commands.test_cluster import error_of, nodes, ok
from tests.cli.pseudo_terminal import PseudoTerminal
from tests.local_cluster import conftest
from tests.polling import wait_until

pytestmark = pytest.mark.live
home = conftest.home


def variable(verb, *args):
    return raftsim("var", verb, f"-address={ok('env').strip().partition('=')[2]}", *args)


def lose_quorum():
    assert variable("put", "app", "user=alice").returncode == 0
    ok("node", "wipe", "n1")


def assert_recovered():
    wait_until(lambda: [node["membership"] for node in nodes()] == ["voter", "voter"])
    assert variable("get", "-item=user", "app").stdout == "alice"


@pytest.fixture
def outage():
    ok("start", "-nodes=2", "-http-port=0", "-rpc-port=0", "-raft-protocol=3")
    lose_quorum()


@pytest.mark.usefixtures("outage")
def test_forced_recovery_needs_a_yes(home):
    assert "raftsim cluster recover -yes" in error_of("recover")
    for answer, code in (("\n", 1), ("y\n", 0)):
        assert not list(home.rglob("before-recovery-*"))
        with PseudoTerminal([*forked.command(), "cluster", "recover"]) as terminal:
            terminal.wait_for("Recover from n2?")
            assert b"may lose acknowledged writes" in terminal.output
            terminal.type(answer)
            assert terminal.wait() == code
    assert_recovered()


@pytest.mark.integration
@pytest.mark.usefixtures("outage")
def test_dry_run_changes_nothing_and_prints_commands_that_work(home):
    def files():
        return {path: path.read_bytes() for path in home.rglob("*") if path.is_file()}

    ok("stop")
    before = files()
    commands = [line.strip() for line in ok("recover", "-dry-run").splitlines() if line.startswith("      ")]
    assert files() == before
    program = f'raftsim() {{ {shlex.join(forked.command())} "$@"; }}'
    result = run_to_exit(["sh", "-ec", "\n".join([program, *commands])])
    assert result.returncode == 0, result.stderr
    assert_recovered()


@pytest.mark.integration
@pytest.mark.usefixtures("outage")
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_recovery_continues_after_a_signal(number):
    with running("cluster", "recover", "-yes", real=True) as recovery:
        recovery.wait_for("applies the file")
        recovery.end(number)
    ok("recover", "-yes")
    assert_recovered()


@pytest.mark.integration
def test_recovery_of_the_demo():
    with running("demo", "-nodes=2", "-http-port=0", "-rpc-port=0") as demo:
        demo.wait_for("Press Ctrl-C")
        lose_quorum()
        assert "Backup of n2" in ok("recover", "-yes")
        assert_recovered()
        assert demo.end(signal.SIGINT) == 0
