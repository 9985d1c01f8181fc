"""Parse a raftsim leader's status (/v1/raftsim/status), which shows which members are up."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any, Final, cast

from raftsim.products.log_lag import parse_index
from raftsim.products.observed_cluster import Assumption, Observed, Server, Unreadable
from raftsim.products.output_reader import OutputReader
from raftsim.products.raftsim.facts import FACTS
from raftsim.products.raftsim.round_trips import delayed_followers
from raftsim.server.status_types import ServerStatus


class RaftsimReader(OutputReader):
    facts = FACTS

    def read_document(self, document: Any) -> Observed | None:
        if not isinstance(document, Mapping) or "configuration" not in document or "followers" not in document:
            return None
        status = cast("ServerStatus", document)
        try:
            servers = tuple(_with_progress(server, status) for server in _servers(status))
            delayed = delayed_followers(status) & {server.id for server in servers if server.up}
            servers = tuple(replace(server, may_be_slow=True) if server.id in delayed else server for server in servers)
            return Observed(FACTS.title, servers, status=status)
        except (AttributeError, KeyError, OverflowError, TypeError, ValueError) as error:
            raise not_a_status(error) from None


READER: Final = RaftsimReader()


def not_a_status(error: Exception) -> Unreadable:
    return Unreadable(f"isn't a valid raftsim status: {error!r}")


def _flag(value: object) -> bool | None:
    return value if isinstance(value, bool) else None


def _has_slow_disk(status: ServerStatus) -> bool:
    return "why" in status and bool(status["why"].get("slow_disk"))


def _with_progress(server: Server, status: ServerStatus) -> Server:
    """Add what the status shows about the server's log and disk."""
    if server.id == status.get("id"):
        server = replace(server, log_index=parse_index(status.get("commit_index")))
        return replace(server, may_be_slow=_has_slow_disk(status))
    follower = next((follower for follower in status["followers"] if follower["id"] == server.id), None)
    if follower is None:
        return server
    if server.up and follower.get("lost_data"):
        return replace(server, up=False, assumption=Assumption.BEHIND)
    return replace(server, log_index=parse_index(follower.get("match_index")))


def _servers(status: ServerStatus) -> tuple[Server, ...]:
    contacts = {follower["id"]: f"{follower['last_contact_s']:.3f}s" for follower in status["followers"]}
    return tuple(
        Server(
            str(member["id"]),
            name=str(member["name"] or ""),
            address=str(member["address"]),
            voter=_flag(member["voter"]),
            leader=member["id"] == status["leader"],
            up=_flag(member["alive"]),
            last_contact=contacts.get(member["id"], ""),
        )
        for member in status["configuration"]["servers"]
    )
