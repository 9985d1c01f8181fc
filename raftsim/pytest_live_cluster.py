"""The pytest plugin's support for live servers: the `raftsim_cluster` fixture and the `raftsim` marker."""

from __future__ import annotations

import os
import re
from collections.abc import Generator, Iterator
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import pytest

if TYPE_CHECKING:
    from raftsim.local_cluster.cluster_spec import ClusterSpec
    from raftsim.testing.cluster import RaftsimCluster
    from raftsim.testing.cluster_reuse import Pool
    from raftsim.testing.failure_report import FailureReport

_MARK: Final = (
    "raftsim(nodes=3, raft_protocol=2, autopilot=False, machine='', in_process=False, reuse=False): configure the "
    "raftsim_cluster fixture"
)
_OPTIONS: Final = {"nodes", "raft_protocol", "autopilot", "machine", "in_process", "reuse"}
_REPORT: Final[pytest.StashKey[FailureReport]] = pytest.StashKey()


def pytest_addoption(parser: pytest.Parser) -> None:
    description = (
        "run raftsim_cluster on real nomad, consul, vault, or etcd servers (a program on the PATH, or its path)"
    )
    parser.addoption("--raftsim-on", default="", metavar="PRODUCT", help=description)


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", _MARK)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item, call: pytest.CallInfo[None]) -> Generator[None, Any, Any]:
    """Add the cluster's state to a failed test's report."""
    report = yield
    cluster_report = item.stash.get(_REPORT, None)
    if call.when == "call" and report.failed and cluster_report is not None:
        report.sections.append(("raftsim cluster", cluster_report.text()))
    return report


@pytest.fixture(scope="session")
def _raftsim_pool(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Pool]:
    from raftsim.testing.cluster_reuse import Pool

    pool = Pool(tmp_path_factory.mktemp("raftsim"))
    yield pool
    pool.close()


@pytest.fixture
def raftsim_cluster(
    request: pytest.FixtureRequest, _raftsim_pool: Pool, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[RaftsimCluster]:
    """Provide three live servers with an elected leader and Nomad's operator API. See raftsim.testing.RaftsimCluster.

    Each test gets either a new cluster or one that no earlier test has modified. Configure it with a marker, such as
    `@pytest.mark.raftsim(nodes=5, raft_protocol=3)`. With `in_process=True`, the servers run inside the test process.
    With `reuse=True`, the test gets the previous test's cluster, repaired and with its data intact.

    During the test, NO_PROXY is set so that requests to the servers bypass any proxy configured in the environment.
    """
    from raftsim.agent.client_environment import reach_loopback
    from raftsim.local_cluster.errors import ClusterError
    from raftsim.testing.failure_report import recorded

    spec, pool_options = _cluster_options(request.node.get_closest_marker("raftsim"), request.path.parent)
    if on := request.config.getoption("raftsim_on"):
        spec = _on_product(spec, on, in_process=pool_options["in_process"])
    cluster = _raftsim_pool.take(spec, **pool_options)
    name = re.sub(r"\W+", "-", request.node.name).strip("-")[:80]
    with pytest.MonkeyPatch.context() as environment:
        for variable, value in reach_loopback(os.environ).items():
            environment.setenv(variable, value)
        trace = tmp_path_factory.getbasetemp() / "raftsim-traces" / f"{name}.jsonl"
        with recorded(cluster, trace) as request.node.stash[_REPORT]:
            yield cluster
    with suppress(ClusterError):  # If a server is broken, the next test gets a new cluster anyway.
        cluster.heal()


def _on_product(spec: ClusterSpec, on: str, *, in_process: bool) -> ClusterSpec:
    from raftsim.local_cluster.errors import ClusterError
    from raftsim.products.programs import find_program

    if spec.machine or in_process:
        pytest.skip(f"{'a custom state machine' if spec.machine else 'in_process'} requires raftsim servers, not {on}")
    try:
        return replace(spec, program=find_program(on), raft_protocol=3)
    except ClusterError as error:
        pytest.exit(f"--raftsim-on: {error}", pytest.ExitCode.USAGE_ERROR)


def _cluster_options(mark: pytest.Mark | None, directory: Path) -> tuple[ClusterSpec, dict[str, bool]]:
    """Return the cluster spec that a marker requests, and the keyword arguments for `Pool.take`.

    `directory` is the directory that contains the test.
    """
    from raftsim.agent.config_values import MAX_SERVERS
    from raftsim.agent.import_state_machine import absolute, name_of, resolve_from
    from raftsim.local_cluster.cluster_spec import MACHINE, ClusterSpec

    options = dict(mark.kwargs) if mark else {}
    if mark and (mark.args or not options.keys() <= _OPTIONS):
        raise pytest.UsageError(
            f"the raftsim marker only accepts these keyword arguments: {', '.join(sorted(_OPTIONS))}"
        )
    pool_options = {key: bool(options.pop(key, False)) for key in ("in_process", "reuse")}
    machine = name_of(options.pop("machine", ""))
    config = {MACHINE: absolute(resolve_from(directory, machine))} if machine else {}
    spec = ClusterSpec(**options, http_port=0, rpc_port=0, faults=True, config=config)
    if spec.nodes not in range(1, MAX_SERVERS + 1) or spec.raft_protocol not in {2, 3}:
        raise pytest.UsageError(
            f"the raftsim marker requires nodes to be from 1 to {MAX_SERVERS} and raft_protocol to be 2 or 3"
        )
    return spec, pool_options
