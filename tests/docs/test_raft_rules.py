"""The table of Raft's rules is complete, and each row's mutant fails that row's check."""

import re
from contextlib import closing
from dataclasses import replace

import pytest

from raftsim.bughunt.mutants.catalogue import CATALOGUE
from raftsim.bughunt.mutants.run_reproducer import reproducer_file, run_reproducer_with_mutant
from raftsim.bughunt.mutants.run_with_mutant import MutatedPackage
from raftsim.storm.raft_rules.rule import RULES
from tests.docs.tables import REFERENCE, marked, table

PAGE = REFERENCE / "raft-rules.md"
TABLES = {check: table(PAGE, f"`{check}`") for check in re.findall(r"(?m)^### `(.+)`$", PAGE.read_text())}
ROWS = [(check, *row) for check, found in TABLES.items() for row in found.column("Mutant").items()]
CHECKS = {rule.removesuffix("*"): check for check, rule, _ in ROWS}
MUTANTS = {rule.removesuffix("*"): marked(cell)[0] for _, rule, cell in ROWS}


def failure_with_rules(id, monkeypatch):
    """Return the check and the message with which a mutant's reproducer fails if the rules are on."""
    mutant = CATALOGUE[id]
    if mutant.reproducer is not None:
        return run_reproducer_with_mutant(id, [0])[0]
    with closing(MutatedPackage(id)) as package:
        all_rules = package.module("storm.all_rules")  # Otherwise, an invariant in the same turn would come first.
        monkeypatch.setattr(all_rules, "_report_after_turn", lambda world, broken: world.violations.append(broken))
        scenario = package.module("scenario.language.load").load(str(reproducer_file(mutant)))
        scenario = replace(scenario, cluster=replace(scenario.cluster, check_rules=True))
        report = package.module("scenario.runner").run_simulated(scenario, 0, lambda _: None, digested=False)
    return report.failed_check, report.reason


def test_table_lists_every_rule():
    listed = {name: check for name, check in CHECKS.items() if check.endswith(" rules")}
    assert listed == {rule.name: rule.check for rule in RULES}


@pytest.mark.parametrize("rule", RULES, ids=lambda rule: rule.name)
def test_rule_reports_its_mutant(rule, monkeypatch):
    check, message = failure_with_rules(MUTANTS[rule.name], monkeypatch)
    assert check == rule.check
    assert message.endswith(f"(rule: {rule.name})")


def test_other_checks_are_those_of_their_mutants():
    others = {name: check for name, check in CHECKS.items() if not check.endswith(" rules")}
    assert others == {name: CATALOGUE[MUTANTS[name]].failed_check for name in others}
