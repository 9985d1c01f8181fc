"""The actions that the page can request. Each takes a JSON object and returns one, the trace of a run, or a future of
these.
"""

from __future__ import annotations

import gzip
import json
import zlib
from bisect import bisect_left
from collections.abc import Callable, Collection, Generator, Iterator, Mapping
from concurrent.futures import Future
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import IO, Any, Final, NamedTuple, Protocol, Self

from raftsim.base.errors import Refused
from raftsim.trace.events import compact
from raftsim.trace.file import GZIP, Ending, TraceReader
from raftsim.trace.state_so_far import SCHEMA, Part, parts_file, tail

# Reads single parts of a long trace. Each is a complete trace for the page, and begins with the state so far.

AT_ONCE: Final = 2  # parts
ROOM: Final = 1 << 28  # bytes of them after decompression; the rest is cut off


class TraceParts:
    """The parts that were written beside `trace`. Raises OSError, EOFError, zlib.error, ValueError and KeyError."""

    def __init__(self, trace: Path) -> None:
        head, *lines = gzip.decompress(parts_file(trace).read_bytes()).splitlines()
        self._run: dict[str, Any] = json.loads(head)
        if self._run["schema"] != SCHEMA or self._run["tail"] != tail(trace):
            raise ValueError("these are the parts of another trace")
        self._trace = trace
        self._parts = [Part(*json.loads(line)) for line in lines]
        self._places = [part.before for part in self._parts]
        with TraceReader(str(trace)) as reader:
            self._header = reader.header.plain()

    @classmethod
    def find(cls, trace: Path) -> Self | None:
        """The parts of a trace, if it has any."""
        with suppress(OSError, EOFError, zlib.error, ValueError, KeyError, TypeError):
            return cls(trace)
        return None

    @property
    def overview(self) -> dict[str, Any]:
        """The number of events, the events that matter, and the first event and the time of each part."""
        keys = ("events", "end_s", "verdict", "marks")
        return {key: self._run[key] for key in keys} | {"parts": [[part.before, part.time] for part in self._parts]}

    def read(self, event: int) -> bytes:
        """The part with this event and the next one, as a trace. Raises OSError and zlib.error."""
        place = max(0, bisect_left(self._places, event) - 1)
        part, following = self._parts[place], self._parts[place + AT_ONCE : place + AT_ONCE + 1]
        with self._trace.open("rb") as file:
            packed = file.peek(len(GZIP)).startswith(GZIP)
            file.seek(part.offset)
            content = file.read(following[0].offset - part.offset if following else -1)
        lines = zlib.decompressobj(-zlib.MAX_WBITS).decompress(content, ROOM) if packed else content
        so_far = {"before": part.before, "time": part.time, "events": part.so_far}
        header = compact({**self._header, "so_far": so_far})
        end = self._end(following[0].before) if following else ""
        return f"{header}\n".encode(errors="backslashreplace") + lines + end.encode(errors="backslashreplace")

    def _end(self, events: int) -> str:
        """The last line for a trace that ends earlier than the run."""
        reason = self._run["reason"] and f"later in this run: {self._run['reason']}"
        return Ending(events, "", self._run["verdict"], reason, {}).line()


# Interfaces through which the page controls a cluster, in steps of the scenario language.


class StepRunner(Protocol):
    """Runs steps and records them. Several threads may call all methods at the same time."""

    @property
    def steps(self) -> Collection[str]:
        """The names of the steps that it supports."""

    @property
    def script(self) -> str:
        """The steps so far, as the text of a scenario."""

    @property
    def holds(self) -> Mapping[str, dict[str, Any]]:
        """Messages that are held back: the words of each step `hold`, by its name. A single held message also has its
        fields.
        """

    def do(self, step: dict[str, Any], *, follows: bool = False) -> Future[str]:
        """Run one step, such as `{"crash": "leader"}`. The future describes the result in a sentence, or raises
        Refused.

        `follows`: the step belongs to the same act of the user as the one before, and is undone with it.
        """


class TimeTravel(Protocol):
    """The history of a simulated cluster, which can go back in time. Several threads may call all methods at the same
    time.
    """

    def go_back(self, time: float, nth: int, *, otherwise: bool = False) -> Future[str]:
        """Restore the state after the `nth` event at this time. The future describes what is undone, or raises Refused.

        `otherwise`: use other random numbers from there on.
        """

    def undo(self) -> Future[str]:
        """Go back to the moment before the last act, which may have several steps."""

    def recorded(self) -> Iterator[list[str]]:
        """The lines of a trace that ends now."""


class Clock(Protocol):
    """The clock of a simulated cluster. Several threads may call all methods at the same time."""

    @property
    def speed(self) -> float:
        """Simulated seconds per second; 0 while the clock is stopped."""

    def set(self, speed: float) -> None:
        """Raises ValueError for an invalid speed."""

    def step(self, seconds: float | None = None) -> None:
        """Advance a stopped clock by this time, or with None to the next event. Raises ValueError."""


Answer = dict[str, Any] | IO[bytes]
Action = Callable[[dict[str, Any]], Answer | Future[Answer]]  # it or its future raises Refused
Work = Generator[Future[str], None, dict[str, Any]]  # yields each future that it waits for

OFFER: Final = "actions"  # changes nothing


def page_actions(
    runner: StepRunner | None, clock: Clock | None, past: TimeTravel | None, search: Action | None
) -> dict[str, Action]:
    """The available actions by the path that the page requests."""
    actions: dict[str, Action] = {}
    if search is not None:
        actions["search"] = search
    if clock is not None:
        actions["time"] = partial(_pass_time, clock)
    if runner is not None:
        actions[OFFER] = lambda _: _offer(runner, clock)
        actions["do"] = lambda wish: _result(_do(runner, wish))
        if clock is not None and past is not None:
            actions["back"] = lambda wish: _result(_go_back(past, runner, clock, wish))
    return actions


