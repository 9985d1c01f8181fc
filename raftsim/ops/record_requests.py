"""Convert the requests in servers' logs into scenario steps, for `raftsim record`."""

import json
import re
from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from typing import Any, Final, NamedTuple
from urllib.parse import parse_qsl, quote, urlsplit

from raftsim.http.logged_changes import EXCHANGE, ONE_TIME, RULES, Replay, route_of
from raftsim.local_cluster import history
from raftsim.local_cluster.cluster_spec import Plan
from raftsim.local_cluster.history import HistoryEvent, LoggedRequest
from raftsim.scenario.interactive.recorded_steps import transfer_steps
from raftsim.scenario.language.yaml_output import Step, duration

_TRANSFER: Final = "/v1/operator/raft/transfer-leadership"
_KEYRING: Final = "/v1/operator/keyring/"
_BOOTSTRAP: Final = "/v1/acl/bootstrap"
_FIRST_KEY: Final = "first-key"
_UUID: Final = re.compile(r"[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}")


class InexpressibleRequest(Exception):
    """No step reproduces a request. The message says why."""


class _Prepublished(NamedTuple):
    """`spec` is the request that created the key."""

    spec: dict[str, Any]
    delay_s: float
    active_at: float  # Unix timestamp
    waited_s: float | None = None  # the total of the scenario's delays before the request


