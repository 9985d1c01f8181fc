"""A pasted output yields exactly the cluster that was rendered, or an error. It never yields another cluster.

The exception is a truncated ID, name, or address in a format with one field per line, which still looks valid.
"""

import json
import re
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from raftsim.products.observed_cluster import Unreadable
from raftsim.products.read_output import read_outputs
from raftsim.scenario.model.scenario_model import ScenarioCluster
from tests.depth import scaled
from tests.products.rendering import MEMBER_LISTS, STATE_REPORTS, Members, Render, clusters
from tests.products.saved import model_of

PER_FORMAT = settings(max_examples=scaled(10))
ACROSS_FORMATS = settings(max_examples=scaled(100))
FIELD_PER_LINE_FORMATS = {"autopilot_state", "vault_peers_yaml", "vault_state_yaml", "members_fields"}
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


def any_format(*tables: dict[str, list[Render]]) -> st.SearchStrategy[tuple[str, Render]]:
    return st.sampled_from([(product, render) for table in tables for product in table for render in table[product]])


def paste(data: st.DataObject, *outputs: str) -> str:
    """Return the outputs as a terminal session, with noise that doesn't change their meaning."""
    prompt = data.draw(st.sampled_from(PROMPTS))
    session = "".join(f"{prompt}./show --address=https://10.0.0.1:1 --verify=true\n{output}" for output in outputs)
    lines = ["Here's what I get:", "```console", *f"{session}{prompt}".split("\n"), "```"]
    for interruption in data.draw(st.lists(st.sampled_from(INTERRUPTIONS), max_size=3)):
        lines.insert(data.draw(st.integers(0, len(lines))), interruption)
    decorate = data.draw(st.sampled_from(DECORATIONS))
    return data.draw(st.sampled_from(["\n", "\r\n", "\r\r\n"])).join(map(decorate, lines))


def mangled_copies(data: st.DataObject, text: str) -> list[str]:
    """Return copies of `text` with wrapped or truncated lines, or with a prefix on one line."""
    lines = text.splitlines()
    chosen = data.draw(st.sampled_from([number for number, line in enumerate(lines) if len(line) > 1]))
    line = lines[chosen]
    # Favor cuts near the end of the line, because the remainder is the most likely to look valid.
    width = len(line) - data.draw(st.integers(1, max(1, len(line.lstrip()) - 1)))
    replacements = [line[:width], f"{line[:width]}\n{line[width:]}", f"{line[:width]}...", f"# {line}", f"1. {line}"]
    copies = [[*lines[:chosen], replacement, *lines[chosen + 1 :]] for replacement in replacements]
    copies.append([line[:width] for line in lines])
    copies.append([line[start : start + width] for line in lines for start in range(0, len(line), width)])
    return ["\n".join(copy) for copy in copies]


def accepted_models(texts: Iterable[str]) -> Iterator[ScenarioCluster]:
    for text in texts:
        with suppress(Unreadable):
            yield model_of(text)


def assert_has_members(cluster: ScenarioCluster, members: Members) -> None:
    assert cluster.membership_known
    modeled = [
        (cluster.real_id(name), cluster.product_names[name], cluster.identities[name].address) for name in cluster.names
    ]
    assert modeled == [(member.id, member.name, member.address) for member in members]
    assert [name not in cluster.non_voters for name in cluster.names] == [member.voter for member in members]


def assert_has_truncated_members(cluster: ScenarioCluster, members: Members) -> None:
    """Check the members, but accept any prefix of an ID, name, or address."""
    for name, member in zip(cluster.names, members, strict=True):
        assert (name not in cluster.non_voters) == member.voter
        assert member.name.startswith(cluster.product_names.get(name, "").removesuffix("..."))
        if name in cluster.identities:  # An invalid address is dropped.
            assert member.address.startswith(cluster.identities[name].address.removesuffix("..."))
        id = cluster.real_id(name).removesuffix("...")
        assert member.id.startswith(id) or str(int(member.id, 16)).startswith(str(int(id, 16)))  # etcd's decimal IDs


