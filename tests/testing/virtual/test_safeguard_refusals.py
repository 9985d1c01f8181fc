"""A passing test names the program's removals that only raftsim's safeguards stopped."""

import asyncio

import pytest
import requests

from raftsim.testing import simulate
from raftsim.testing.virtual.search_output import OUTPUT, Output
from tests.test_pytest_virtual_time import run_with_plugins

pytest_plugins = ["pytester"]

HEADING = "Only raftsim's safeguards stopped 1 removal that the program requested."


def remove(cluster, name, via="n1"):
    url = f"{cluster.http_address(via)}/v1/operator/raft/peer"
    try:
        return requests.delete(url, params={"id": cluster.raft_id(name)}, timeout=20).status_code
    except requests.RequestException:
        return 0


def run(main, **options):
    """Return the program's result, and the lines of the summary."""
    lines = []
    with OUTPUT.set(Output(lambda _: None, lines.extend)):
        return simulate(main, cluster={"leader": "n1"}, **options), lines


async def careless(cluster):
    cluster.kill("n2")
    await asyncio.sleep(3)
    return remove(cluster, "n3"), remove(cluster, "n3")


def test_refusal_is_named_once():
    statuses, (heading, line, advice) = run(careless)
    assert statuses == (500, 500)
    assert heading == HEADING
    assert line == "Remove n3: no response from n2, so the new configuration would have no quorum."
    assert 'product="nomad"' in advice


def test_rollback_is_named():
    async def main(cluster):
        cluster.kill("n2")
        return remove(cluster, "n3")

    status, lines = run(main, settings={"confirm_changes": False})
    assert status == 500
    assert "Remove n3: it was rolled back, because it had no quorum without n2." in lines


def test_refusal_during_a_search_names_the_fault():
    async def main(cluster):
        remove(cluster, "n3")
        await cluster.settle()

    _, lines = run(main, faults=1)
    assert any(line.startswith("Remove n3 (with the fault 1:") for line in lines), lines


@pytest.mark.parametrize("product", ["nomad", "etcd"])
def test_model_has_no_such_note(product):
    assert run(careless, product=product) == ((500, 500), [])


def test_other_refusals_and_the_tests_own_steps_are_left_out():
    async def main(cluster):
        cluster.kill("n2")
        own = await cluster.remove_peer("n3")
        return own.kind, remove(cluster, "n2"), remove(cluster, "n2")

    assert run(main) == (("refused", 200, 500), [])


def test_pytest_lists_the_refusal_under_the_passing_test(pytester):
    pytester.makepyfile(
        test_script=f"""
        import pytest
        from {__name__} import careless

        @pytest.mark.virtual(cluster={{"leader": "n1"}})
        async def test_prune(virtual_cluster):
            await careless(virtual_cluster)
    """
    )
    result = run_with_plugins(pytester, "raftsim.pytest_plugin")
    result.assert_outcomes(passed=1)
    result.stdout.fnmatch_lines([f"test_script.py::test_prune: {HEADING}", "  Remove n3: no response from n2*"])
