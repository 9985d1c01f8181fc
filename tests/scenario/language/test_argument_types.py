"""The types of conditions and top-level keys match the language, and mypy rejects a misspelled key."""

import re
import subprocess
import sys
from typing import get_args, get_type_hints, is_typeddict

import pytest

from raftsim.scenario import Condition, FinalCondition
from raftsim.scenario.language.head_types import HeadWithMachine
from raftsim.scenario.language.read_conditions import condition_schema
from raftsim.scenario.language.read_scenario import KEYS
from tests.docs.pages import REPOSITORY

# Each `?` marks a key that's misspelled in one copy of the program.
PROGRAM = """\
from raftsim.scenario import Cluster, Condition
from raftsim.testing import ClusterStateMachine, clusters

cluster = Cluster.simulated(network?={"loss": "1%"})
Cluster.launch("live", cluster={"nodes?": 5, "election": ["1s", 2]})
Cluster.live(clients=[{"name": "app", "mix": {"get?": 1}}])
clusters(settings={"autopilot?": True})
cluster.until({"leader": "one", "not?": ["n1"]})
cluster.holds({"voters?": ">= 3"})
cluster.run(1, throughout=[{"term?": "unchanged"}])
cluster.expect({"acked": "present"}, {"linearizable?": True})
healthy: Condition = {"converged?": True}
cluster.check(healthy)

class Lossy(ClusterStateMachine):
    head = {"network": {"loss?": "1%"}}
"""


def typed_keys(hint, path=()):
    if is_typeddict(hint):
        for key, value in get_type_hints(hint).items():
            yield (*path, key)
            yield from typed_keys(value, (*path, key))
    for argument in get_args(hint):
        yield from typed_keys(argument, path)


def schema_keys(schema, path=()):
    for key, value in schema.get("properties", {}).items():
        yield (*path, key)
        yield from schema_keys(value, (*path, key))
    for part in (*schema.get("anyOf", ()), schema.get("items"), schema.get("additionalProperties")):
        if isinstance(part, dict):
            yield from schema_keys(part, path)


@pytest.mark.parametrize(("hint", "final"), [(Condition, False), (FinalCondition, True)])
def test_conditions_have_every_key(hint, final):
    assert set(typed_keys(hint)) == set(schema_keys(condition_schema(final=final)))


def test_head_has_every_key():
    keys = {key: schema for key, schema in KEYS.items() if key not in ("steps", "vary")}
    keys |= {"background": {}, "always": condition_schema(final=False), "expect": condition_schema(final=True)}
    assert set(typed_keys(HeadWithMachine)) == set(schema_keys({"properties": keys}))


@pytest.mark.integration
def test_misspelled_keys_are_type_errors(tmp_path):
    pytest.importorskip("mypy")
    (tmp_path / "right.py").write_text(PROGRAM.replace("?", ""), encoding="utf-8")
    (tmp_path / "wrong.py").write_text(PROGRAM.replace("?", "x"), encoding="utf-8")
    command = [sys.executable, "-m", "mypy", "--strict", f"--cache-dir={tmp_path / 'cache'}", *tmp_path.glob("*.py")]

    result = subprocess.run(command, cwd=REPOSITORY, capture_output=True, text=True, check=False)

    expected = {f"wrong.py:{number}" for number, line in enumerate(PROGRAM.splitlines(), 1) if "?" in line}
    assert set(re.findall(r"(\w+\.py:\d+): error:", result.stdout)) == expected, result.stdout + result.stderr
