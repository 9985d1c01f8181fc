"""Runs a test in virtual time once for each seed, and explains its failures."""

import os
import shlex
from collections.abc import Callable, Sequence
from contextlib import AsyncExitStack, redirect_stderr, redirect_stdout
from copy import deepcopy
from functools import partial, wraps
from io import StringIO
from tempfile import TemporaryDirectory
from time import monotonic
from traceback import walk_tb
from typing import Any, Final

import pytest

from raftsim.agent.import_state_machine import resolve_from
from raftsim.base.input_files import is_input
from raftsim.base.signatures import signature_of
from raftsim.local_cluster.errors import ClusterError
from raftsim.pytest_plugin.virtual_state import (
    CLUSTER,
    EVENTS,
    IN_REAL_TIME,
    PATCHES,
    WAS_DEBUGGED,
    resolve,
)
from raftsim.scenario.cluster_options import OPTIONS
from raftsim.testing.failure_report import last_events
from raftsim.testing.fixture_cluster import warn_about_faults
from raftsim.testing.virtual.program_run import LIMIT_S
from raftsim.testing.virtual.request_search import RequestSearch
from raftsim.testing.virtual.search_run import Plan, SearchRun, format_plan
from raftsim.testing.virtual.simulate import Attempt
from raftsim.testing.virtual.virtual_cluster import VirtualCluster
from raftsim.virtual.actions import ActionRecord, ineffective_actions
from raftsim.virtual.failure import SimulationStalled
from raftsim.virtual.isolation import warn
from raftsim.virtual.process_patches import patched

_SEARCH_OPTIONS: Final = ("faults", "max_runs", "every_request")
_OPTIONS: Final = {"seeds", "limit_s", *_SEARCH_OPTIONS, *OPTIONS}
# `pytest.fail` doesn't raise an Exception, and neither does a task group that contains such a failure, or `sys.exit`.
_FAILURES: Final = (Exception, pytest.fail.Exception, BaseExceptionGroup, SystemExit)
# Recording a trace slows a run down, so a replay gets this multiple of the first run's real time, plus the margin.
_REPLAY_FACTOR: Final = 5
_REPLAY_MARGIN_S: Final = 5.0


def warn_about_unused_decorators(wrapper: Any, test: Callable[..., Any]) -> None:
    """Warn about the regular functions that wrap `test`. They may start a real event loop, so they aren't called."""
    while wrapper is not test:
        package = getattr(wrapper, "__globals__", {}).get("__package__")
        if package != "pytest_asyncio":
            name = wrapper.__code__.co_qualname if hasattr(wrapper, "__code__") else type(wrapper).__name__
            warn(f"the test ran without its decorator {name}, which isn't `async def`. Apply it inside the test.")
        wrapper = wrapper.__wrapped__


def run_seeds(item: pytest.Function, test: Callable[..., Any]) -> None:
    seeds, options = _options(list(item.iter_markers("virtual")))
    if isinstance(options.get("machine"), str):
        options["machine"] = resolve_from(item.path.parent, options["machine"])
    limit_s = options.pop("limit_s", LIMIT_S)
    search = _search(item.config, {name: options.pop(name) for name in _SEARCH_OPTIONS if name in options})
    if (only_seed := item.config.getoption("--virtual-seed")) is not None:
        seeds = [only_seed]
    trace = item.config.getoption("--virtual-trace")
    if trace and is_input(trace):
        pytest.exit(
            f"--virtual-trace: can't overwrite {trace} because the tests import it", pytest.ExitCode.USAGE_ERROR
        )
    item.config.stash[WAS_DEBUGGED] = False
    action_records: list[ActionRecord] = []
    ineffective_faults: list[list[str]] = []
    skips = []
    attempt: Attempt | None = None
    start_s = 0.0

    def run_once(seed: int, search_run: SearchRun | None) -> list[str]:
        nonlocal attempt, start_s
        if attempt is not None:
            _clear_captured_output(item.funcargs)
        attempt, start_s = Attempt(seed, options, limit_s, trace, search_run=search_run), monotonic()
        action_records.append(_run_once(item, test, attempt))
        search.coverage.safeguard_refusals.add(attempt.safeguard_refusals, search.plan)
        return attempt.ineffective_faults

    with patched():
        for index, seed in enumerate(seeds):
            try:
                ineffective_faults.append(search.run(partial(run_once, seed), (pytest.skip.Exception,)))
            except pytest.skip.Exception as skip:
                skips.append(skip)
            except _FAILURES as error:
                assert attempt is not None
                _explain(error, item, seed, search.plan, is_first_seed=index == 0)
                # A replay would hang or stop at the breakpoint again, this time without a timeout or a prompt.
                can_replay = not attempt.failure.is_interrupted and not item.config.stash[WAS_DEBUGGED]
                if can_replay and _passes_through(str(item.path), error):
                    real_limit_s = (monotonic() - start_s) * _REPLAY_FACTOR + _REPLAY_MARGIN_S
                    same_faults = SearchRun(search.plan) if search.plan else None
                    replay = Attempt(seed, options, limit_s, real_limit_s=real_limit_s, search_run=same_faults)
                    item.stash[EVENTS] = partial(_last_events, item, test, replay, type(error))
                raise
    if len(skips) == len(seeds):
        raise skips[0]
    if skips:
        warn(f"the test passed, but it skipped {len(skips)} of its {len(seeds)} seeds: {skips[0].msg}")
    location = str(item.path), (item.location[1] or 0) + 1
    search.coverage.report(location)
    if all(ineffective_faults):  # A fault at a random time is bound to miss with some seeds.
        warn_about_faults(ineffective_faults[0], location)
    for label in ineffective_actions(action_records):
        warn(
            f"the test passed, but it always returned before the action {label} finished or injected a fault. "
            "If the test needs that action, pass a shorter delay to after()."
        )


