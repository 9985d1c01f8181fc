"""A product's model handles removals as the product does. The same steps run on Nomad's model and on real Nomad."""

import pytest

from raftsim.scenario.language.load import parse
from raftsim.scenario.language.problems import BadScenario
from raftsim.scenario.language.saved_format import as_run_by
from raftsim.scenario.language.yaml_output import read, write
from raftsim.scenario.live_runner import run_live
from raftsim.scenario.runner import run_simulated
from tests.cli.terminal import COMMAND
from tests.products.test_real_servers import needs, run_isolated


def careless(fault, wait, removed):
    return f"""
  - {{{fault}: follower, as: dead}}
  - run: {wait}
  - {{pick: {removed}, as: removed}}
  - operator: {{delete: "/v1/operator/raft/peer?id=${{removed}}"}}
    status: 500
    body: leadership lost while committing log
  - until: {{leader: none}}
  - {{run: 15s, throughout: {{leader: none}}}}
  - operator: {{node: old, get: /v1/operator/raft/configuration}}
    status: 500
    body: No cluster leader"""


def comes_back(step, within):
    return f"""
  - {step}
  - {{until: {{leader: one, voters: 2}}, within: 30s}}
  - {{until: {{leader: one, voters: 3}}, within: {within}}}"""


BY_ADDRESS = """
  - {pick: follower, as: removed}
  - operator: {delete: "/v1/operator/raft/peer?address=${removed.address}"}"""

# The removals that Nomad handles differently from raftsim.
REMOVALS = {
    "just-after-a-crash": careless("crash", "1ms", "follower"),
    "long-after-a-crash": careless("crash", "8s", "follower") + comes_back("start: dead", "30s"),
    "during-a-pause": careless("pause", "8s", "follower"),
    "leader-after-a-crash": careless("crash", "8s", "old"),
    "on-an-isolated-leader": """
  - {pick: follower, as: removed}
  - isolate: old
  - operator: {node: old, delete: "/v1/operator/raft/peer?id=${removed}"}
    status: 500
    body: leadership lost while committing log
  - {until: {leader: one, not: [old], voters: 3}, within: 30s}
  - operator: {node: old, get: "/v1/status/peers?stale"}
    keep: {first: "0", second: "1"}
  - operator: {node: old, get: "/v1/status/peers?stale"}
    body: '["${first}","${second}"]'""",
    "by-address": BY_ADDRESS
    + """
    status: 400
    body: Removing a peer by address is not supported in the current raft protocol version
  - operator: {delete: "/v1/operator/raft/peer?id=${removed}&address=${removed.address}"}
    status: 400
    body: Removing a peer by address is not supported in the current raft protocol version
  - operator: {delete: /v1/operator/raft/peer}
    status: 400
    body: Must specify the peer's ID to remove
  - check: {voters: 3}""",
    "address-as-id": """
  - {pick: follower, as: removed}
  - operator: {delete: "/v1/operator/raft/peer?id=${removed.address}"}
    status: 500
    body: was not found in the Raft configuration""",
    "running-follower": comes_back("remove: follower", "80s"),
    "running-leader": comes_back("remove: old", "30s"),
}
# The `remove` step gets through to the servers, and so it also works on a product without Nomad's API.
CARELESS_STEP = """
  - crash: follower
  - run: 8s
  - attempt: {remove: follower}
  - run: 15s
"""
LOSES_QUORUM = CARELESS_STEP + "  - check: {leader: none}"
KEEPS_QUORUM = CARELESS_STEP + "  - check: {leader: one, voters: 3}"


def scenario(steps, cluster=""):
    """The election timeouts are long, so that a busy machine causes no election."""
    start = "{until: {leader: one, voters: 3}, within: 30s, as: old}"
    return f"name: x\ncluster: {{election: [3s, 6s], {cluster}}}\nsteps:\n  - {start}\n  - put: 1{steps}\n"


def problem_of(text, seed=1):
    report = run_simulated(parse(text, "x.yaml"), seed, lambda _: None, digested=False)
    return "" if report.verdict == "pass" else report.problem


def run_on(product, text, directory):
    (directory / "x.yaml").write_text(text)
    done = run_isolated(*COMMAND, "run", "x.yaml", "-live", "-seed=1", f"-on={product}", directory=directory)
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.parametrize("name", REMOVALS)
def test_model_differs_from_raftsim(name):
    for seed in range(3):
        assert problem_of(scenario(REMOVALS[name], "product: nomad, check_rules: true"), seed) == ""
    assert problem_of(scenario(REMOVALS[name])) != ""


@pytest.mark.parametrize("name", REMOVALS)
def test_model_in_the_agent_tier(name):
    assert problem_of("tier: agent\n" + scenario(REMOVALS[name], "product: nomad")) == ""


