"""A user's property tests. `test_hypothesis_versions.py` runs them with other versions of Hypothesis."""

from dataclasses import dataclass, field
from typing import Annotated

import pytest
from hypothesis import Phase, given, settings
from hypothesis.stateful import initialize, rule, run_state_machine_as_test
from msgspec import Meta

from raftsim.replicated import Replicated, command, query
from raftsim.testing import ClusterSettings, ClusterStateMachine, clusters, faults, on_every_replica

SHORT = {"max_examples": 4, "derandomize": True, "database": None, "deadline": None}


def short(test, **changes):
    return settings(test.TestCase.settings, **SHORT | {"stateful_step_count": 5} | changes)


class LossyCluster(ClusterStateMachine):
    cluster_settings = ClusterSettings(loss="1%")


TestLossyCluster = LossyCluster.TestCase
TestLossyCluster.settings = short(LossyCluster)


class OwnRules(ClusterStateMachine):
    inject_fault = change_membership = recover = write_variable = read_variable = None


@dataclass
class Labels(Replicated):
    labels: dict[str, str] = field(default_factory=dict)

    @command
    def label(self, key: Annotated[str, Meta(pattern=r"^k\S+$")], text: str, copies: int, weight: float) -> None:
        self.labels[key] = f"{text} {copies} {weight}"

    @query
    def count(self) -> int:
        return len(self.labels)


class Labeling(OwnRules):
    machine = Labels
    derive_calls = True

    @on_every_replica
    def keys_match(self, labels):
        assert all(key.startswith("k") for key in labels.labels)


TestLabeling = Labeling.TestCase
TestLabeling.settings = short(Labeling, max_examples=15, stateful_step_count=8)


def test_failure_is_shrunk_and_saved(tmp_path):
    class Wrong(OwnRules):
        failure_directory = tmp_path

        @initialize()
        def choose_key(self):
            self.key = "order"

        @rule()
        def order(self):
            self.cluster.write(self.key, "placed").unwrap()
            assert self.cluster.value(self.key) == "shipped"

    with pytest.raises(AssertionError, match="shipped"):
        run_state_machine_as_test(Wrong, settings=short(Wrong, max_examples=50, phases=[Phase.generate, Phase.shrink]))
    assert "placed" in (tmp_path / "Wrong.yaml").read_text()


@settings(**SHORT)
@given(clusters(), faults(3))
def test_strategies(cluster, steps):
    for step in steps:
        cluster.fault(step)
    cluster.repair()
    assert cluster.write("a", "b").ok
