"""Cases that are known to fail, with the reason. When one passes, the run fails until it is removed from the list."""

from typing import Final

_WHY: Final[dict[str, tuple[str, ...]]] = {
    "events are always chunked, because python-nomad and Nomad clients up to 1.11 require it": (
        "streams-events-raw-close-framing",
    ),
}
PENDING: Final = {id: why for why, ids in _WHY.items() for id in ids}
