"""Routes log records to the simulated process that's running, because Python's loggers are global."""

import logging
import threading
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from typing import Final, Protocol

from raftsim.agent.log_formats import LEVELS

_LOGGERS: Final = {"raftsim": LEVELS["TRACE"], "asyncio": logging.WARNING, "aiohttp": logging.WARNING}


class LoggingProcess(Protocol):
    logger: logging.Logger

    def report_error(self, error: BaseException) -> None: ...


class _Running(threading.local):
    """This is per thread, so that the log of a live server in another thread can't change a run's digest."""

    process: LoggingProcess | None = None


class LogRouter(logging.Handler):
    """Passes each record to the running process. An error with a traceback is also reported as a bug."""

    def __init__(self) -> None:
        super().__init__()
        self.running = _Running()

    def emit(self, record: logging.LogRecord) -> None:
        process = self.running.process
        if process is None:
            return
        if process.logger.handlers:
            process.logger.handle(record)
        if record.levelno >= logging.ERROR and record.exc_info and record.exc_info[1] is not None:
            process.report_error(record.exc_info[1])

    @contextmanager
    def installed(self) -> Iterator[None]:
        with ExitStack() as undo:
            for name, level in _LOGGERS.items():
                logger = logging.getLogger(name)
                undo.callback(_configure, logger, logger.level, logger.handlers, propagate=logger.propagate)
                _configure(logger, level, [self], propagate=False)
            yield


def _configure(logger: logging.Logger, level: int, handlers: list[logging.Handler], *, propagate: bool) -> None:
    logger.setLevel(level)
    logger.handlers = handlers
    logger.propagate = propagate
