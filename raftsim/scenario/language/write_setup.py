"""Expresses a swarm run's setup as the sections of a scenario."""

from math import inf
from typing import Any

from raftsim.scenario.language.read_settings import SETTINGS
from raftsim.scenario.language.yaml_output import Document, duration
from raftsim.server.faults.delays import Delay, Exponential, LongTail, Normal, Uniform
from raftsim.server.faults.link_model import NetworkModel
from raftsim.sim.disk import DiskModel
from raftsim.storm.run_setup import Setup


def scenario_head(setup: Setup) -> Document:
    """Return the sections of a scenario that reproduce a storm's cluster, settings, network, and disks."""
    settings = setup.settings
    times = (settings.election_timeout_min_s, settings.election_timeout_max_s)
    cluster = {
        "nodes": setup.servers,
        "election": [duration(time) for time in times],
        "heartbeat": duration(settings.heartbeat_interval_s),
        "prevote": settings.pre_vote,
        "check_quorum": settings.check_quorum,
        "raft_protocol": setup.raft_protocol,
        "pings": setup.pings,
    }
    settings_by_class = {type(part): part for part in (settings, setup.node_settings)}
    overrides = {}
    for key, (settings_class, field, _) in SETTINGS.items():
        value = getattr(settings_by_class[settings_class], field)
        if value != getattr(settings_class(), field):
            overrides[key] = duration(value) if field.endswith("_s") else value
    return {
        "cluster": cluster,
        **({"settings": overrides} if overrides else {}),
        "network": network_section(setup.network),
        "disks": _disks(setup.disk),
    }


def network_section(model: NetworkModel) -> Document:
    rates = {"loss": model.loss, "duplicate": model.duplicate}
    network = {"delay": _delay(model.delay), **{key: rate for key, rate in rates.items() if rate}}
    if model.fifo:
        network["reorder"] = False
    if model.bytes_per_s < inf:
        network["bandwidth"] = f"{model.bytes_per_s * 8 / 1000:g}kbit"
        network["queue_bytes"] = model.queue_bytes
    return network


def _delay(delay: Delay) -> Any:
    if isinstance(delay, Uniform):
        return [duration(delay.min_s), duration(delay.max_s)]
    if isinstance(delay, Normal):
        return {"normal": [duration(delay.mean_s), duration(delay.stddev_s)]}
    if isinstance(delay, LongTail):
        return {"long_tail": [duration(delay.median_s), duration(delay.p99_s)]}
    assert isinstance(delay, Exponential)
    return {"exp": duration(delay.mean_s)}


def _disks(model: DiskModel) -> Document:
    return {
        "sync": [duration(model.sync_min_s), duration(model.sync_max_s)],
        "save": [duration(model.save_min_s), duration(model.save_max_s)],
        "form": model.form,
    }
