"""Send a request to a local server's API on the user's behalf, and determine its outcome."""

import json
from collections.abc import Callable
from contextlib import suppress
from enum import StrEnum
from http.client import HTTPException
from typing import Final, NamedTuple

from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import NodePlan
from raftsim.local_cluster.local_node import ClusterNode
from raftsim.local_cluster.product_node import ApiRequest

_REQUEST_TIMEOUT_S: Final = 20.0  # longer than a server waits for the leader, so the server's verdict arrives first
_REASON_BYTES: Final = 400


class Outcome(StrEnum):
    OK = "ok"
    NO_EFFECT = "no effect"  # the cluster was already in the requested state
    REFUSED = "refused"  # it failed, and certainly changed nothing
    UNKNOWN = "unknown"  # it may or may not have taken effect


class Result(NamedTuple):
    outcome: Outcome
    message: str


def change_request(server: NodePlan, op: str) -> ApiRequest:
    """Return the request that makes a server a `voter` or a `non-voter`."""
    id_field = {} if server.id == server.rpc_address else {"id": server.id}
    change = {"op": op, **id_field, "address": server.rpc_address}
    return ApiRequest("PUT", "/v1/raftsim/members", {"changes": [change]})


def removal_request(server: NodePlan) -> ApiRequest:
    selector = "address" if server.id == server.rpc_address else "id"
    return ApiRequest("DELETE", f"/v1/operator/raft/peer?{selector}={server.id}")


def encode_body(request: ApiRequest) -> str:
    return json.dumps(request.body, separators=(",", ":"))


def send(
    cluster: LocalCluster,
    node: ClusterNode,
    request: ApiRequest,
    success: str,
    on_success: Callable[[bytes], None] = lambda _: None,
) -> Result:
    """Send a request once. A failure is reported as refused only if the request provably had no effect."""
    body = None if request.body is None else encode_body(request)
    name = node.plan.name
    try:
        status, content, headers = node.send(
            request.method, request.path, body, cluster.credentials, _REQUEST_TIMEOUT_S
        )
    except ConnectionRefusedError:
        return Result(Outcome.REFUSED, f"{name} refused the connection")
    except TimeoutError:
        return Result(Outcome.UNKNOWN, f"no response from {name} within {_REQUEST_TIMEOUT_S:g} s")
    except OSError, HTTPException, ValueError:
        return Result(Outcome.UNKNOWN, f"lost the connection to {name}")
    if status < 300:
        on_success(content)
        return Result(Outcome.OK, success)
    stated = headers.get("X-Raft-Outcome")
    is_refused = stated == Outcome.REFUSED if stated else status < 500 and status != 408
    return Result(Outcome.REFUSED if is_refused else Outcome.UNKNOWN, _reason(content) or f"HTTP status {status}")


def _reason(content: bytes) -> str:
    """Return the message in an error response, which is either plain text or JSON."""
    with suppress(ValueError, LookupError, TypeError):
        return str(json.loads(content)["message"])
    return " ".join(content[:_REASON_BYTES].decode(errors="replace").split())
