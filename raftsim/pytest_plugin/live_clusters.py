"""Provides a test with the live cluster that its `raftsim` marker and the command line request."""

import os
import re
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final

import pytest

from raftsim.agent.client_environment import reach_loopback
from raftsim.agent.import_state_machine import absolute, name_of, resolve_from
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.local_cluster.errors import ClusterError
from raftsim.products.facts import RAFTSIM
from raftsim.products.programs import adapter_of, find_program
from raftsim.products.registry import ADDRESS_VARIABLES, PRODUCTS
from raftsim.pytest_plugin import shell_variables
from raftsim.pytest_plugin.default_port import DefaultPortGuard, guard_own_servers
from raftsim.pytest_plugin.redirect_notice import REDIRECT_NOTICE
from raftsim.scenario.cluster_options import OPTIONS, head_of
from raftsim.scenario.language.read_scenario import MACHINE_KEYS
from raftsim.scenario.model.target import TargetError
from raftsim.testing.cluster import RaftsimCluster
from raftsim.testing.cluster_reuse import Pool, live_scenario
from raftsim.testing.failure_report import FailureReport, recorded
from raftsim.testing.fixture_cluster import warn_about_faults

_OPTIONS: Final = {"in_process", "reuse", *OPTIONS}


@contextmanager
def cluster_for_test(
    request: pytest.FixtureRequest, pool: Pool, temp_dir: Path
) -> Iterator[tuple[RaftsimCluster, FailureReport]]:
    """Yield a cluster from `pool` and the report to show if the test fails. The trace is stored under `temp_dir`."""
    options = _marker_options(request.node.get_closest_marker("raftsim"), request.path.parent)
    in_process, reuse = (bool(options.pop(key, False)) for key in ("in_process", "reuse"))
    head, program = _cluster_settings(options, request.config.getoption("raftsim_on"), in_process=in_process)
    guard = guard_own_servers(request.node)
    cluster = pool.acquire(head, program, in_process=in_process, reuse=reuse)
    name = re.sub(r"\W+", "-", request.node.name).strip("-")[:80]
    _hide_other_cluster(request.node, cluster, cluster._local.plan.spec, guard)
    with pytest.MonkeyPatch.context() as environment:
        for variable, value in reach_loopback(os.environ).items():
            environment.setenv(variable, value)
        trace = temp_dir / "raftsim-traces" / f"{name}.jsonl"
        with recorded(cluster, trace) as report:
            yield cluster, report
    warn_about_faults(pool.finish_test(), (str(request.path), (request.node.location[1] or 0) + 1))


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


def _cluster_settings(options: dict[str, Any], on: str, *, in_process: bool) -> tuple[dict[str, Any], str]:
    """Return a scenario's top-level keys and the program for `--raftsim-on`. Skip a test that the product can't run."""
    try:
        head = head_of(options)
        live_scenario(head, "")
    except ClusterError as error:
        arguments = ", ".join(f"{key}={value!r}" for key, value in options.items())
        raise pytest.UsageError(f"invalid marker raftsim({arguments}): {error}") from None
    if not on:
        return head, ""
    if "machine" in head or in_process:
        pytest.skip(f"{'in_process' if in_process else 'a custom state machine'} requires raftsim servers, not {on}")
    head["cluster"] = {**head.get("cluster", {}), "raft_protocol": 3}  # No product has protocol 2 anymore.
    try:
        program = find_program(on)
        live_scenario(head, program)
    except TargetError as error:
        pytest.skip(str(error))
    except ClusterError as error:
        pytest.exit(f"--raftsim-on: {error}", pytest.ExitCode.USAGE_ERROR)
    return head, program


def _marker_options(mark: pytest.Mark | None, directory: Path) -> dict[str, Any]:
    """Return a marker's keyword arguments. `directory` is the directory that contains the test."""
    options = dict(mark.kwargs) if mark else {}
    if mark and (mark.args or not options.keys() <= _OPTIONS):
        raise pytest.UsageError(
            f"the raftsim marker only accepts these keyword arguments: {', '.join(sorted(_OPTIONS))}"
        )
    for key in MACHINE_KEYS:
        if machine := name_of(options.get(key, "")):
            options[key] = absolute(resolve_from(directory, machine))  # The servers import it by name.
    return options
