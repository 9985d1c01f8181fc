"""Adds a description of the cluster to a failed test's report."""

from collections.abc import Callable

import pytest


def add_cluster_section(report: pytest.TestReport, describe: Callable[[], str]) -> None:
    """Add the result of `describe`, or its error. An exception in a report hook would end the whole pytest run."""
    try:
        text = describe()
    except KeyboardInterrupt:
        raise
    except BaseException as error:  # noqa: BLE001 - pytest-timeout's failure and a test's sys.exit aren't Exceptions
        text = f"Can't get the state of the servers: {type(error).__name__}: {error}"
    report.sections.append(("raftsim cluster", text))
