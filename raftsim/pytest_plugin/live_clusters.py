"""Provides a test with the live cluster that its `raftsim` marker and the command line request."""

import os
import re
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

import pytest

from raftsim.agent.client_environment import reach_loopback
from raftsim.agent.config_values import MAX_SERVERS
from raftsim.agent.import_state_machine import absolute, name_of, resolve_from
from raftsim.local_cluster.cluster_spec import MACHINE, ClusterSpec
from raftsim.local_cluster.errors import ClusterError
from raftsim.products.facts import RAFTSIM
from raftsim.products.programs import adapter_of, find_program
from raftsim.products.registry import ADDRESS_VARIABLES, PRODUCTS
from raftsim.pytest_plugin import shell_variables
from raftsim.pytest_plugin.default_port import DefaultPortGuard, guard_default_port
from raftsim.pytest_plugin.redirect_notice import REDIRECT_NOTICE
from raftsim.testing.cluster import RaftsimCluster
from raftsim.testing.cluster_reuse import Pool
from raftsim.testing.failure_report import FailureReport, recorded

_OPTIONS: Final = {"nodes", "raft_protocol", "autopilot", "machine", "in_process", "reuse"}


@contextmanager
def cluster_for_test(
    request: pytest.FixtureRequest, pool: Pool, temp_dir: Path
) -> Iterator[tuple[RaftsimCluster, FailureReport]]:
    """Yield a cluster from `pool` and the report to show if the test fails. The trace is stored under `temp_dir`."""
    spec, pool_options = _cluster_options(request.node.get_closest_marker("raftsim"), request.path.parent)
    if on := request.config.getoption("raftsim_on"):
        spec = _on_product(spec, on, in_process=pool_options["in_process"])
    guard = guard_default_port(request.node)
    cluster = pool.acquire(spec, **pool_options)
    name = re.sub(r"\W+", "-", request.node.name).strip("-")[:80]
    _hide_other_cluster(request.node, cluster, spec, guard)
    with pytest.MonkeyPatch.context() as environment:
        for variable, value in reach_loopback(os.environ).items():
            environment.setenv(variable, value)
        trace = temp_dir / "raftsim-traces" / f"{name}.jsonl"
        with recorded(cluster, trace) as report:
            yield cluster, report
    with suppress(ClusterError):  # If a server is broken, the next test gets a new cluster anyway.
        cluster.heal()
    try:
        cluster._finish()
    finally:
        pool.release()


def _hide_other_cluster(
    item: pytest.Item, cluster: RaftsimCluster, spec: ClusterSpec, guard: DefaultPortGuard | None
) -> None:
    """If clients would reach another cluster, hide its address and the shell's settings that go with it.

    The address is only replaced where unsetting it isn't enough, because python-nomad prefers NOMAD_ADDR to the server
    that the test chose.
    """
    client_variables = cluster.environment(cluster.names[0]).keys() - reach_loopback(os.environ).keys()
    inherited = (client_variables - _unrelated_addresses(spec)) & shell_variables.inherited(item.config)
    if any(name.endswith(("_ADDR", "_ENDPOINTS")) for name in inherited) or (guard and guard.is_exposed()):
        shell_variables.hide(item, {*inherited, "NOMAD_TOKEN"})
        cluster._hidden_variables = sorted(inherited)
    if guard and guard.is_exposed():
        item.stash[REDIRECT_NOTICE] = guard.redirect(cluster.address)


def _unrelated_addresses(spec: ClusterSpec) -> set[str]:
    """Return the address variables that this cluster's clients don't read. A test may need them for other services."""
    product = PRODUCTS[adapter_of(spec.program).product if spec.program else RAFTSIM]
    related = (RAFTSIM, product.key, product.fork_of)
    return set(ADDRESS_VARIABLES) - {PRODUCTS[key].address_variable for key in related if key}


def _on_product(spec: ClusterSpec, on: str, *, in_process: bool) -> ClusterSpec:
    if spec.machine or in_process:
        pytest.skip(f"{'a custom state machine' if spec.machine else 'in_process'} requires raftsim servers, not {on}")
    try:
        return replace(spec, program=find_program(on), raft_protocol=3, config={})
    except ClusterError as error:
        pytest.exit(f"--raftsim-on: {error}", pytest.ExitCode.USAGE_ERROR)


def _cluster_options(mark: pytest.Mark | None, directory: Path) -> tuple[ClusterSpec, dict[str, bool]]:
    """Return the cluster spec that a marker requests, and the keyword arguments for `Pool.take`.

    `directory` is the directory that contains the test.
    """
    options = dict(mark.kwargs) if mark else {}
    if mark and (mark.args or not options.keys() <= _OPTIONS):
        raise pytest.UsageError(
            f"the raftsim marker only accepts these keyword arguments: {', '.join(sorted(_OPTIONS))}"
        )
    pool_options = {key: bool(options.pop(key, False)) for key in ("in_process", "reuse")}
    machine = name_of(options.pop("machine", ""))
    config: dict[str, Any] = {"raftsim.fast_first_election": False}  # as in the virtual fixture
    if machine:
        config[MACHINE] = absolute(resolve_from(directory, machine))
    spec = ClusterSpec(**options, http_port=0, rpc_port=0, faults=True, config=config)
    if spec.nodes not in range(1, MAX_SERVERS + 1) or spec.raft_protocol not in {2, 3}:
        raise pytest.UsageError(
            f"the raftsim marker requires nodes to be from 1 to {MAX_SERVERS} and raft_protocol to be 2 or 3"
        )
    return spec, pool_options
