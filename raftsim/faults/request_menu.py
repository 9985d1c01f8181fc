"""The faults that can strike one request of a client. Each one can really happen, and none forges a response."""

from dataclasses import dataclass
from enum import Enum, auto
from typing import Final

OUTAGE_S: Final = 10.0  # longer than a server waits for a leader
NOTICE_S: Final = 3.0  # long enough for the servers to notice a partition
SLOW_S: Final = 4.0  # just below a common client timeout


class Part(Enum):
    """What a fault acts on."""

    SERVERS = auto()
    REQUEST = auto()
    RESPONSE = auto()


class Delivery(Enum):
    """What becomes of the request or the response."""

    DELAYED = auto()  # by `delay_s`, which may be 0
    RESET = auto()  # Both ends of the connection see the reset.
    WITHHELD = auto()  # until the fault ends


@dataclass(frozen=True)
class RequestFault:
    """`description` completes a sentence whose subject is the request.

    `delivery` and `delay_s` apply to the response if that's the `part`, and otherwise to the request.
    """

    name: str
    description: str
    part: Part
    delivery: Delivery = Delivery.DELAYED
    delay_s: float = 0.0
    writes_only: bool = False


# A search tries the faults in this order, which puts those that expose the most bugs first.
MENU: Final = {
    fault.name: fault
    for fault in (
        RequestFault("no-response", "was handled, and the response never came", Part.RESPONSE, Delivery.WITHHELD),
        RequestFault("isolate", "reached a server that had just been cut off from the others", Part.SERVERS),
        RequestFault(
            "isolate-early",
            f"was delayed {NOTICE_S:g} s, while its server was cut off from the others",
            Part.SERVERS,
            delay_s=NOTICE_S,
        ),
        RequestFault(
            "slow-response", f"was handled, and the response took {SLOW_S:g} s", Part.RESPONSE, delay_s=SLOW_S
        ),
        RequestFault("kill-voter", "arrived just after another voter was killed", Part.SERVERS),
        RequestFault(
            "lose-response",
            "was handled, and the connection was reset before the response",
            Part.RESPONSE,
            Delivery.RESET,
        ),
        RequestFault(
            "kill-after-append",
            "was appended to the log, and then the leader was killed",
            Part.SERVERS,
            writes_only=True,
        ),
        RequestFault(
            "isolate-as-leader",
            "reached a server that had just become the leader and been cut off from the others",
            Part.SERVERS,
        ),
        RequestFault(
            "late-request",
            "was held up until its retry had a response",
            Part.REQUEST,
            Delivery.WITHHELD,
            writes_only=True,
        ),
        RequestFault("kill-leader", "arrived just after the leader was killed", Part.SERVERS),
        RequestFault("lose-request", "never arrived, because the connection was reset", Part.REQUEST, Delivery.RESET),
        RequestFault("move-leader", "arrived just after the leadership moved", Part.SERVERS),
    )
}