class RequestSteps:
    """Converts requests in order. A new run generates its own IDs and secrets, so steps refer to IDs by name."""

    def __init__(self, plan: Plan, events: Sequence[HistoryEvent]) -> None:
        self._has_acls = plan.spec.acl
        self._servers = {key: node.name for node in plan.nodes for key in (node.id, node.rpc_address, node.name)}
        self._restored = {
            event.details.get("digest") for event in events if event.details and not event.detail.startswith("GET ")
        }
        self._needed_secrets = {
            event.details.get("id") for event in events if event.details and f"path={ONE_TIME}" in event.detail
        }
        self._prepublished: list[_Prepublished] = []
        self._one_time: dict[str, str] = {}  # the name of each token's latest one-time secret, by accessor ID
        self._names: dict[str, str] = {}  # by generated ID or snapshot digest
        self._counts: Counter[str] = Counter()

    def steps(self, event: HistoryEvent, servers: Collection[str], *, may_have_leader: bool) -> list[Step]:
        """Return the steps for a REQUEST event, given the scenario's servers so far. Raises InexpressibleRequest."""
        request = history.logged_request(event)
        route = route_of(request.method, request.path) if request else None
        if request is None or route is None:
            return []
        replay, details = RULES[route].replay, event.details or {}
        if request.method == "GET":
            digest = details.get("digest")
            is_needed = digest and digest in self._restored and may_have_leader
            return [{"save": self._name(str(digest), "snapshot")}] if is_needed else []
        if details.get("unknown") and replay is not Replay.RAFT:
            raise InexpressibleRequest("its outcome is unknown")
        if request.status >= 300 or details.get("unchanged"):
            return []
        if replay is Replay.RAFT:
            return self._transfer(request)
        if event.details is None:
            if replay is Replay.FAULT:
                return []  # Either it's in the action log, or an older server didn't log who sent it.
            raise InexpressibleRequest("the server didn't log its details")
        if details.get("too_large"):
            raise InexpressibleRequest("its body was too large to log")
        match replay:
            case Replay.FAULT if "send" in details:
                return []  # `ScenarioFromLog` has the other faults, which this one may replace.
            case Replay.FAULT:
                raise InexpressibleRequest("the server didn't log its details")
            case Replay.ONE_TIME:
                return [self._one_time_step(route, details.get("id", ""))]
            case Replay.RESTORE if details.get("digest") in self._names:
                min_index = int(dict(parse_qsl(urlsplit(request.path).query)).get("min_index") or 0)
                return [{"restore": self._names[details["digest"]], **({"min_index": min_index} if min_index else {})}]
            case Replay.RESTORE:
                raise InexpressibleRequest("the snapshot wasn't saved from this cluster while it had a leader")
            case Replay.LOCAL_REQUEST:
                return self._local(request, details, event.node, servers)
        return self._replicated(request, route, details, event.time)

    def note_action(self, time: float, waited_s: float) -> None:
        """Keep each prepublished key's activation between the same actions, although a scenario shortens long delays.

        Call this after each action, with the total of the scenario's delays before it.
        """
        pending = []
        for key in self._prepublished:
            start_s = waited_s if key.waited_s is None else key.waited_s
            if time < key.active_at:
                pending.append(key._replace(waited_s=start_s))
            elif waited_s - start_s < key.delay_s:
                key.spec["put"] = _rotation(waited_s - start_s)
        self._prepublished = pending

    def _one_time_step(self, route: str, accessor: str) -> Step:
        if accessor not in (self._one_time if route == EXCHANGE else self._names):
            raise InexpressibleRequest("the server didn't log where its secret came from")
        if route == EXCHANGE:
            return self._operator("PUT", route, [], {"OneTimeSecretID": f"${{{self._one_time[accessor]}}}"})
        self._one_time[accessor] = self._name("", "one-time")
        step = self._operator("PUT", route, [], None, token=f"${{{self._names[accessor]}-secret}}")
        return step | {"keep": {self._one_time[accessor]: "OneTimeToken.OneTimeSecretID"}}

    def _transfer(self, request: LoggedRequest) -> list[Step]:
        url = urlsplit(request.path)
        if not url.path.startswith(_TRANSFER):
            return []  # A membership change shows up in the logged configurations.
        query = dict(parse_qsl(url.query))
        return transfer_steps(self._server(query.get("id") or query.get("address", "")))

    def _local(
        self, request: LoggedRequest, details: Mapping[str, Any], node: str, servers: Collection[str]
    ) -> list[Step]:
        url, involved, parameters = urlsplit(request.path), {node}, []
        for key, value in parse_qsl(url.query):
            if key in ("address", "node"):
                name = self._server(value.removesuffix(".global"))
                involved.add(name)
                parameters.append(f"{key}=${{{name}.{'address' if key == 'address' else 'name'}}}")
            else:
                parameters.append(f"{key}={quote(value)}")
        new = sorted(involved.difference(servers))
        start: list[Step] = [{"join": {"ids": new, "member": False}}] if new else []
        return [*start, self._operator(request.method, url.path, parameters, details.get("send"), node=node)]

    def _replicated(self, request: LoggedRequest, route: str, details: Mapping[str, Any], time: float) -> list[Step]:
        url, steps, keep, options = urlsplit(request.path), [], {}, {}
        path, parameters = self._with_names(url.path), [url.query] if url.query else []
        body = json.dumps(details.get("send"))
        if "${" in body + request.path:
            raise InexpressibleRequest("a scenario would read '${' in it as a reference")
        send = json.loads(self._with_names(body))
        if route == _KEYRING and not self._counts["key"]:
            steps.append(self._operator("GET", f"{_KEYRING}keys", [], None) | {"keep": {_FIRST_KEY: "0.KeyID"}})
        if route == _KEYRING and request.method == "DELETE":
            # The scenario's own writes may use the key.
            path, parameters = _UUID.sub(f"${{{_FIRST_KEY}}}", path), ["force=true"]
        if route == _BOOTSTRAP:
            if count := self._counts["bootstrap"]:
                options["reset_file"] = f"${{bootstrap-{count}}}"
            keep[self._name("", "bootstrap")] = "CreateIndex"
        if (created := details.get("id")) and created not in self._names:
            kind = "key" if route == _KEYRING else "role" if "role" in route else "token"
            keep[self._name(created, kind)] = RULES[route].created
            if created in self._needed_secrets:
                keep[f"{self._names[created]}-secret"] = "SecretID"
        step = self._operator(request.method, path, parameters, send, **options)
        if route == _KEYRING and (active_at := _publish_time(url.query)) > 0:
            step = self._operator("PUT", _rotation(active_at - time), [], None)
            self._prepublished.append(_Prepublished(step["operator"], active_at - time, active_at))
        return [*steps, step | ({"keep": keep} if keep else {})]

    def _operator(self, method: str, path: str, parameters: Sequence[str], send: Any, **options: str) -> Step:
        spec: dict[str, Any] = {**options, method.lower(): f"{path}?{'&'.join(parameters)}" if parameters else path}
        if send is not None:
            spec["send"] = send
        if self._has_acls and "token" not in options:
            spec["owner"] = True
        return {"operator": spec, "status": 200}

    def _server(self, identifier: str) -> str:
        if identifier not in self._servers:
            raise InexpressibleRequest("it names a server that isn't in this cluster")
        return self._servers[identifier]

    def _name(self, identifier: str, kind: str) -> str:
        self._counts[kind] += 1
        self._names[identifier] = f"{kind}-{self._counts[kind]}"
        return self._names[identifier]

    def _with_names(self, text: str) -> str:
        return _UUID.sub(lambda id: f"${{{self._names[id[0]]}}}" if id[0] in self._names else id[0], text)


def _publish_time(query: str) -> float:
    text = dict(parse_qsl(query)).get("publish_time", "")
    return int(text) / 1e9 if re.fullmatch(r"\+?[0-9]{1,19}", text) else 0.0


def _rotation(delay_s: float) -> str:
    return f"{_KEYRING}rotate?publish_time=${{now+{duration(round(delay_s, 1))}}}"
