"""The pytest plugin's support for live servers: the `raftsim_cluster` fixture and the `raftsim` marker."""

from collections.abc import Generator, Iterator
from typing import TYPE_CHECKING, Any, Final

import pytest

from raftsim.base.signatures import signature_of
from raftsim.pytest_plugin import redirect_notice, shell_variables
from raftsim.pytest_plugin.report_section import add_cluster_section

if TYPE_CHECKING:
    from raftsim.testing.cluster import RaftsimCluster
    from raftsim.testing.cluster_reuse import Pool
    from raftsim.testing.failure_report import FailureReport

_MARK: Final = (
    "raftsim(in_process=False, reuse=False, **settings): configure the raftsim_cluster fixture. The settings are those "
    "of Cluster.launch, such as nodes=5"
)
_CLUSTER: Final[pytest.StashKey[RaftsimCluster]] = pytest.StashKey()
_REPORT: Final[pytest.StashKey[FailureReport]] = pytest.StashKey()


def pytest_addoption(parser: pytest.Parser) -> None:
    description = (
        "run raftsim_cluster on real nomad, consul, vault, or etcd servers (a program on the PATH, or its path)"
    )
    parser.addoption("--raftsim-on", default="", metavar="PRODUCT", help=description)


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", _MARK)
    config.pluginmanager.register(shell_variables)
    config.pluginmanager.register(redirect_notice)


@pytest.hookimpl(tryfirst=True)
def pytest_fixture_setup(request: pytest.FixtureRequest) -> None:
    """Protect the user's servers from a test's first fixture on. Those of a wider scope also serve other tests."""
    if request.scope == "function" and "raftsim_cluster" in request.fixturenames:
        from raftsim.pytest_plugin.default_port import guard_own_servers  # noqa: PLC0415 - see __init__.py

        guard_own_servers(request.node)


def pytest_runtest_call(item: pytest.Item) -> None:
    if _ignores_marker(item):
        from raftsim.base.errors import VacuousTestWarning  # noqa: PLC0415 - see __init__.py

        message = "the raftsim marker has no effect, because it only configures the raftsim_cluster fixture"
        if "virtual_cluster" in getattr(item, "fixturenames", ()):
            message += ". Use the virtual marker for virtual_cluster"
        item.warn(VacuousTestWarning(message))


@pytest.hookimpl(wrapper=True, specname="pytest_runtest_call")
def pytest_end_background_work(item: pytest.Item) -> Generator[None]:
    """Let a violation of `always` fail the test itself, rather than its teardown."""
    try:
        yield
        if _CLUSTER in item.stash:
            item.stash[_CLUSTER]._background.finish()
    finally:
        if _CLUSTER in item.stash:
            item.stash[_CLUSTER]._background.stop()


def _ignores_marker(item: pytest.Item) -> bool:
    """A marker without options may only select tests, and a module's marker may be meant for its other tests."""
    fixtures = getattr(item, "fixturenames", ())
    node, mark = next(item.iter_markers_with_node("raftsim"), (None, None))
    if mark is None or not mark.kwargs or "raftsim_cluster" in fixtures or _REPORT in item.stash:
        return False
    if isinstance(item, pytest.Function) and "request" in signature_of(item.function).parameters:
        return False  # The test may get the fixture by name.
    return node is item or ("virtual_cluster" in fixtures and b"raftsim_cluster" not in item.path.read_bytes())


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item, call: pytest.CallInfo[None]) -> Generator[None, Any, Any]:
    """Add the cluster's state to a failed test's report."""
    report = yield
    cluster_report = item.stash.get(_REPORT, None)
    if call.when == "call" and report.failed and cluster_report is not None:
        add_cluster_section(report, cluster_report.text)
    return report


@pytest.fixture(scope="session")
def _raftsim_pool(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Pool]:
    from raftsim.testing.cluster_reuse import Pool  # noqa: PLC0415 - see __init__.py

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

    During the test, a NOMAD_ADDR from your shell is unset, along with settings such as NOMAD_TOKEN, and connections to
    that address are refused. If another server is listening on the default port, NOMAD_ADDR is set to the fixture's
    leader instead. NO_PROXY is set so that requests to the servers bypass any proxy configured in the environment.
    """
    from raftsim.pytest_plugin.live_clusters import cluster_for_test  # noqa: PLC0415 - see __init__.py

    with cluster_for_test(request, _raftsim_pool, tmp_path_factory.getbasetemp()) as (cluster, report):
        request.node.stash[_REPORT] = report
        request.node.stash[_CLUSTER] = cluster
        yield cluster
        del request.node.stash[_CLUSTER]
