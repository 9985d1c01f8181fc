"""Send every method of every route, and observe the status and the shape of each response."""

import json
import re
from functools import partial
from importlib.resources import files

from raftsim.http.endpoints import snapshot
from raftsim.http.routes import ROUTES
from raftsim.scenario.model.operator_calls import Call

METHODS = ("PUT", "POST", "GET", "HEAD", "DELETE")  # in an order that reads and deletes what it has created
STREAMS = ("/v1/agent/monitor", "/v1/event/stream", "/v1/raftsim/events")
EXTRA_TARGETS = ("/v1/metrics?format=prometheus",)
BODIES = {  # Other writes send an empty object.
    "/v1/var/example": {"Items": {"a": "b"}},
    "/v1/namespace": {"Name": "example"},
    "/v1/namespace/example": {"Name": "example"},
    "/v1/acl/policy/example": {"Name": "example", "Rules": 'node { policy = "read" }'},
    "/v1/acl/role": {"Name": "example", "Policies": [{"Name": "example"}]},
    "/v1/acl/token": {"Type": "management", "ExpirationTTL": "1h"},
    "/v1/operator/autopilot/configuration": {"LastContactThreshold": "1m", "MaxTrailingLogs": 250},
    "/v1/raftsim/fault/link": {"block": []},
}
# The contents of these fields depend on timing.
VOLATILE = (".why", ".Samples")
SETTINGS = (".DevMode", ".BootstrapExpect", ".RaftProtocol", ".Enabled", ".expect", ".Region", ".Datacenter")
YEAR_2001_NS = 10**18


def targets():
    """Yield each route with its paths. The OpenAPI document has the paths within a subtree."""
    documented = json.loads((files("raftsim.http.endpoints") / "openapi.json").read_bytes())["paths"]
    paths = [re.sub(r"\{\w+\}", "example", path) for path in documented if path not in ROUTES]
    for prefix, route in ROUTES.items():
        if prefix.endswith("/"):
            yield route, [path for path in paths if path.startswith(prefix)] or [f"{prefix}example"]
        else:
            yield route, [prefix, *(target for target in EXTRA_TARGETS if target.startswith(f"{prefix}?"))]


def calls(token):
    for method in METHODS:
        for route, paths in targets():
            if method in (route.methods or "PUT POST GET DELETE").split():
                for path in paths:
                    body = json.dumps(BODIES.get(path, {})).encode() if method in ("PUT", "POST") else b""
                    yield Call(method, path, body, token)


def shape(value, path=""):
    """Yield the path and type of each field. Settings also have their values, and timestamps their era."""
    if path.endswith(VOLATILE):
        yield path
    elif isinstance(value, dict) and value:
        for key, item in value.items():
            yield from shape(item, f"{path}.{key}")
    elif isinstance(value, list) and value:
        for item in value:
            yield from shape(item, f"{path}[]")
    elif path.endswith(SETTINGS) and not isinstance(value, dict | list):
        yield f"{path}={value}"
    elif type(value) in (int, float):
        yield f"{path}: {'timestamp' if path.endswith('Time') and value > YEAR_2001_NS else 'number'}"
    else:
        yield f"{path}: {type(value).__name__}"


def summarize(reply):
    facts = {f"{reply.status} {reply.outcome}"}
    if reply.status >= 400:
        facts.add(re.sub(r"\d+", "N", reply.body.strip()))
    elif reply.content.startswith((b"{", b"[", b'"')):
        facts.update(shape(json.loads(reply.content)))
    return facts


def routes(adapter, observe, token=""):
    leader = adapter.leader()
    follower = min(set(adapter.cluster.names) - {leader})
    health = Call("GET", "/v1/operator/autopilot/health", token=token)
    assert adapter.wait(lambda: adapter.send(leader, health).status == 200)
    for call in calls(token):
        # A write goes through a follower, so that it involves both roles.
        servers = {"follower": follower, "leader": leader} if call.method == "GET" else {"follower": follower}
        for role, name in servers.items():
            observe(f"{call.method} {call.target} on the {role}", partial(_send, adapter, name, call))
    archive = adapter.send(leader, Call("GET", snapshot.PATH, token=token)).content
    observe("restore", partial(_send, adapter, leader, Call("PUT", snapshot.PATH, archive, token)))


def routes_with_acls(adapter, observe):
    reply = adapter.send(adapter.leader(), Call("PUT", "/v1/acl/bootstrap"))
    routes(adapter, observe, json.loads(reply.content)["SecretID"])


def _send(adapter, name, call):
    if call.target in STREAMS:
        return {f"streams: {adapter.streams(name, call)}"}
    return summarize(adapter.send(name, call))
