"""Reads the options of `raftsim run` and rejects invalid combinations."""

import re
import shlex
from collections.abc import Mapping
from math import inf
from typing import Any, Final

import click

from raftsim.cli.arguments.machine_arguments import check_machine
from raftsim.cli.arguments.scenario_arguments import check_mutant, duration_option
from raftsim.scenario.language.durations import ELECTION_TIMEOUTS
from raftsim.scenario.run_options import RunOptions, override_flags

MAX_SPEED: Final = 1000.0
_CONFLICTS: Final = (  # (option, conflicting option, error message)
    ("mutant", "live", "-mutant can't be used with -live: bugs can only be injected in virtual time"),
    ("tier", "live", "-tier can't be used with -live: it selects what to simulate in virtual time"),
    ("trace", "live", "-trace can't be used with -live: a complete trace can only be recorded in virtual time"),
    ("speed", "live", "-speed can't be used with -live: live servers always run in real time"),
    ("trace", "many", "-trace can only record one scenario at a time"),
    ("logs", "many", "-logs can only record one scenario at a time"),
    ("trace", "until", "-trace can't be used with -until: a trace must cover the whole run"),
    ("as_json", "watch", "-json can't be used with -watch"),
    ("as_json", "speed", "-json can't be used with -speed"),
)


def run_options(flags: Mapping[str, Any], *, many: bool) -> RunOptions:
    """Validate the options in `flags` and return them as RunOptions, or fail with a usage error."""
    fail = click.get_current_context().fail
    check_mutant(flags["mutant"])
    check_machine(flags["machine"])
    present = {name for name, value in {**flags, "many": many}.items() if value not in (None, False, "", ())}
    for option, conflicting, message in _CONFLICTS:
        if {option, conflicting} <= present:
            fail(message)
    if flags["on"] and not flags["live"]:
        fail("-on requires -live: only raftsim's own servers can run in virtual time")
    if flags["slack"] is not None and not flags["live"]:
        fail("-slack requires -live: a slow machine doesn't affect virtual time")
    until_s, until_timeouts = _time_limits(flags["until"])
    return RunOptions(
        seed=flags["seed"],
        live=flags["live"],
        slack=flags["slack"] or 1.0,
        until_s=until_s,
        until_timeouts=until_timeouts,
        mutant=flags["mutant"],
        trace=flags["trace"],
        report=flags["report"],
        digested=flags["as_json"],
        flags=_replay_flags(flags),
    )


def _time_limits(until: str | None) -> tuple[float, float]:
    """Return the limits that -until sets in seconds and in election timeouts. At most one of them is finite."""
    if until is None:
        return inf, inf
    if match := ELECTION_TIMEOUTS.fullmatch(until):
        if not float(match[1]):
            click.get_current_context().fail(f"-until: must be greater than 0s, got {until}")
        return inf, float(match[1])
    return duration_option("until", until), inf


def _replay_flags(flags: Mapping[str, Any]) -> str:
    """Return the options that a replay command must repeat, each with a leading space."""
    arguments = []
    if flags["live"]:
        arguments.append("-live")
    if flags["on"]:
        arguments.append(f"-on={shlex.quote(flags['on'])}")
    if flags["tier"]:
        arguments.append(f"-tier={flags['tier']}")
    if flags["mutant"]:
        arguments.append(f"-mutant={flags['mutant']}")
    if flags["until"]:
        arguments.append(f"-until={flags['until']}")
    return "".join(f" {flag}" for flag in arguments) + override_flags(flags["machine"], flags["set"])


def parse_speed(flags: Mapping[str, Any]) -> float:
    """Return the value of -speed in virtual seconds per real second, or inf if there's no limit."""
    text = flags["speed"]
    if text is None:
        return 1.0 if flags["watch"] and not flags["live"] else inf
    match = re.fullmatch(r"(\d{1,4}(?:\.\d{1,4})?)x?", text)
    speed = float(match[1]) if match else 0.0
    if not 0 < speed <= MAX_SPEED:
        click.get_current_context().fail(
            f"-speed: expected a speed such as 1x or 0.5x, up to {MAX_SPEED:g}x, got {text!r}"
        )
    return speed