@pytest.mark.live
@pytest.mark.soak
@pytest.mark.timeout(300)
@pytest.mark.parametrize("name", ["long-after-a-crash", "by-address", "running-leader"])
def test_model_on_live_servers(name):
    report = run_live(parse(scenario(REMOVALS[name], "product: nomad"), "x.yaml"), 1, 3.0, lambda _: None)
    assert report.verdict == "pass", report.problem


@pytest.mark.products
@pytest.mark.live
@pytest.mark.linux
@pytest.mark.timeout(600)
class TestRealServers:
    @pytest.mark.parametrize("name", REMOVALS)
    def test_nomad_gives_the_models_result(self, name, tmp_path):
        needs("nomad")
        run_on("nomad", scenario(REMOVALS[name]), tmp_path)

    @pytest.mark.parametrize(
        ("product", "steps"),
        [
            pytest.param("consul", LOSES_QUORUM, id="consul-careless"),
            pytest.param("consul", BY_ADDRESS + "\n  - until: {voters: 2}", id="consul-by-address"),
            pytest.param("consul", REMOVALS["running-follower"], id="consul-running"),
            pytest.param("vault", LOSES_QUORUM, id="vault-careless"),
            pytest.param("etcd", KEEPS_QUORUM, id="etcd-careless"),
        ],
    )
    def test_other_products_give_their_models_results(self, product, steps, tmp_path):
        needs(product)
        assert problem_of(scenario(steps, f"product: {product}")) == ""
        run_on(product, scenario(steps), tmp_path)


@pytest.mark.parametrize(
    ("cluster", "steps"),
    [
        *((f"product: {product}", LOSES_QUORUM) for product in ("nomad", "consul", "vault", "openbao")),
        *((cluster, KEEPS_QUORUM) for cluster in ("", "product: etcd", "product: nomad, safeguards: true")),
    ],
)
def test_careless_remove_step(cluster, steps):
    assert problem_of(scenario(steps, cluster)) == ""


@pytest.mark.parametrize(
    ("cluster", "status", "body"),
    [
        ("raft_protocol: 3", 200, ""),
        ("product: consul, raft_protocol: 3", 200, ""),
        ("product: nomad, safeguards: true", 200, ""),
        ("product: nomad, version: 1.2.6", 200, ""),
        ("product: nomad, version: 1.3.0", 500, "operation not supported with current protocol version"),
        ("product: nomad, version: 1.10.0", 500, "operation not supported with current protocol version"),
        *((f"product: {product}", 400, "not supported") for product in ("vault", "openbao", "etcd")),
        ("product: nomad, version: 1.10.1", 400, "not supported"),
    ],
)
def test_removal_by_address_depends_on_the_release(cluster, status, body):
    voters = 2 if status == 200 else 3
    steps = f"{BY_ADDRESS}\n    status: {status}\n    body: '{body}'\n  - check: {{voters: {voters}}}"
    assert problem_of(scenario(steps, cluster)) == ""


@pytest.mark.parametrize(
    ("cluster", "steps"),
    [
        ("product: nomad", "\n  - leave: follower"),
        ("product: nomad", "\n  - leave: leader"),
        ("product: nomad", "\n  - {crash: follower, as: dead}\n  - remove: dead"),
        ("product: vault", "\n  - remove: follower"),
    ],
)
def test_server_stays_removed(cluster, steps):
    throughout = "\n  - {run: 90s, throughout: {voters: 2}}"
    lines = []
    text = scenario(steps + "\n  - until: {leader: one, voters: 2}" + throughout, cluster)
    assert run_simulated(parse(text, "x.yaml"), 1, lambda line: lines.append(line.text)).verdict == "pass"
    assert not any("re-added" in line or "autopilot removed" in line for line in lines)


def test_run_reports_that_a_server_came_back():
    lines = []
    text = scenario(REMOVALS["running-follower"], "product: nomad")
    run_simulated(parse(text, "x.yaml"), 1, lambda line: lines.append(line.text))
    assert sum("Nomad re-added" in line for line in lines) == 1


def test_files_that_were_saved_earlier_keep_the_safeguards():
    text = scenario(REMOVALS["running-follower"], "product: nomad")
    saved = f"# To replay: raftsim run x.yaml -seed=1\n{text}"
    for old in (saved, as_run_by("0.6.0", text), write(read(saved), ["Shrunk again"])):
        assert "the leader re-adds a running server" in problem_of(old)
        assert parse(old, "x.yaml").cluster.raft_protocol == 2


def test_only_a_model_can_run_without_the_safeguards():
    with pytest.raises(BadScenario, match="always have their safeguards"):
        parse(scenario("", "safeguards: false"), "x.yaml")
