"""Check the manual's tables of runbook steps, operator shorthand, and example plans."""

from pathlib import Path

import pytest

from raftsim.cli.main import main
from raftsim.products.registry import PRODUCTS
from raftsim.scenario.language.operator_shorthand import STEPS
from tests.docs.pages import DOCS
from tests.docs.tables import REFERENCE, marked, table, tables

GUIDE = DOCS / "how-to" / "check-a-maintenance-plan.md"
PAGE = REFERENCE / "maintenance-plans.md"
MODEL = """\
name: example
cluster:
  product: {product.key}
  version: {version}
  heartbeat: {product.heartbeat}
  election: [{product.election[0]}, {product.election[1]}]
  leader: a
  nodes: [{nodes}]
steps:
  - until: {{leader: one}}
"""


def test_steps_have_commands_for_the_listed_products() -> None:
    (shown,) = tables(PAGE, "Commands for each product")
    listed = {
        (f"{step} removed" if "has left" in steps else step, title)
        for steps, titles in shown.rows
        for step in marked(steps)
        for title in titles.split(", ")
    }
    assert listed == {
        (step.removesuffix(" voter"), product.title)
        for product in PRODUCTS.values()
        for step, commands in product.commands.items()
        if commands and not product.fork_of
    }


def test_shorthand_matches_its_expansion() -> None:
    (words,) = tables(PAGE, "Plan steps")
    assert {row[0].strip("`"): row[1].strip("`") for row in words.rows} == {
        word: "; ".join(steps) for word, steps in STEPS.items()
    }


@pytest.mark.integration
@pytest.mark.parametrize(
    ("task", "product", "version"),
    [
        ("Replace every server", "nomad", "1.11.3"),
        ("Move to a new zone", "consul", "1.20.1"),
        ("Scale down to three", "vault", "2.0.1"),
        ("Upgrade or restart every server", "etcd", "3.5.17"),
    ],
)
def test_example_plan_is_safe(
    task: str, product: str, version: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    examples = table(GUIDE, "Example plans")
    servers, steps = examples.column("Servers")[task], examples.column("Steps")[task]
    nodes = ", ".join(f"{{id: {name}, zone: rome}}" for name in "abcde"[: int(servers)])
    network = "network: {zones: {rome-lima: {delay: 90ms}}}\n" if "lima" in steps else ""
    model = tmp_path / "model.yaml"
    model.write_text(MODEL.format(product=PRODUCTS[product], version=version, nodes=nodes) + network)

    assert main(["plan", str(model), f"-do={steps.strip('`')}", "-seeds=1", "-j=1"]) == 0
    assert not network or "If all of zone rome fails before step 1, writes stop." in capsys.readouterr().out
