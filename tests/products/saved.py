"""Shortcuts from saved output to a cluster, a scenario, and a summary, as `raftsim twin` takes them."""

from raftsim.ops.twin.cluster_model import build_model
from raftsim.ops.twin.model_summary import summary
from raftsim.ops.twin.twin_scenario import format_scenario
from raftsim.products.merge_outputs import merge
from raftsim.products.observed_cluster import Observed
from raftsim.products.read_output import read_outputs
from raftsim.scenario.language.load import parse
from raftsim.scenario.model.scenario_model import ScenarioCluster


def read(*texts: str) -> Observed:
    return merge([output for text in texts for output in read_outputs(text)])


def scenario_of(observed: Observed, name: str = "mine", source: str = "saved.txt") -> str:
    return format_scenario(build_model(observed), name, source)


def model_of(*texts: str) -> ScenarioCluster:
    return parse(scenario_of(read(*texts)), "mine.yaml").cluster


def summary_of(*texts: str) -> str:
    return "\n".join(summary(build_model(read(*texts))))
