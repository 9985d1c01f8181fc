"""Reads the options of `raftsim run` and rejects invalid combinations."""

from __future__ import annotations

import re
import shlex
from collections.abc import Mapping
from math import inf
from typing import Any, Final

import click

from raftsim.cli.arguments.file_arguments import check_report_file, check_writable
from raftsim.cli.arguments.scenario_arguments import check_machine, check_mutant, seconds_of
from raftsim.scenario.run_options import RunOptions

MAX_SPEED: Final = 1000.0
_CLASHES: Final = (  # (option, conflicting option, error message)
    ("mutant", "live", "-mutant can't be used with -live: bugs can only be injected in virtual time"),
    ("trace", "live", "-trace can't be used with -live: a complete trace can only be recorded in virtual time"),
    ("speed", "live", "-speed can't be used with -live: live servers always run in real time"),
    ("trace", "many", "-trace can only record one scenario at a time"),
    ("trace", "until", "-trace can't be used with -until: a trace must cover the whole run"),
    ("as_json", "watch", "-json can't be used with -watch"),
    ("as_json", "speed", "-json can't be used with -speed"),
)


def run_options(given: Mapping[str, Any], *, many: bool) -> RunOptions:
    """Validate the options in `flags` and return them as RunOptions, or fail with a usage error."""
    fail = click.get_current_context().fail
    check_mutant(given["mutant"])
    check_machine(given["machine"])
    present = {name for name, value in {**given, "many": many}.items() if value not in (None, False, "", ())}
    for option, excluded, why in _CLASHES:
        if {option, excluded} <= present:
            fail(why)
    if given["report"] is not None:
        check_report_file(given["report"])
    if given["junit"]:
        check_writable("junit", given["junit"])
    if given["on"] and not given["live"]:
        fail("-on requires -live: only raftsim's own servers can run in virtual time")
    if given["slack"] is not None and not given["live"]:
        fail("-slack requires -live: a slow machine doesn't affect virtual time")
    return RunOptions(
        seed=given["seed"],
        live=given["live"],
        slack=given["slack"] or 1.0,
        until_s=inf if given["until"] is None else seconds_of("until", given["until"]),
        mutant=given["mutant"],
        trace=given["trace"],
        report=given["report"],
        digested=given["as_json"],
        flags=_replay_flags(given),
    )


def _replay_flags(given: Mapping[str, Any]) -> str:
    """Return the options that a replay command must repeat, each with a leading space."""
    flags = []
    if given["live"]:
        flags.append("-live")
    if given["on"]:
        flags.append(f"-on={shlex.quote(given['on'])}")
    if given["mutant"]:
        flags.append(f"-mutant={given['mutant']}")
    if given["until"]:
        flags.append(f"-until={given['until']}")
    if given["machine"]:
        flags.append(f"-machine={shlex.quote(given['machine'])}")
    flags += [f"-set={shlex.quote(setting)}" for setting in given["set"]]
    return "".join(f" {flag}" for flag in flags)


def speed_of(given: Mapping[str, Any]) -> float:
    """Return the value of -speed in virtual seconds per real second, or inf if there's no limit."""
    text = given["speed"]
    if text is None:
        return 1.0 if given["watch"] and not given["live"] else inf
    match = re.fullmatch(r"(\d{1,4}(?:\.\d{1,4})?)x?", text)
    speed = float(match[1]) if match else 0.0
    if not 0 < speed <= MAX_SPEED:
        click.get_current_context().fail(
            f"-speed: expected a speed such as 1x or 0.5x, up to {MAX_SPEED:g}x, got {text!r}"
        )
    return speed
