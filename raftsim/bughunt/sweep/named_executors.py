"""Creates an executor from its name: `dask://HOST:PORT`, or `package.module:factory` for any other `Executor`."""

import importlib
from collections.abc import Iterator
from concurrent.futures import Executor
from contextlib import contextmanager, suppress
from typing import Any, Final

from raftsim.base.extras import install_hint
from raftsim.base.lazy_imports import finish_imports
from raftsim.bughunt.sweep.dask_executor import DaskExecutor

DASK: Final = "dask://"
CONNECT_S: Final = 10.0


class BadExecutor(Exception):
    """The executor can't be created. The message gives the reason."""


@contextmanager
def create_executor(name: str) -> Iterator[Executor]:
    """Create the executor, and shut it down when the context exits. Raises BadExecutor."""
    finish_imports()  # An executor is foreign code, and may pickle a function with the globals that it uses.
    if name.startswith(DASK):
        with _dask(name.removeprefix(DASK)) as executor:
            yield executor
        return
    executor = _from_factory(name)
    try:
        yield executor
    finally:
        with suppress(Exception):  # A lost cluster may also fail to shut down, which must not discard the results.
            executor.shutdown(cancel_futures=True)


@contextmanager
def _dask(address: str) -> Iterator[Executor]:
    try:
        distributed: Any = importlib.import_module("distributed")  # only some versions have type hints
    except ImportError:
        raise BadExecutor(f"{DASK} requires Dask's distributed package. {install_hint('dask')}") from None
    try:
        client = distributed.Client(f"tcp://{address}", timeout=CONNECT_S, set_as_default=False)
    except (OSError, ValueError) as error:
        raise BadExecutor(f"can't connect to {DASK}{address}: {_line(error)}") from None
    with DaskExecutor(client) as executor:
        yield executor


def _from_factory(name: str) -> Executor:
    module_name, colon, factory_name = name.partition(":")
    if not (module_name and colon and factory_name):
        raise BadExecutor(f"expected {DASK}HOST:PORT or module:factory, got {name!r}")
    try:
        module = importlib.import_module(module_name)
    except Exception as error:  # third-party code may raise anything
        raise BadExecutor(f"{name}: can't import {module_name}: {_line(error)}") from error
    factory: Any = getattr(module, factory_name, None)
    if not callable(factory):
        raise BadExecutor(f"{name}: module {module_name} has no callable named {factory_name!r}")
    try:
        executor = factory()
    except Exception as error:  # third-party code may raise anything
        raise BadExecutor(f"{name}: the factory raised {_line(error)}") from error
    if not isinstance(executor, Executor):
        raise BadExecutor(
            f"{name}: the factory must return a concurrent.futures.Executor, got {type(executor).__name__}"
        )
    return executor


def _line(error: Exception) -> str:
    return " ".join(f"{type(error).__name__}: {error}".split())
