"""A pasted output yields exactly the cluster that was rendered, or an error. It never yields another cluster."""

from __future__ import annotations

import re
from collections.abc import Callable

import pytest
from hypothesis import given
from hypothesis import strategies as st

from raftsim.products.observed_cluster import Unreadable
from raftsim.products.read_output import read_outputs
from raftsim.scenario.model.scenario_model import ScenarioCluster
from tests.products.rendering import MEMBER_LISTS, STATE_REPORTS, Members, Render, clusters
from tests.products.saved import model_of

PROMPTS = ["$ ", "ann@ops-1:~$ ", "[root@ops-1 ~]# ", "PS C:\\Users\\ann> ", "(prod) ann@mac ~ % ", "/ # "]
INTERRUPTIONS = [
    "",
    '{"level":"warn","ts":"2026-01-02T03:04:05Z","msg":"retrying","target":"etcd-endpoints://10.0.0.1:2379"}',
    "2026-01-02T03:04:05.678Z [WARN]  agent: the certificate expires soon: address=10.0.0.1:8501",
    "WARNING! VAULT_ADDR and -address unset. Defaulting to https://127.0.0.1:8200.",
    "Error: unhealthy cluster",
]
DECORATIONS: list[Callable[[str], str]] = [
    lambda line: line,
    lambda line: f"\x1b[0m\x1b[1;32m{line}\x1b[0m",
    lambda line: f"> > {line}",
    lambda line: f"    {line}  ",
    lambda line: f"2026-01-02T03:04:05.6789012Z {line}",
    lambda line: line.replace("  ", "\N{NO-BREAK SPACE} "),
]


def formats(table: dict[str, list[Render]]) -> pytest.MarkDecorator:
    cases = [
        pytest.param(product, render, id=f"{product}-{number}-{render.__name__}")
        for product, renders in table.items()
        for number, render in enumerate(renders)
    ]
    return pytest.mark.parametrize(("product", "render"), cases)


def paste(data: st.DataObject, *outputs: str) -> str:
    """Return the outputs as a terminal session, with noise that doesn't change their meaning."""
    prompt = data.draw(st.sampled_from(PROMPTS))
    session = "".join(f"{prompt}./show --address=https://10.0.0.1:1 --verify=true\n{output}" for output in outputs)
    lines = ["Here's what I get:", "```console", *f"{session}{prompt}".split("\n"), "```"]
    for interruption in data.draw(st.lists(st.sampled_from(INTERRUPTIONS), max_size=3)):
        lines.insert(data.draw(st.integers(0, len(lines))), interruption)
    decorate = data.draw(st.sampled_from(DECORATIONS))
    return data.draw(st.sampled_from(["\n", "\r\n", "\r\r\n"])).join(map(decorate, lines))


def damage(data: st.DataObject, text: str) -> str:
    """Wrap or truncate the lines, or put a mark in front of one."""
    lines = text.splitlines()
    chosen = data.draw(st.sampled_from([number for number, line in enumerate(lines) if len(line) > 1]))
    line = lines[chosen]
    width = data.draw(st.integers(len(line) - len(line.lstrip()) + 1, len(line)))
    replacements = [line[:width], f"{line[:width]}\n{line[width:]}", f"{line[:width]}...", f"# {line}", f"1. {line}"]
    damaged = [[*lines[:chosen], replacement, *lines[chosen + 1 :]] for replacement in replacements]
    damaged.append([line[:width] for line in lines])
    damaged.append([line[start : start + width] for line in lines for start in range(0, len(line), width)])
    return "\n".join(data.draw(st.sampled_from(damaged)))


def assert_has_members(cluster: ScenarioCluster, members: Members) -> None:
    assert cluster.membership_known
    modeled = [
        (cluster.real_id(name), cluster.product_names[name], cluster.identities[name].address) for name in cluster.names
    ]
    assert modeled == [(member.id, member.name, member.address) for member in members]
    assert [name not in cluster.non_voters for name in cluster.names] == [member.voter for member in members]