def _result(work: Work) -> Future[Answer]:
    """The result of `work`, which goes on in the threads that complete its futures."""
    result: Future[Answer] = Future()
    result.set_running_or_notify_cancel()  # steps that have begun cannot be cancelled

    def go_on(_: object = None) -> None:
        try:
            next(work).add_done_callback(go_on)
        except StopIteration as end:
            result.set_result(end.value)
        except Exception as error:  # noqa: BLE001 - the result raises it
            result.set_exception(error)

    go_on()
    return result


def _offer(runner: StepRunner, clock: Clock | None) -> dict[str, Any]:
    """The steps that `runner` supports, its state, and the speed of the clock."""
    speed = {} if clock is None else {"speed": clock.speed}
    return {"steps": list(runner.steps), **_so_far(runner), **speed}


def _so_far(runner: StepRunner) -> dict[str, Any]:
    """The recorded steps, and the messages that are held back."""
    return {"script": runner.script, "holds": runner.holds}


def _do(runner: StepRunner, wish: dict[str, Any]) -> Work:
    """Run a step such as `{"crash": "n1"}`, or several with `{"steps": [...]}`, which a slow page does not delay."""
    steps = wish.get("steps", [wish])
    if not isinstance(steps, list) or not all(isinstance(step, dict) for step in steps):
        raise Refused("steps must be a list of steps")
    told: list[str] = []
    for step in steps:
        yield (sentence := runner.do(step, follows=bool(told)))
        try:
            told.append(sentence.result())
        except Refused as refused:
            if not told:
                raise
            return {"error": str(refused), **_so_far(runner)}
    return {"told": ", ".join(told), **_so_far(runner)}


def _pass_time(clock: Clock, wish: dict[str, Any]) -> dict[str, Any]:
    """Set the speed with `{"speed": 0.1}`. Advance a stopped clock with `{"step_ms": 10}`, or to the next event with
    `{"step": "event"}`.
    """
    speed, step_ms = wish.get("speed"), wish.get("step_ms")
    try:
        if isinstance(speed, int | float):
            clock.set(speed)
        elif isinstance(step_ms, int | float):
            clock.step(step_ms / 1000)
        elif wish == {"step": "event"}:
            clock.step()
        else:
            raise Refused('time takes {"speed": 0.1}, {"step_ms": 10} or {"step": "event"}')
    except (ValueError, OverflowError) as error:
        raise Refused(str(error)) from None
    return {"speed": clock.speed}


def _go_back(past: TimeTravel, runner: StepRunner, clock: Clock, wish: dict[str, Any]) -> Work:
    """Go back to the first event at a time with `{"time": 1.5, "nth": 1}`, or undo the last act with `{"undo":
    "deed"}`. With `"otherwise": true` the future gets other random numbers.
    """
    time, nth, otherwise = wish.get("time"), wish.get("nth"), wish.get("otherwise", False)
    if isinstance(time, int | float) and isinstance(nth, int):
        try:
            told = past.go_back(float(time), nth, otherwise=otherwise is True)
        except OverflowError as error:
            raise Refused(str(error)) from None
    elif wish == {"undo": "deed"}:
        told = past.undo()
    else:
        raise Refused('the past takes {"time": 1.5, "nth": 1} or {"undo": "deed"}')
    yield told
    return {"told": told.result(), **_so_far(runner), "speed": clock.speed}


# The commands of the action `search`: their command lines, and their errors in the words of the page.
#
# The web worker imports this module, so it starts no processes: Pyodide lacks the modules for them.

RUN: Final = "run"
JUDGE: Final = "judge"
COMMANDS: Final = ("inevitable", "shrink", RUN)


class SearchCommand(NamedTuple):
    """Reads `file`: a scenario or a trace. The command line `arguments` prints a JSON object.

    The command `run` also writes `trace`, which is the answer then.
    """

    name: str
    file: Path
    options: list[str]

    @property
    def trace(self) -> Path:
        return self.file.with_name("run.jsonl")

    @property
    def arguments(self) -> list[str]:
        return [self.name, str(self.file), *self.options, "-json", *[f"-trace={self.trace}"] * (self.name == RUN)]

    def refusal(self, error: str) -> Refused:
        """The exception for the output on stderr of a command that has failed."""
        subject = "trace" if self.name == JUDGE else "scenario"
        line = error.partition("\n")[0].replace(f" {self.trace}", "")
        return Refused(line.replace(f"{self.file}:", f"the {subject}:"))


def search_command(wish: dict[str, Any], folder: str) -> SearchCommand:
    """The command for `{"search": "shrink", "scenario": "name: …", "seed": "7", "mutant": ""}`.

    `{"search": "judge", "trace": "…"}` checks whether the requests in a trace are linearizable. The files of the
    command are in `folder`. Raises Refused.
    """
    search, scenario, seed, mutant = (str(wish.get(key, "")) for key in ("search", "scenario", "seed", "mutant"))
    if search not in (*COMMANDS, JUDGE):
        raise Refused(f"what can be played is {', '.join(COMMANDS)}")
    file = Path(folder, "scenario.yaml")
    file.write_bytes((str(wish.get("trace", "")) if search == JUDGE else scenario).encode(errors="backslashreplace"))
    return SearchCommand(search, file, [] if search == JUDGE else [f"-seed={seed}", f"-mutant={mutant}"])
