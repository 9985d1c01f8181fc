"""Send HTTP requests to live servers: status queries and operator API calls."""

import json
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from http.client import HTTPException
from urllib.parse import parse_qsl

from raftsim.agent.acl_settings import RESET_FILE
from raftsim.local_cluster.credentials import Credentials
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.local_node import ClusterNode
from raftsim.local_cluster.product_node import FAILURES, ProductNode, Response
from raftsim.scenario.model.operator_calls import OUTCOME, Call, Reply, outcome_of
from raftsim.scenario.model.target import TargetError
from raftsim.server.requests import LINK_LOST, REFUSED, UNKNOWN, UNREACHABLE
from raftsim.server.status_types import ServerStatus

STATUS_TIMEOUT_S = 10.0  # on a busy machine, a server may not respond for several seconds
# Longer than the server's own timeout, so that the server times out first and reports the outcome.
REQUEST_TIMEOUT_S = 40.0


class StatusReader:
    """Polls one server's status over a persistent connection."""

    def __init__(self, port: int, credentials: Credentials) -> None:
        self._connection = credentials.connection(port, STATUS_TIMEOUT_S)

    def read(self) -> ServerStatus | None:
        """Return the status, or None if the server doesn't respond."""
        return self._try() or self._try()  # retry once, because the old connection may be to a process that has exited

    def _try(self) -> ServerStatus | None:
        try:
            self._connection.request("GET", "/v1/raftsim/status")
            response = self._connection.getresponse()
            body = response.read()
            status: ServerStatus | None = json.loads(body) if response.status == 200 else None
        except OSError, HTTPException, ValueError:
            self.close()
            return None
        return status

    def close(self) -> None:
        """Close the connection. The next read opens a new one."""
        self._connection.close()


def call(node: ClusterNode, call: Call, credentials: Credentials) -> Reply:
    """Send a request to the operator API and wait for the response. Never raises."""
    try:
        if isinstance(node, ProductNode) and (responses := _as_product(node, call)):
            (status, content) = max(responses)
            outcome = None
        else:
            status, content, headers = node.send(
                call.method, call.target, call.body or None, credentials, REQUEST_TIMEOUT_S
            )
            outcome = headers.get(OUTCOME)
    except ConnectionRefusedError:
        return Reply(0, UNREACHABLE.encode(), REFUSED)
    except (*FAILURES, ClusterError) as error:
        return Reply(0, (str(error) if isinstance(node, ProductNode) else LINK_LOST).encode(), UNKNOWN)
    return Reply(status, content, outcome_of(status, outcome))


def call_without_privileges(node: ClusterNode, request: Call, credentials: Credentials) -> Reply:
    """Like `call`, but with the request's own token and reset file. Raises TargetError if the file can't be written."""
    credentials = replace(credentials, token=request.token)
    if not request.reset_index:
        return call(node, request, credentials)
    path = node.raft_dir.parent / RESET_FILE
    try:
        path.write_text(str(request.reset_index))
        reply = call(node, request, credentials)
        path.unlink(missing_ok=True)
    except OSError as error:
        raise TargetError(f"can't change {RESET_FILE} on {node.plan.name}: {error.strerror}") from None
    return reply


def _as_product(node: ProductNode, call: Call) -> list[Response]:
    """Perform a step's request using the product's equivalent operation.

    Returns an empty list, without sending anything, if the product has no equivalent.
    """
    path, _, query = call.target.partition("?")
    parameters = dict(parse_qsl(query, keep_blank_values=True))
    id = parameters["id"] if parameters.keys() == {"id"} else ""  # An equivalent would drop any other parameter.
    is_known = any(server.plan.id == id for server in (node, *node.peers))
    if is_known and (call.method, path) == ("DELETE", "/v1/operator/raft/peer"):
        return [node.remove(id)]
    if is_known and path == "/v1/operator/raft/transfer-leadership":
        return [node.transfer(id)]
    if path == "/v1/raftsim/members":
        operations: dict[str, Callable[[str], Response]]
        operations = {
            "remove": node.remove,
            "voter": node.promote,
            "non-voter": partial(node.await_member, voter=False),
        }
        return [operations[change["op"]](change["id"]) for change in json.loads(call.body)["changes"]]
    others = [node.id_at(address) for _, address in parse_qsl(query) if path == "/v1/agent/join"]
    return [node.join(node.node_of(other).plan) for other in others if other]
