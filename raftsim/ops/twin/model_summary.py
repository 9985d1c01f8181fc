"""Summarize a model for the terminal: the cluster's state, the assumptions, and what's missing."""

from collections.abc import Callable, Iterator
from typing import Final

from raftsim.base.phrases import counted
from raftsim.ops.twin.cluster_model import ClusterModel, Uncertainty
from raftsim.products.facts import Product
from raftsim.products.log_lag import lag_of, newest_index
from raftsim.products.observed_cluster import Server
from raftsim.trace.sentences import printable

_MAX_ERRORS: Final = 3
_MAX_ERROR_CHARS: Final = 200
_UNCERTAINTIES: Final = {
    Uncertainty.NOT_LISTED: "the input doesn't list the Raft members",
    Uncertainty.CONFLICT: "the outputs disagree about the members or their votes",
    Uncertainty.SPLIT: "the servers may form more than one cluster",
    Uncertainty.NO_LEADER: "the cluster has no leader, so its list of members may be out of date",
}


def describe_size(model: ClusterModel) -> str:
    """Return a phrase such as "3 servers, 2 voters"."""
    servers = model.observed.servers
    if model.uncertainty:
        return f"{counted(len(servers), 'server')} seen, membership unknown"
    voter_count = sum(server.voter is True for server in servers)
    return f"{counted(len(servers), 'server')}, {counted(voter_count, 'voter')}"


def summary(model: ClusterModel) -> Iterator[str]:
    """Yield the lines that follow the headline."""
    observed = model.observed
    yield f"Found: {', '.join(_findings(model))}"
    if numbered := list(_numbered_servers(model)):
        yield "The input doesn't name these servers, so the model numbers them:"
        yield from (f"    {line}" for line in numbered)
    yield "Assumed:"
    for assumption in _assumptions(model):
        yield f"    {assumption}"
    for error in list(dict.fromkeys(observed.errors))[:_MAX_ERRORS]:
        yield f"Warning: the input contains an error message: {printable(error[:_MAX_ERROR_CHARS])}"
    for warning in observed.warnings:
        yield f"Warning: {printable(warning)}"
    for alarm in observed.alarms:
        yield f"Warning: the {alarm} alarm is active, so the cluster rejects writes."
    if model.uncertainty:
        yield f"Warning: {_UNCERTAINTIES[model.uncertainty]}."
    if model.uncertainty is Uncertainty.SPLIT:
        yield "'raftsim plan' can't tell whether a plan is safe. Diagnose the cluster first:"
        yield "    raftsim why"
    elif model.uncertainty:
        yield "'raftsim plan' can't tell whether a plan is safe. Run 'raftsim twin' again with the current output of:"
        yield f"    {observed.facts.members}"


def _findings(model: ClusterModel) -> Iterator[str]:
    yield model.observed.product
    yield f"leader {model.leader}" if model.leader else "no known leader"
    for name in _names(model, lambda server: bool(server.sealed)):
        yield f"{name} sealed"
    for name in _names(model, lambda server: server.up is False and not server.sealed and not server.assumption):
        yield f"{name} down"


def _numbered_servers(model: ClusterModel) -> Iterator[str]:
    """Identify each server whose name was made up, because a real server may have the same name."""
    for server in model.servers:
        address = server.address or next(iter(server.endpoints), "")
        if address and not server.name:
            yield f"{model.names[server.id]} is at {printable(address)}."


def _assumptions(model: ClusterModel) -> Iterator[str]:
    product = model.observed.facts
    if model.observed.product_assumed:
        yield f"The product is {product.title}. If it isn't, pass -product."
    for server in model.servers:
        if server.up is False and server.assumption and not server.sealed:
            yield f"{model.names[server.id]} is down, because {printable(server.assumption)}."
    if names := _names(model, lambda server: server.up is None and not server.sealed):
        advice = f"add the output of {_health_commands(product)}"
        if model.observed.is_diagnosed or model.observed.warnings:
            advice = "resolve what 'raftsim why' reports, and create the model again"
        yield f"These servers are up: {', '.join(names)}. To confirm that, {advice}."
    if not model.observed.is_diagnosed:
        yield from _assumed_progress(model)
    if names := _names(model, lambda server: server.voter is None):
        yield f"These servers are voters: {', '.join(names)}."
    if model.omitted:
        yield f"The model doesn't need {counted(model.omitted, 'non-voter')} that it has no room for."
    if product.older and not product.version:
        yield "The servers run the newest release."
    if product.has_autopilot and model.observed.autopilot is None:
        yield f"Autopilot has its default settings. To confirm that, run '{product.autopilot_command}'."
    yield f"The timeouts are the defaults for {product.timeouts_source}."
    if model.observed.delay_s is None:
        yield "A message takes 0.5 to 2 ms."


def _health_commands(product: Product) -> str:
    """Quote the command that shows every server's health. If the version is unknown, also cover older releases."""
    if product.all_statuses:
        return f"'{product.all_statuses}'"
    alternatives = (
        f"'{older.facts['health']}' before {product.title} {'.'.join(map(str, older.release))}"
        for older in product.older
        if "health" in older.facts and not product.version
    )
    return ", or ".join([f"'{product.health}'", *alternatives])


def _assumed_progress(model: ClusterModel) -> Iterator[str]:
    """Describe the followers that saved output shows as running, but not as caught up."""
    if names := _names(model, lambda server: _is_running_follower(server) and server.log_index is None):
        yield f"These servers keep up with the leader, although the input has no index for them: {', '.join(names)}."
    newest = newest_index(model.servers)
    for server in filter(_is_running_follower, model.servers):
        if lag := lag_of(server, newest):
            yield f"{model.names[server.id]} keeps up with the leader, although its index trails by {lag}."


def _is_running_follower(server: Server) -> bool:
    return bool(server.up) and not server.leader and not server.sealed


def _names(model: ClusterModel, matches: Callable[[Server], bool]) -> list[str]:
    return [model.names[server.id] for server in model.servers if matches(server)]
