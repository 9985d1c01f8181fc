"""The reasons for which an agent may exit. Each is only accepted if the plan gave the agent that reason."""

from collections.abc import Iterable
from typing import Final

# Parts of error messages
NEWER_THAN_LEADER: Final = "recovered with peers.json from a server with an older log"
JOIN_FAILED: Final = ("gave up after", "failed to join the cluster after")
OLD_DISK: Final = (
    "belongs to server",
    "but raftsim.servers specifies",
    "isn't listed",
    "that was replaced before",
    NEWER_THAN_LEADER,
)


def is_explained(message: str, reasons: Iterable[str]) -> bool:
    return any(reason in message for reason in reasons)