def assert_hides_no_failure(cluster: ScenarioCluster, members: Members) -> None:
    for name, member in zip(cluster.names, members, strict=True):
        assert member.up or name in cluster.down or name in cluster.assumed_up


@formats(MEMBER_LISTS)
@PER_FORMAT
@given(data=st.data())
def test_member_list_is_read_exactly(product: str, render: Render, data: st.DataObject) -> None:
    members = data.draw(clusters(product))
    cluster = model_of(paste(data, render(members)))
    assert cluster.product.title == product
    assert_has_members(cluster, members)
    assert_hides_no_failure(cluster, members)
    assert not cluster.assumed_voters


@formats(STATE_REPORTS)
@PER_FORMAT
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
@PER_FORMAT
@given(data=st.data())
def test_state_report_alone_leaves_the_membership_unknown(product: str, render: Render, data: st.DataObject) -> None:
    cluster = model_of(paste(data, render(data.draw(clusters(product)))))
    assert (cluster.product.title, cluster.membership_known) == (product, False)


@ACROSS_FORMATS
@given(data=st.data())
def test_mangled_member_list_is_rejected_or_keeps_every_member(data: st.DataObject) -> None:
    product, render = data.draw(any_format(MEMBER_LISTS))
    members = data.draw(clusters(product))
    for cluster in accepted_models(mangled_copies(data, render(members))):
        if cluster.membership_known and not cluster.assumed_voters:
            if render.__name__ in FIELD_PER_LINE_FORMATS:
                assert_has_truncated_members(cluster, members)
            else:
                assert_has_members(cluster, members)
            assert_hides_no_failure(cluster, members)


@ACROSS_FORMATS
@given(data=st.data())
def test_mangled_state_report_hides_no_failure(data: st.DataObject) -> None:
    product, render = data.draw(any_format(STATE_REPORTS))
    members = data.draw(clusters(product))
    member_list = MEMBER_LISTS[product][0](members)
    for cluster in accepted_models(f"{member_list}$ next\n{copy}" for copy in mangled_copies(data, render(members))):
        if cluster.membership_known:
            assert_has_members(cluster, members)
            assert_hides_no_failure(cluster, members)


@ACROSS_FORMATS
@given(data=st.data())
def test_any_edit_yields_a_valid_model_or_an_error(data: st.DataObject) -> None:
    product, render = data.draw(any_format(MEMBER_LISTS, STATE_REPORTS))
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
def test_filtered_list_may_lack_members(command: str, *, lists_members: bool) -> None:
    row = "8211f1d0f64f3269, started, infra1, http://10.0.0.1:2380, http://10.0.0.1:2379, false"
    (output,) = read_outputs(f"$ {command}\n{row}\n")
    assert output.lists_members == lists_members


@pytest.mark.parametrize("separator", ["", "|---|---|---|---|---|---|\n"])
def test_etcd_tables_without_borders(separator: str) -> None:
    rows = (f"| {n}a | started | e{n} | http://e{n}:2380 | http://e{n}:2379 | false |\n" for n in (1, 2, 3))
    members = f"| ID | STATUS | NAME | PEER ADDRS | CLIENT ADDRS | IS LEARNER |\n{separator}{''.join(rows)}"
    health = "| ENDPOINT | HEALTH | TOOK | ERROR |\n| http://e3:2379 | false | 5s | context deadline exceeded |\n"
    cluster = model_of(members + health)
    assert (cluster.names, cluster.down) == (("e1", "e2", "e3"), ("e3",))


@pytest.mark.parametrize(("fields", "unknown"), [({}, ("a", "b")), ({"isLearner": True}, ())])
def test_hex_member_list_may_hide_learners(fields: dict[str, bool], unknown: tuple[str, ...]) -> None:
    members = [{"ID": "1a", "name": "a"}, {"ID": "2b", "name": "b", **fields}]
    assert model_of(json.dumps({"header": {"raft_term": 2}, "members": members})).assumed_voters == unknown
