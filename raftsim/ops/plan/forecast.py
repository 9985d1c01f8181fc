"""Predicts the membership after a step without simulating it. Tests compare the result with simulated clusters."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from typing import Any, Final

from raftsim.products.facts import RAFTSIM, Change, Membership, Product
from raftsim.products.registry import PRODUCTS
from raftsim.raft.change_ops import LEARNER, REMOVE, VOTER
from raftsim.scenario.language.yaml_output import Step, verb_of
from raftsim.scenario.model.operator_calls import CHANGES
from raftsim.scenario.model.scenario_model import ScenarioCluster

_ENDS: Final = frozenset({"stop", "crash", "wipe"})
_STARTS: Final = frozenset({"start", "restart"})
_OPS: Final = {"remove": "remove", "promote": "voter", "demote": "non-voter"}
_KNOWN: Final = frozenset({"join", "leave", "change", "disk", "transfer", "readdress", *_ENDS, *_STARTS, *_OPS})
_DEADLY: Final = frozenset({"fail", "read_only", "fill"})  # disk faults that end a server at its next write


class Unforeseen(Exception):
    """The effect of this step depends on the run, such as that of `stop leader`."""


@dataclass(frozen=True, slots=True)
class Forecast:
    """`down`: servers that do not work, members or not. `zone_of`: the zones of servers."""

    voters: frozenset[str]
    non_voters: frozenset[str]
    down: frozenset[str]
    zone_of: Mapping[str, str]
    product: Product = PRODUCTS[RAFTSIM]

    @property
    def spare(self) -> int:
        """How many more voters may fail. Negative: too few work already."""
        return len(self.voters - self.down) - (len(self.voters) // 2 + 1)

    def after(self, step: Step) -> Forecast | None:
        """The members after a step; None if the cluster would refuse it. Raises Unforeseen."""
        verb = verb_of(step)
        value = step[verb]
        if verb not in _KNOWN or (verb == "disk" and not _DEADLY & value.keys()):
            raise Unforeseen(verb)
        if verb == "join":
            return self._with_new(value)
        if verb == "change":
            return self._changed({name: op for key, op in value.items() for name in self.names(key)})
        if verb == "disk":
            return replace(self, down=self.down | self.names(value["node"]))
        names = self.names(value)
        if verb in _ENDS:
            return None if names <= self.down else replace(self, down=self.down | names)
        if verb in _STARTS:
            voters = self.voters | names - self.non_voters if self.product.readds_running_servers else self.voters
            return replace(self, voters=voters, down=self.down - names) if names & self.down else None
        if verb == "transfer":
            return self if names <= self.voters - self.down and self.product.commands["transfer"] else None
        if verb == "readdress":
            is_lost = self.product.readds_running_servers and replace(self, down=self.down | names).spare < 0
            return self if self.product.follows_moves or (len(names) == 1 and not is_lost) else None
        if verb == "leave":
            return self._without(names)
        return self._changed(dict.fromkeys(names, _OPS[verb]))

    def names(self, value: Any) -> frozenset[str]:
        """The servers that a selector finds. Raises Unforeseen."""
        if isinstance(value, list):
            return frozenset().union(*map(self.names, value))
        if isinstance(value, dict) and value.keys() == {"zone"}:
            return frozenset(name for name, zone in self.zone_of.items() if zone == value["zone"])
        if isinstance(value, dict) and len(value) == 1 and "others" not in value:
            return self.names(*value.values())  # {id: n1}, as in the operator API
        if value not in self.voters | self.non_voters | self.down | self.zone_of.keys():
            raise Unforeseen(str(value))
        return frozenset({value})

    def _without(self, names: frozenset[str]) -> Forecast | None:
        if names & self.down or self._refuses(((REMOVE, name) for name in names), stops=True):
            return None
        # no product refuses to remove a server that is down
        return replace(self, down=self.down | names)._changed(dict.fromkeys(names, "remove"))

    def _refuses(self, changes: Iterable[Change], *, stops: bool = False) -> bool:
        return bool(self.product.refuses(changes, Membership(self.voters, self.non_voters, self.down), stops=stops))

    def _with_new(self, value: Any) -> Forecast | None:
        if not isinstance(value, dict) or "ids" not in value:
            raise Unforeseen("join")
        names = frozenset(value["ids"])
        if names & (self.voters | self.non_voters):
            return None
        zones = dict(zip(value["ids"], value.get("zones", ()), strict=False))
        votes = value.get("voter", True)
        if self._refuses((VOTER if votes else LEARNER, name) for name in value["ids"]):
            return None
        down = self.down | names if votes and self.product.adds_before_start else self.down - names
        forecast = replace(self, zone_of={**self.zone_of, **zones}, down=down)
        if votes:
            return replace(forecast, voters=self.voters | names)
        return replace(forecast, non_voters=self.non_voters | names)

    def _changed(self, changes: Mapping[str, str]) -> Forecast | None:
        of = {op: frozenset(name for name, one in changes.items() if one == op) for op in changes.values()}
        gone, promoted, demoted = (of.get(op, frozenset()) for op in ("remove", "voter", "non-voter"))
        if self._refuses((CHANGES[op], name) for name, op in changes.items()):
            return None
        members = self.voters | self.non_voters
        voters = (self.voters | promoted) - gone - demoted
        if self.spare < 0 or not voters or not changes.keys() <= members or promoted - self.voters & self.down:
            return None
        after = replace(self, voters=voters, non_voters=(self.non_voters | demoted) - gone - promoted)
        return None if after == self else after


def first_forecast(cluster: ScenarioCluster) -> Forecast:
    """The members before the first step."""
    others = frozenset(cluster.non_voters)
    # every server has an entry in `zone_of`, so that a removed one is still known
    zones = {name: cluster.zone_of.get(name, "") for name in cluster.names}
    return Forecast(frozenset(cluster.names) - others, others, frozenset(cluster.down), zones, cluster.product)
