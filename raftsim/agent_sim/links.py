"""The links between hosts, which decide whether and when a TCP segment arrives. Each link has one direction."""

from collections import Counter
from collections.abc import Mapping
from dataclasses import replace
from math import inf
from typing import Final

from raftsim.faults.kinds.links import LinkChanges
from raftsim.server.faults.delays import Uniform
from raftsim.server.faults.link_model import HEADER_BYTES, LOSS, SENT, THIN, Link, NetworkModel
from raftsim.sim.keyed_random import KeyedRandom
from raftsim.sim.virtual_time import DeferredEntries, Timeline

_LOOPBACK: Final = NetworkModel(Uniform(0.00002, 0.00002))
# Large segments are cheaper to simulate, but they mustn't occupy a slow link for long.
SMALLEST_SEGMENT: Final = 1448
_LARGEST_SEGMENT: Final = 64 << 10
_SEGMENT_S: Final = 0.01


class Links:
    """All links, keyed by host names. `sent_bytes` counts each link's payload, including retransmissions.

    `effect_counts` counts the segments that faults have affected, by link and effect.

    A model's `duplicate` and `fifo` don't affect programs, because TCP hides them. Neither does `queue_bytes`, because
    each connection queues only one segment at a time. Connections therefore share the bandwidth fairly.
    """

    def __init__(self, timeline: Timeline, draws: KeyedRandom, model: NetworkModel) -> None:
        self.cuts: set[Link] = set()
        self.clogged_until: dict[Link, float] = {}
        self.clogged_arrivals = DeferredEntries(timeline)
        self.sent_bytes: Counter[Link] = Counter()
        self.effect_counts: Counter[tuple[Link, str]] = Counter()
        self.loses_segments = True  # False if the owner applies each model's `loss` to whole messages instead
        self._default = model
        self._baselines: dict[Link, NetworkModel] = {}
        self._timeline = timeline
        self._draws = draws
        self._models: dict[Link, NetworkModel] = {}
        self._free_at: dict[Link, float] = {}

    def model(self, link: Link) -> NetworkModel:
        return _LOOPBACK if link[0] == link[1] else self._models.get(link) or self.baseline(link)

    def baseline(self, link: Link) -> NetworkModel:
        """Return a link's model as it would be without any faults."""
        return self._baselines.get(link, self._default)

    def set_baselines(self, models: Mapping[Link, NetworkModel]) -> None:
        self._baselines.update(models)

    def change(self, changes: LinkChanges) -> list[Link]:
        """Replace all earlier changes, and return the links whose models are now different."""
        old = self._models
        new = self._models = {link: replace(self.baseline(link), **change) for link, change in changes.items()}
        return [link for link in sorted({*old, *new}) if old.get(link) != new.get(link)]

    def is_reliable(self, link: Link) -> bool:
        """Return whether a link has no fault and loses nothing."""
        has_fault = link in self.cuts or link in self._models or self.clogged_until.get(link, 0.0) > self._timeline.now
        return not has_fault and self.baseline(link).loss == 0

    def segment_bytes(self, link: Link) -> int:
        return int(min(max(self.model(link).bytes_per_s * _SEGMENT_S, SMALLEST_SEGMENT), _LARGEST_SEGMENT))

    def send(self, link: Link, size: int) -> tuple[float, float | None]:
        """Return when a segment will have left, and when it will arrive, which is None if it's lost."""
        model = self.model(link)
        departure = self._timeline.now
        if size:
            self.sent_bytes[link] += size
            if model.bytes_per_s < inf:
                start = max(departure, self._free_at.get(link, 0.0))
                departure = self._free_at[link] = start + (HEADER_BYTES + size) / model.bytes_per_s
        # The size's magnitude stands for the type of message. The exact size depends on counters in the message.
        rng = self._draws.at(self._timeline.now, f"link/{link[0]}/{link[1]}/{size.bit_length()}")
        arrival = departure + model.delay.draw(rng)
        # Losses are independent. Otherwise, a retransmission in the same slot would always be lost again.
        is_lost = (
            model.loss > 0
            and self.loses_segments
            and self._draws.next_at(self._timeline.now, f"loss/{link[0]}/{link[1]}") < model.loss
        )
        if link in self._models:
            self.effect_counts[link, SENT] += 1
            self.effect_counts[link, LOSS] += is_lost
            self.effect_counts[link, THIN] += size > 0 and model.bytes_per_s < inf
        return departure, None if is_lost else arrival
