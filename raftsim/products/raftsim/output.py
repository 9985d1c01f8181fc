"""Parse a raftsim leader's status (/v1/raftsim/status), which shows which members are up."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final, cast

from raftsim.products.observed_cluster import Observed, Server, Unreadable
from raftsim.products.output_reader import OutputReader
from raftsim.products.raftsim.facts import FACTS
from raftsim.server.status_types import ServerStatus


class RaftsimReader(OutputReader):
    facts = FACTS

    def read_document(self, document: Any) -> Observed | None:
        if not isinstance(document, Mapping) or "configuration" not in document or "followers" not in document:
            return None
        status = cast("ServerStatus", document)
        try:
            return Observed(FACTS.title, _servers(status), status=status)
        except (KeyError, OverflowError, TypeError, ValueError) as error:
            raise not_a_status(error) from None


READER: Final = RaftsimReader()


def not_a_status(error: Exception) -> Unreadable:
    return Unreadable(f"isn't a valid raftsim status: {error!r}")


def _flag(value: object) -> bool | None:
    return value if isinstance(value, bool) else None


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