def _search(config: pytest.Config, options: dict[str, Any]) -> RequestSearch:
    """Return the search with the marker's options. The command line can override its faults."""
    try:
        search = RequestSearch(**options)
    except ValueError as error:
        raise pytest.fail.Exception(f"the virtual marker is invalid: {error}", pytrace=False) from None
    if (faults := config.getoption("--virtual-faults")) is None:
        return search
    try:
        return RequestSearch(**{**options, "faults": int(faults) if faults.isdecimal() else faults})
    except ValueError as error:
        pytest.exit(f"--virtual-faults: {error}", pytest.ExitCode.USAGE_ERROR)


def _run_once(item: pytest.Function, test: Callable[..., Any], attempt: Attempt) -> ActionRecord:
    """Run the test with one seed, and return what its actions did before its fixtures were torn down."""
    names = signature_of(test).parameters

    @wraps(test)
    async def main(cluster: VirtualCluster) -> ActionRecord:
        async with AsyncExitStack() as teardown:
            cluster._search_run.has_begun = False  # The requests that set up a fixture aren't the program's.
            arguments = await resolve(item.funcargs, {id(CLUSTER): cluster}, teardown)
            cluster._search_run.has_begun = True
            await test(**{name: arguments[name] for name in names if name in arguments})
            action_record = deepcopy(attempt.action_record)
            await cluster._end_search_faults()
            return action_record

    with patched(), item.stash[PATCHES].run():
        return attempt.run(main)


def _clear_captured_output(fixtures: dict[str, Any]) -> None:
    """Discard the logs, warnings, and output that pytest's fixtures captured during the previous run."""
    for fixture in fixtures.values():
        if issubclass(type(fixture), pytest.LogCaptureFixture | pytest.WarningsRecorder):
            fixture.clear()
        elif issubclass(type(fixture), pytest.CaptureFixture):
            fixture.readouterr()


def _explain(error: BaseException, item: pytest.Function, seed: int, plan: Plan, *, is_first_seed: bool) -> None:
    """Add the seed and any hints to an error. Raise a shorter one if its traceback only shows simulator internals."""
    chosen = format_plan(plan) or item.config.getoption("--virtual-faults")
    faults = f" --virtual-faults={shlex.quote(chosen)}" if chosen else ""
    error.add_note(f"Failed with seed {seed}. To reproduce, run: {_command(item)} --virtual-seed={seed}{faults}")
    if plan:
        error.add_note("If that command passes, check whether an earlier run left state behind.")
    elif not is_first_seed:
        error.add_note("If that command passes, check whether an earlier seed left state behind.")
    for name, scope in item.config.stash.get(IN_REAL_TIME, {}).items():
        if name in item.fixturenames:
            error.add_note(
                f"The {name} fixture has {scope} scope, so it ran in real time. If it opens a connection or "
                "starts a task, give it function scope so that it runs in the simulation."
            )
    if isinstance(error, RuntimeError) and error.args == ("Event loop is closed",):
        error.add_note("Each run has its own event loop. Don't keep a loop or a task in a global between runs.")
    if isinstance(error, SimulationStalled | ClusterError) and not _passes_through(str(item.path), error):
        raise pytest.fail.Exception("\n".join([str(error), *error.__notes__]), pytrace=False) from None


def _last_events(item: pytest.Function, test: Callable[..., Any], replay: Attempt, error: type[BaseException]) -> str:
    """Return the last events of a run that failed with `error`.

    This repeats the run to record a trace, which doubles the time that the test takes.
    """
    rerun_error: type[BaseException] | None = None
    with TemporaryDirectory() as directory, redirect_stdout(StringIO()), redirect_stderr(StringIO()):
        trace = replay.trace = f"{directory}/run.jsonl"
        try:
            _run_once(item, test, replay)
        except (*_FAILURES, pytest.skip.Exception) as failure:
            rerun_error = type(failure)
        if replay.failure.is_interrupted:
            return "The events aren't available, because a second run with this seed timed out."
        if rerun_error is error:
            return last_events(trace)
    return "A second run with this seed ended differently. The test depends on something that the seed doesn't control."


def _options(marks: Sequence[pytest.Mark]) -> tuple[Sequence[int], dict[str, Any]]:
    """Return the markers' seeds and their keyword arguments for `simulate`. The closest marker comes first and wins.

    The other markers only contribute their seeds and their search, which a test would otherwise lose without any sign.
    """
    options = dict(marks[0].kwargs) if marks else {}
    for mark in marks:
        options = {name: mark.kwargs[name] for name in ("seeds", *_SEARCH_OPTIONS) if name in mark.kwargs} | options
    if marks and (marks[0].args or not options.keys() <= _OPTIONS):
        pytest.fail(
            f"the virtual marker only accepts these keyword arguments: {', '.join(sorted(_OPTIONS))}", pytrace=False
        )
    seeds = options.pop("seeds", 1)
    seeds = range(seeds) if isinstance(seeds, int) else list(seeds)
    if not seeds:
        pytest.fail("the virtual marker requires at least one seed", pytrace=False)
    return seeds, options


def _command(item: pytest.Function) -> str:
    """Return the command that runs this test from the directory where pytest was started."""
    path = os.path.relpath(item.path, item.config.invocation_params.dir)
    return f"pytest {shlex.quote('::'.join([path, *item.nodeid.split('::')[1:]]))}"


def _passes_through(path: str, error: BaseException) -> bool:
    """Return whether the error's traceback passes through the file at `path`."""
    return any(frame.f_code.co_filename == path for frame, _ in walk_tb(error.__traceback__))
