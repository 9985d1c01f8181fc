"""The tables of the page on maintenances have the commands of the runbook, and the words of operators."""

from __future__ import annotations

from raftsim.products.registry import PRODUCTS
from raftsim.scenario.language.operator_words import STEPS
from tests.docs.pages import DOCS
from tests.docs.tables import tables

PAGE = DOCS / "how-to" / "check-a-maintenance-plan.md"


def test_the_commands_are_those_of_the_runbook() -> None:
    (commands,) = tables(PAGE, "Plans for Nomad, Consul, Vault and etcd")
    products = {product.title: product.commands for product in PRODUCTS.values()}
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


def test_the_words_of_operators() -> None:
    (words,) = tables(PAGE, "Check a plan")
    assert {row[0].strip("`"): row[1].strip("`") for row in words.rows} == {
        word: "; ".join(steps) for word, steps in STEPS.items()
    }