def assert_hides_no_failure(cluster: ScenarioCluster, members: Members) -> None:
    for name, member in zip(cluster.names, members, strict=True):
        assert member.up or name in cluster.down or name in cluster.assumed_up


@formats(MEMBER_LISTS)
@given(data=st.data())
def test_member_list_is_read_exactly(product: str, render: Render, data: st.DataObject) -> None:
    members = data.draw(clusters(product))
    cluster = model_of(paste(data, render(members)))
    assert cluster.product.title == product
    assert_has_members(cluster, members)
    assert_hides_no_failure(cluster, members)
    assert not cluster.assumed_voters


@formats(STATE_REPORTS)
@given(data=st.data())
def test_state_report_completes_a_member_list(product: str, render: Render, data: st.DataObject) -> None:
    members = data.draw(clusters(product))
    member_list = data.draw(st.sampled_from(MEMBER_LISTS[product]))(members)
    cluster = model_of(paste(data, *data.draw(st.permutations([member_list, render(members)]))))
    assert_has_members(cluster, members)
    for name, member in zip(cluster.names, members, strict=True):
        if name not in cluster.assumed_up:
            assert (name not in cluster.down) == member.up
        else:  # only Vault omits the servers that are down
            assert (render.__name__, member.up) == ("vault_members", False)


@formats(STATE_REPORTS)
@given(data=st.data())
def test_state_report_alone_leaves_the_membership_unknown(product: str, render: Render, data: st.DataObject) -> None:
    cluster = model_of(paste(data, render(data.draw(clusters(product)))))
    assert (cluster.product.title, cluster.membership_known) == (product, False)


@formats(MEMBER_LISTS)
@given(data=st.data())
def test_damaged_member_list_is_exact_or_rejected(product: str, render: Render, data: st.DataObject) -> None:
    members = data.draw(clusters(product))
    try:
        cluster = model_of(damage(data, render(members)))
    except Unreadable:
        return
    if cluster.membership_known and not cluster.assumed_voters:
        assert_has_members(cluster, members)
        assert_hides_no_failure(cluster, members)


@formats(STATE_REPORTS)
@given(data=st.data())
def test_damaged_state_report_hides_no_failure(product: str, render: Render, data: st.DataObject) -> None:
    members = data.draw(clusters(product))
    member_list = MEMBER_LISTS[product][0](members)
    try:
        cluster = model_of(f"{member_list}$ next\n{damage(data, render(members))}")
    except Unreadable:
        return
    if cluster.membership_known:
        assert_has_members(cluster, members)
        assert_hides_no_failure(cluster, members)


@formats({product: MEMBER_LISTS[product] + STATE_REPORTS[product] for product in MEMBER_LISTS})
@given(data=st.data())
def test_any_edit_yields_a_valid_model_or_an_error(product: str, render: Render, data: st.DataObject) -> None:
    tokens = re.split(r"(\W)", render(data.draw(clusters(product))))
    replacements = st.one_of(st.text(max_size=5), st.sampled_from([*tokens, "9" * 5000, "\u00b2", "null", "[]"]))
    tokens[data.draw(st.integers(0, len(tokens) - 1))] = data.draw(replacements)
    try:
        model_of("".join(tokens))
    except Unreadable:
        return


@pytest.mark.parametrize(
    ("command", "lists_members"),
    [
        ("etcdctl member list | head -1", False),
        ("etcdctl member list 2>&1 |grep -v infra2", False),
        ("etcdctl member list | tee members.txt", True),
        ("kubectl exec $(kubectl get pods -o name | head -1) -- etcdctl member list", True),
    ],
)
def test_a_filtered_list_may_lack_members(command: str, *, lists_members: bool) -> None:
    row = "8211f1d0f64f3269, started, infra1, http://10.0.0.1:2380, http://10.0.0.1:2379, false"
    (output,) = read_outputs(f"$ {command}\n{row}\n")
    assert output.lists_members == lists_members
