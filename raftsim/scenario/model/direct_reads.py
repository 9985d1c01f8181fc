"""Recognize the requests that read a variable in the default namespace and must be linearizable."""

from urllib.parse import parse_qs, unquote

from raftsim.scenario.model.direct_writes import VARIABLES
from raftsim.scenario.model.operator_calls import Call
from raftsim.scenario.model.variable_requests import NAMESPACE, ClientRequest, ReadVariable
from raftsim.server.requests import Query


def read_in_request(request: ClientRequest) -> str | None:
    """Return the path that a client request reads, or None if it isn't such a read."""
    match request:
        case ReadVariable(path):
            return path
        case Query(query=("get", namespace, str(path)), stale=False) if namespace == NAMESPACE:
            return path
    return None


def read_in_call(call: Call) -> str | None:
    """Return the path that an operator API request reads, or None if it isn't such a read."""
    route, _, query_string = call.target.partition("?")
    query = parse_qs(query_string, keep_blank_values=True)
    if call.method != "GET" or not route.startswith(VARIABLES):
        return None
    if query.get("stale", ["false"])[0] != "false" or query.get("namespace", [""])[0] not in ("", NAMESPACE):
        return None
    return unquote(route.removeprefix(VARIABLES))
