"""Tests for the agent's log: line format, levels, followers, bounded buffers, and threads."""

import io
import json
import logging
import re
import threading
from collections.abc import Iterator
from contextlib import closing
from dataclasses import replace
from unittest.mock import Mock

import pytest

from raftsim.agent.log_followers import MAX_WAITING_BYTES, LogFollower
from raftsim.agent.logs import Logs
from raftsim.agent.observers import combined
from raftsim.agent.raft_event_log import EventLog
from raftsim.raft.config import Config, Server
from raftsim.raft.output import ConfigChanged, DiskLost, RoleChanged, RolledBack
from raftsim.raft.roles import REMOVE, VOTER
from raftsim.server.membership_planner import PlannedChange
from raftsim.trace import events

LOGGER = logging.getLogger("raftsim.x")


@pytest.fixture(autouse=True)
def own_logger() -> Iterator[None]:
    logger = logging.getLogger("raftsim")
    before = (logger.handlers, logger.level, logger.propagate)
    yield
    logger.handlers, level, logger.propagate = before
    logger.setLevel(level)


@pytest.fixture
def written() -> io.StringIO:
    return io.StringIO()


@pytest.fixture
def logs(written: io.StringIO) -> Logs:
    logs = Logs("INFO", as_json=False, stream=written)
    logs.release()
    return logs


def follow(logs: Logs, level: str, *, as_json: bool = False, location: bool = False) -> LogFollower:
    return logs.follow(level, as_json=as_json, location=location)


def ends(text: str) -> list[str]:
    """Return each line without its timestamp."""
    return [line.partition(" ")[2] for line in text.splitlines()]


def test_each_follower_has_its_own_level(logs: Logs, written: io.StringIO) -> None:
    low, high = follow(logs, "DEBUG"), follow(logs, "ERROR")
    LOGGER.debug("one")
    LOGGER.error("two")
    assert ends(low.take().decode()) == ["[DEBUG] raftsim.x: one", "[ERROR] raftsim.x: two"]
    assert ends(high.take().decode()) == ["[ERROR] raftsim.x: two"]
    assert ends(written.getvalue()) == ["[ERROR] raftsim.x: two"]
    assert low.take() == b""


def test_records_below_every_level_are_not_created(logs: Logs) -> None:
    first, second = follow(logs, "DEBUG"), follow(logs, "TRACE")
    assert LOGGER.isEnabledFor(5)
    second.close()
    assert not LOGGER.isEnabledFor(5)
    assert LOGGER.isEnabledFor(logging.DEBUG)
    first.close()
    assert not LOGGER.isEnabledFor(logging.DEBUG)
    LOGGER.error("after the end")
    assert first.take() == b""


def test_changing_the_agent_level_does_not_affect_followers(logs: Logs, written: io.StringIO) -> None:
    tap = follow(logs, "DEBUG")
    logs.set_level("ERROR")
    LOGGER.info("one")
    assert ends(tap.take().decode()) == ["[INFO]  raftsim.x: one"]
    assert not written.getvalue()
    tap.close()
    assert not LOGGER.isEnabledFor(logging.INFO)


def test_source_location_and_json(logs: Logs) -> None:
    plain, as_json = follow(logs, "INFO", location=True), follow(logs, "INFO", as_json=True, location=True)
    without = follow(logs, "INFO", as_json=True)
    LOGGER.info('a "quote"')
    assert re.fullmatch(r'\[INFO\]  agent/test_logs\.py:\d+: raftsim\.x: a "quote"', ends(plain.take().decode())[0])
    line = json.loads(as_json.take())
    assert line.pop("@caller").startswith("agent/test_logs.py:")
    assert line == json.loads(without.take())
    assert (line["@level"], line["@module"], line["@message"]) == ("info", "raftsim.x", 'a "quote"')


def test_unread_lines_are_counted_and_dropped(logs: Logs) -> None:
    tap = follow(logs, "INFO")
    LOGGER.info("x" * (MAX_WAITING_BYTES - 100))
    for _ in range(3):
        LOGGER.info("y" * 100)
    LOGGER.info("this fits, but dropped lines must be contiguous")
    *lines, last = tap.take().decode().splitlines()
    assert len(lines) == 1
    assert last == "[WARN] Monitor dropped 4 logs during monitor request"
    LOGGER.info("again")
    assert ends(tap.take().decode()) == ["[INFO]  raftsim.x: again"]


def test_lines_from_other_threads_arrive_intact(logs: Logs, written: io.StringIO) -> None:
    def write() -> None:
        for _ in range(300):
            LOGGER.info("line")

    tap, taken = follow(logs, "INFO"), b""
    threads = [threading.Thread(target=write) for _ in range(4)]
    for thread in threads:
        thread.start()
    while any(thread.is_alive() for thread in threads):
        taken += tap.take()
    taken += tap.take()
    assert ends(taken.decode()) == ["[INFO]  raftsim.x: line"] * 1200
    assert len(written.getvalue().splitlines()) == 1200


