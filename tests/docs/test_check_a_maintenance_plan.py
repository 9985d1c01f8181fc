"""Check the tables in the maintenance guide against the runbook commands and the operator shorthand."""

from __future__ import annotations

from raftsim.products.registry import PRODUCTS
from raftsim.scenario.language.operator_shorthand import STEPS
from tests.docs.pages import DOCS
from tests.docs.tables import tables

PAGE = DOCS / "how-to" / "check-a-maintenance-plan.md"


def test_commands_match_the_runbook() -> None:
    (commands,) = tables(PAGE, "Commands for each product")
    products = {product.title: product.commands for product in PRODUCTS.values() if not product.fork_of}
    assert products.keys() == set(commands.heading[1:])
    shown = {
        row[0].strip("`").replace(" d", "", 1): dict(zip(commands.heading[1:], row[1:], strict=True))
        for row in commands.rows
    }
    steps = {step for known in products.values() for step in known}
    assert shown == {
        step: {
            title: ", then ".join(known.get(step, ())).format(name="d", id="ID") for title, known in products.items()
        }
        for step in steps
    }


def test_shorthand_matches_its_expansion() -> None:
    (words,) = tables(PAGE, "3. Check the plan")
    assert {row[0].strip("`"): row[1].strip("`") for row in words.rows} == {
        word: "; ".join(steps) for word, steps in STEPS.items()
    }
