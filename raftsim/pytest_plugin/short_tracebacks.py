"""Shows only the user's own frames when a cluster reports a failure.

Any other exception may be a bug in raftsim, so it keeps its whole traceback. So does every exception with
`--full-trace`.
"""

import re
import sys
from collections.abc import Generator
from traceback import walk_tb
from types import FrameType, TracebackType
from typing import Any, Final

import pytest

# Classes are recognized by name, because importing them is slow, and a mutant has its own copy of each.
_REPORTED_FAILURES: Final = frozenset(
    {"BadScenario", "ClusterError", "Ended", "InvariantBroken", "Stop", "TargetError"}
)
_RAFTSIM: Final = re.compile(r"raftsim(_\d+)?")
_RUNNERS: Final = frozenset({"_pytest", "pluggy", "hypothesis", *sys.stdlib_module_names})


def pytest_runtest_makereport(item: pytest.Item, call: pytest.CallInfo[None]) -> None:
    """Shorten the tracebacks. This runs after pytest has fetched a `TestCase`'s error, and before it formats one."""
    if call.excinfo is None or item.config.getoption("fulltrace"):
        return
    error = call.excinfo.value
    _shorten(error, set())
    if error.__traceback__ is not None and _is_reported(error):
        call.excinfo = pytest.ExceptionInfo.from_exc_info((type(error), error, error.__traceback__))


@pytest.hookimpl(wrapper=True, specname="pytest_runtest_makereport")
def pytest_show_only_the_message(call: pytest.CallInfo[None]) -> Generator[None, Any, Any]:
    """Omit the traceback if none of its frames is the user's, as when a generated step fails."""
    report = yield
    excinfo = call.excinfo
    if report.failed and excinfo is not None and _is_reported(excinfo.value) and excinfo.value.__traceback__ is None:
        report.longrepr = excinfo.getrepr(style="no")
    return report


def _shorten(error: BaseException | None, seen: set[int]) -> None:
    """Shorten the tracebacks of an exception and of those that it's linked to."""
    if error is None or id(error) in seen:
        return
    seen.add(id(error))
    if _is_reported(error):
        traceback = None
        for frame, line in reversed([*walk_tb(error.__traceback__)]):
            if _is_users(frame):
                traceback = TracebackType(traceback, frame, -1, line)
        error.__traceback__ = traceback
    members = error.exceptions if isinstance(error, BaseExceptionGroup) else ()
    for linked in (error.__cause__, error.__context__, *members):
        _shorten(linked, seen)


def _is_reported(error: BaseException) -> bool:
    return any(kind.__name__ in _REPORTED_FAILURES and _in_raftsim(kind.__module__) for kind in type(error).__mro__)


def _is_users(frame: FrameType) -> bool:
    module = str(frame.f_globals.get("__name__"))
    return not _in_raftsim(module) and module.partition(".")[0] not in _RUNNERS


def _in_raftsim(module: str) -> bool:
    return _RAFTSIM.fullmatch(module.partition(".")[0]) is not None
