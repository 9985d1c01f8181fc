"""The entry point of `raftsim why`: finds out which product it's looking at, and collects the explanation."""

from __future__ import annotations

import time
from http import HTTPStatus
from typing import TYPE_CHECKING, Any, Final

from raftsim.api_client.client import ApiError, Client
from raftsim.base.errors import Failure
from raftsim.http.go_values import quote
from raftsim.ops.why import status_reasons
from raftsim.ops.why.collect_status import PATIENCE_S, look, own_status, status_of_leader
from raftsim.products.facts import RAFTSIM
from raftsim.products.find_cluster import GivenOptions, identified
from raftsim.products.servers import Servers

if TYPE_CHECKING:
    from raftsim.ops.why.status_verdict import Verdict
    from raftsim.products.observed_cluster import Observed

_LOOK_EVERY_S: Final = 0.5
_NO_STATUS: Final = (HTTPStatus.NOT_FOUND, HTTPStatus.FORBIDDEN, HTTPStatus.BAD_REQUEST)  # of the other products


def diagnose(servers: Servers, subject: str, options: GivenOptions) -> dict[str, Any]:
    """Return the explanation of `subject`, or of the whole cluster, as `raftsim why -json` prints it.

    `options` are the connection options that the user gave. Raises ApiError and Failure.
    """
    if servers.product in ("", RAFTSIM):
        return _of_raftsim(servers, subject, options)
    return _of_others(servers, subject)


def _of_raftsim(servers: Servers, subject: str, options: GivenOptions) -> dict[str, Any]:
    """The explanation of a cluster that is raftsim, unless its servers say otherwise. Raises ApiError and Failure."""
    client = servers.clients[0]
    try:
        return _explained(client, subject) if subject else _overview(client)
    except (KeyError, TypeError, AttributeError) as error:
        raise ApiError(f"the answer is not the status of a raftsim server: {error!r}") from error
    except ApiError as error:
        if servers.product or error.status not in _NO_STATUS:
            raise
        servers = identified(servers, options)
        if servers.product == RAFTSIM:
            raise
        return _of_others(servers, subject)


def _of_others(servers: Servers, subject: str) -> dict[str, Any]:
    """The explanation of a cluster of another product. Raises ApiError, and Failure for an unknown subject."""
    from raftsim.ops.why.product_verdict import describe

    cluster, verdict = _observed(servers)
    explanation = {"Server": servers.address, "Subject": subject}
    if subject in ("", "leader"):
        return explanation | {"Verdict": verdict.text, "Reasons": []}
    sentence = describe(cluster, subject)
    if sentence is None:
        raise Failure(f"No server of {cluster.product}, or more than one, is called {quote(subject)}")
    return explanation | {"Reasons": [sentence]}


def _observed(servers: Servers) -> tuple[Observed, Verdict]:
    """The cluster and the verdict, once it describes more than a passing state. Raises ApiError."""
    from raftsim.ops.why.product_verdict import verdict_of
    from raftsim.products.observed_cluster import Unreadable, merge
    from raftsim.products.query import Election, ask_cluster

    end = time.monotonic() + PATIENCE_S
    while True:
        try:
            cluster = merge(ask_cluster(servers))
        except Unreadable as error:
            raise ApiError(f"the answer of {servers.address} {error}") from None
        except Election:
            if time.monotonic() > end:
                raise
        else:
            verdict = verdict_of(cluster)
            if verdict.settled or time.monotonic() > end:
                return cluster, verdict
        time.sleep(_LOOK_EVERY_S)


def _overview(client: Client) -> dict[str, Any]:
    """The verdict, and the reasons if something is wrong."""
    facts, verdict = look(client)
    status = facts.status
    if not facts.commit_waits:  # a leader under load always has entries on their way
        status = {**status, "why": {**status["why"], "uncommitted": None}}
    troubles = [] if verdict.ok else status_reasons.troubles(status)
    return {
        "Server": status_reasons.label(status, status["id"]),
        "Subject": "",
        "Verdict": verdict.text,
        "Reasons": troubles,
    }


def _explained(client: Client, subject: str) -> dict[str, Any]:
    """The sentences about a subject. Raises Failure for an unknown one."""
    status = own_status(client)
    if subject != "leader":
        status = status_of_leader(client, status)
    sentences: list[str] | None
    match subject:
        case "leader":
            sentences = status_reasons.leader(status)
        case "commit":
            sentences = status_reasons.commit(status)
        case "change":
            sentences = status_reasons.change(status)
        case "autopilot":
            sentences = status_reasons.autopilot(status)
        case _:
            sentences = status_reasons.node(status, subject)
            if sentences is None:
                raise Failure(f"No member, or more than one, is called {quote(subject)}")
    return {"Server": status_reasons.label(status, status["id"]), "Subject": subject, "Reasons": sentences}
