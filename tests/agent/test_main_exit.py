"""Exit codes and reload errors of the agent process, with a mock agent and simulated signals."""

import asyncio
import signal
from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from raftsim.agent import ConfigError, main
from raftsim.agent.agent import Agent
from raftsim.agent.config import load
from raftsim.base import system
from raftsim.network.tls import TlsError
from raftsim.server.storage.errors import StorageError


class ForcedExit(SystemExit):
    """Stands in for `os._exit`, so it must also end the event loop from a callback."""


def force_exit(code):
    raise ForcedExit(code)


async def hang(*_):
    await asyncio.Future()


class Process:
    def __init__(self, directory):
        self.config = load([], {"data_dir": str(directory)}, dev=True)
        self.agent = Mock(Agent, id="n1", must_find_cluster=False)
        self.create_agent = Mock(return_value=self.agent)
        self.logs = Mock()
        self.handlers = {}

    def add_signal_handler(self, number, handler, *args):
        self.handlers[number] = lambda: handler(*args)

    def deliver(self, *events):
        """Deliver signals, and server failures given as strings."""
        _, _, fail = self.create_agent.call_args.args
        for event in events:
            if isinstance(event, str):
                fail(event)
            else:
                self.handlers[event]()

    def run(self, *events, **settings):
        """Deliver the events once the agent has started, and return the exit code."""
        self.logs.release.side_effect = lambda: self.deliver(*events)
        return main.run(lambda: replace(self.config, **settings))


@pytest.fixture
def process(tmp_path, monkeypatch):
    process = Process(tmp_path)
    monkeypatch.setattr(asyncio.SelectorEventLoop, "add_signal_handler", process.add_signal_handler)
    monkeypatch.setattr(system, "raise_open_file_limit", lambda _: 64)
    monkeypatch.setattr(system, "die_with_parent", lambda: False)
    monkeypatch.setattr(main, "run_loop", asyncio.run)
    monkeypatch.setattr(main, "Agent", process.create_agent)
    monkeypatch.setattr(main, "Logs", Mock(return_value=process.logs))
    monkeypatch.setattr(main, "gc", Mock())
    monkeypatch.setattr(main, "os", SimpleNamespace(_exit=force_exit))
    monkeypatch.setattr(main, "STOP_TIMEOUT_S", 0)
    return process


@pytest.mark.parametrize(
    ("number", "key", "code"),
    [
        (signal.SIGINT, "leave_on_interrupt", 0),
        (signal.SIGINT, "leave_on_terminate", 1),
        (signal.SIGTERM, "leave_on_interrupt", 1),
        (signal.SIGTERM, "leave_on_terminate", 0),
    ],
)
def test_agent_leaves_only_on_the_configured_signal(process, number, key, code):
    assert process.run(number, **{key: True}) == code
    assert process.agent.leave.called == (code == 0)
    process.agent.stop.assert_awaited_once()


def test_leave_timeout_still_exits_with_0(process, caplog):
    process.agent.leave.side_effect = hang
    assert process.run(signal.SIGINT, leave_on_interrupt=True) == 0
    assert "timed out" in caplog.text


def test_second_signal_forces_exit_with_1(process):
    with pytest.raises(ForcedExit, match=r"^1$"):
        process.run(signal.SIGINT, signal.SIGTERM)


def test_shutdown_timeout_forces_exit_with_1(process):
    process.agent.stop.side_effect = hang
    with pytest.raises(ForcedExit, match=r"^1$"):
        process.run(signal.SIGINT)


def test_only_the_first_failure_is_reported(process, caplog):
    assert process.run("disk full", "port closed") == 1
    assert caplog.messages == ["stopping the server: disk full"]


def test_signal_during_discovery_exits_with_1_without_leaving(process):
    process.agent.must_find_cluster = True
    process.agent.find_cluster.side_effect = hang
    process.agent.start.side_effect = lambda: process.deliver(signal.SIGINT)
    assert process.run(leave_on_interrupt=True) == 1
    process.agent.leave.assert_not_called()


@pytest.mark.parametrize(
    ("error", "message"),
    [
        (ConfigError("gave up"), "gave up"),
        (StorageError("corrupt"), "corrupt"),
        (OSError("can't listen"), "can't listen"),
        (OSError(13, "denied", "/data"), "/data: denied"),
    ],
)
def test_discovery_error_is_a_startup_error(process, capsys, error, message):
    process.agent.must_find_cluster = True
    process.agent.find_cluster.side_effect = error
    assert process.run() == 1
    assert capsys.readouterr().err == f"==> Error starting agent: {message}\n"


def test_unsupported_die_with_parent_is_a_startup_error(process, capsys):
    assert main.run(lambda: process.config, die_with_parent=True) == 1
    assert "-die-with-parent" in capsys.readouterr().err


@pytest.mark.parametrize("error", [ConfigError("bad key"), TlsError("bad key")])
def test_failed_reload_changes_nothing(process, capsys, error):
    process.agent.reload.side_effect = error
    assert process.run(signal.SIGHUP, signal.SIGINT, leave_on_interrupt=True) == 0
    assert "bad key" in capsys.readouterr().out
    process.logs.set_level.assert_not_called()


def test_reload_keeps_the_open_file_limit(process):
    process.run(signal.SIGHUP, signal.SIGINT)
    [config] = process.agent.reload.call_args.args
    assert config.http_limits.max_conns == 32