def test_formatting_error_does_not_raise(
    logs: Logs, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(logging, "raiseExceptions", False)
    tap = follow(logs, "INFO")
    LOGGER.info("%d", "no number")
    LOGGER.info("two")
    assert ends(tap.take().decode()) == ["[INFO]  raftsim.x: two"]
    assert capsys.readouterr().err == ""


def test_lines_are_held_until_the_banner_and_use_nomad_format() -> None:
    stream = io.StringIO()
    logs = Logs("INFO", as_json=False, stream=stream)
    logging.getLogger("raftsim.x").info("one %d", 1)
    logging.getLogger("raftsim.x").debug("not this")
    assert not stream.getvalue()
    logs.release()
    logging.getLogger("raftsim.y").warning("two")
    logs.set_level("ERROR")
    logging.getLogger("raftsim.y").warning("not this")
    logging.getLogger("raftsim.y").error("three")
    lines = stream.getvalue().splitlines()
    time = r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z"
    expected = ["[INFO]  raftsim.x: one 1", "[WARN]  raftsim.y: two", "[ERROR] raftsim.y: three"]
    assert len(lines) == 3
    for line, end in zip(lines, expected, strict=True):
        assert re.fullmatch(f"{time} {re.escape(end)}", line)


def test_role_leader_and_configuration_changes_are_logged() -> None:
    stream = io.StringIO()
    Logs("INFO", as_json=False, stream=stream).release()
    observe = combined(EventLog().acts)
    observe(events.ROLE, RoleChanged("follower", 1, None))
    observe(events.ROLE, RoleChanged("follower", 1, "b"))
    observe(events.ROLE, RoleChanged("leader", 2, "a"))
    config = Config(voters=("a",), learners=("b",), servers=(Server("a", "a"), Server("b", "b")))
    observe(events.CONFIG, ConfigChanged(7, config))
    observe(events.SYNCED, 3)
    observe(events.MEMORY, DiskLost("c"))
    observe(events.CONFIG, ConfigChanged(8, replace(config, returning=("b",))))
    observe(events.AUTOPILOT_CHANGE, PlannedChange("b", VOTER, "it has been healthy for 10.0 s", ""))
    observe(events.AUTOPILOT_CHANGE, PlannedChange("c", REMOVE, "it was last heard 60.0 s ago", ""))
    observe(events.ROLLBACK, RolledBack(9, 10, ("b", "c")))
    assert [line.partition(": ")[2] for line in stream.getvalue().splitlines()] == [
        "entering follower state: term=1 leader=none",
        "term or leader changed: term=1 leader=b",
        "entering leader state: term=2 leader=a",
        "configuration in force: index=7 voters=a non-voters=b",
        (
            "this server has lost its data: c reports that the cluster predates its disk. It can't vote until it "
            "catches up"
        ),
        "configuration in force: index=8 voters=a non-voters=b",
        "b rejoined without its data and can't vote until it catches up",
        "autopilot promoted b: it has been healthy for 10.0 s",
        "autopilot removed c: it was last heard 60.0 s ago",
        "rolling back a membership change that has no quorum: change-index=9 rollback-index=10 missing-voters=b,c",
    ]


def test_joint_configuration_lists_outgoing_voters(logs: Logs) -> None:
    tap = follow(logs, "INFO")
    EventLog().acts[events.CONFIG](ConfigChanged(7, Config(voters=("a",), outgoing=("a", "b"))))
    assert tap.take().endswith(b"voters=a outgoing=a,b\n")


def test_return_to_an_earlier_role_is_logged(logs: Logs) -> None:
    tap, log = follow(logs, "INFO"), EventLog(LOGGER)
    for role in ("leader", "follower"):
        log.acts[events.ROLE](RoleChanged(role, 1, None))
    assert b"raftsim.x: entering follower state" in tap.take()


def test_follower_buffer_holds_exactly_its_limit(logs: Logs) -> None:
    tap = follow(logs, "INFO")
    for _ in range(2):
        for line in (b"x" * (MAX_WAITING_BYTES - 2), b"y", b"z", b"!"):
            tap.put(line)
        assert tap.take().lstrip(b"x") == b"yz[WARN] Monitor dropped 1 logs during monitor request\n"


def test_exceptions_are_included_in_both_formats(logs: Logs) -> None:
    plain, as_json = follow(logs, "INFO"), follow(logs, "INFO", as_json=True)
    LOGGER.critical("failed", exc_info=ValueError("cause"))
    assert plain.take().endswith(b"[ERROR] raftsim.x: failed\nValueError: cause\n")
    assert json.loads(as_json.take())["error"] == "ValueError: cause"


def test_trace_includes_everything_and_off_nothing(logs: Logs) -> None:
    trace, off = follow(logs, "TRACE"), follow(logs, "OFF")
    LOGGER.log(5, "one")
    LOGGER.critical("two")
    assert ends(trace.take().decode()) == ["[TRACE] raftsim.x: one", "[ERROR] raftsim.x: two"]
    assert off.take() == b""


def test_close_flushes_held_lines_and_stops_logging(written: io.StringIO, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(logging.getLogger(), "handlers", [logging.StreamHandler(written)])
    logs = Logs("INFO", as_json=False, stream=written)
    LOGGER.critical("held")
    assert not written.getvalue()
    logs.close()
    LOGGER.info("too late")
    assert ends(written.getvalue()) == ["[ERROR] raftsim.x: held"]


@pytest.mark.parametrize(("error", "reported"), [(BrokenPipeError, False), (TypeError, True)])
def test_only_write_errors_are_silent(capsys: pytest.CaptureFixture[str], error, reported) -> None:
    with closing(Logs("INFO", as_json=False, stream=Mock(write=Mock(side_effect=error)))):
        LOGGER.info("line")
    assert bool(capsys.readouterr().err) == reported
