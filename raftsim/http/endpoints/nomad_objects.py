"""Nomad's objects beside Raft and variables: namespaces and a root key without effect, and those that do not exist."""

from __future__ import annotations

import json
import re
import uuid
from base64 import b64encode, urlsafe_b64encode
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from hashlib import sha256, shake_256
from typing import Any, Final

from raftsim.http import request_response
from raftsim.http.endpoints.acl_common import list_response, policies_changed, require_acl
from raftsim.http.go_json import check_fields, check_texts, decode_body, json_response
from raftsim.http.params import (
    Fields,
    blocking_query,
    check_region,
    consistency_headers,
    regional_params,
    request_filter,
    require_method,
)
from raftsim.http.query import MAX_INT64, quote
from raftsim.http.request_response import Answer, HttpError, HttpRequest, HttpResponse, Steps, asks, multierror
from raftsim.http.server_interface import ServerInfo
from raftsim.machine import acl_commands
from raftsim.machine.acl_commands import MAX_NAME_CHARS, objects, policy_name, put_object_command
from raftsim.machine.acl_policy import MAX_RULES_BYTES
from raftsim.server.requests import Command, Query, ReadMembership

# The objects of Nomad that do not exist here, for the API and for the command line.

ENTERPRISE: Final = "Nomad Enterprise only endpoint"


@dataclass(frozen=True, slots=True)
class Absent:
    """One kind of objects.

    `commands`: the first words of Nomad's commands about them, separated by commas. `lists`, `others`: paths below
    /v1/, the first with a list, the others for one of them; a slash at the end means all below. `one`: Nomad's name in
    an error. `none`, `unknown`: what Nomad's command prints for an empty list and for a name. `always`: descriptions of
    those that every cluster has, by name. `index`: that of the last change, as an empty Nomad tells it.
    """

    name: str
    commands: str
    lists: str = ""
    others: str = ""
    one: str = ""
    none: str = ""
    unknown: str = ""
    always: Mapping[str, str] = field(default_factory=dict)
    index: int = 0

    @property
    def reason(self) -> str:
        return self.name if self.name == ENTERPRISE else f"raftsim has no {self.name}"


# fmt: off
ABSENT: Final = (
    Absent("jobs", "job,run,plan,stop,start,init,inspect,validate,action", "jobs jobs/statuses",
           "job/ jobs/parse validate/job", "job", "No running jobs", 'No job(s) with prefix or ID "{}" found'),
    Absent("evaluations", "eval", "evaluations", "evaluation/ evaluations/count", "eval", "No evals found",
           'No evaluation(s) with prefix or id "{}" found'),
    Absent("deployments", "deployment", "deployments", "deployment/", "deployment", "No deployments found",
           'Error retrieving deployment: Deployment ID "{}" matched no deployments'),
    Absent("allocations", "alloc,exec,logs,fs", "allocations", "allocation/ client/allocation/ client/fs/", "alloc",
           unknown='No allocation(s) with prefix or id "{}" found'),
    Absent("services", "service", "services", "service/", "service", "No service registrations found", index=1,
           unknown='Error listing service registrations: No service registrations with prefix "{}" found'),
    Absent("plugins", "plugin", "plugins", "plugin/", "plugin", "Container Storage Interface\nNo CSI plugins",
           'Error listing plugins: no plugins with prefix or ID "{}" found'),
    Absent("volumes", "volume", "volumes", "volume/ volumes/external volumes/snapshot", "volume",
           "Dynamic Host Volumes\nNo dynamic host volumes\n\nContainer Storage Interface\nNo CSI volumes",
           'Error listing volumes: no volumes with prefix or ID "{}" found'),
    Absent("node pools", "node pool", "node/pools", "node/pool/", "node pool", index=1,
           unknown='Error retrieving node pool: No node pool with prefix "{}" found',
           always={"all": "Node pool with all nodes in the cluster.", "default": "Default node pool."}),
    Absent("client nodes", "node,client-config,operator client-state", "nodes", "node/ client/", "node",
           "No nodes registered", 'No node(s) with prefix "{}" found'),
    Absent("scaling policies", "scaling", "scaling/policies", "scaling/policy/", "policy", index=1,
           none="No policies found"),
    Absent("auth methods", "acl auth-method", "acl/auth-methods", index=1,
           others="acl/auth-method acl/auth-method/ acl/oidc/ acl/login", one="ACL auth-method",
           none="No ACL auth methods found"),
    Absent("binding rules", "acl binding-rule", "acl/binding-rules", "acl/binding-rule acl/binding-rule/",
           "ACL binding rule", "No ACL binding rules found", index=1),
    Absent("auth methods", "login,logout", unknown="Must specify an auth method name, no default found"),
    Absent("schedulers", "", others="agent/schedulers agent/schedulers/config"),
    Absent("debug archives", "operator debug"),
    Absent("profiles of Go", "", others="agent/pprof/"),
    Absent("job files", "fmt"),
    Absent("workload identities", "setup", others="operator/upgrade-check/"),
    Absent(ENTERPRISE, "quota,sentinel,recommendation,operator utilization",
           others="quotas quota quota/ quota-usages quota/usage/ sentinel/policies sentinel/policy/ recommendations"
           " recommendation recommendation/ operator/utilization"),
    Absent(ENTERPRISE, "license", unknown=f"Error getting license: {ENTERPRISE}"),
)
# fmt: on
_WITH_UUIDS: Final = ("allocations", "client nodes", "deployments", "evaluations")  # as names
_NO_FIELDS: Final = Fields((), ())
_LOOK_UP: Final = ("", "get", "info", "inspect", "list", "policy", "status")  # commands that only read


def nomad_command(words: Sequence[str]) -> tuple[str, int, bool] | None:
    """What the command line says to a command of Nomad that raftsim does not have, and the exit code.

    True: this is so on raftsim's servers only. None: Nomad has no such command either.
    """
    line = " ".join(words)
    for kind in ABSENT:
        for command in filter(None, kind.commands.split(",")):
            if f"{line} ".startswith(f"{command} "):
                return _said(kind, line.removeprefix(command).split())
    return None


def _said(kind: Absent, rest: list[str]) -> tuple[str, int, bool]:
    given = [word for word in rest if not word.startswith("-")]
    names = [word for word in given if word not in _LOOK_UP]
    if not names and kind.always:
        return "\n".join(["Name     Description", *(f"{name:9}{text}" for name, text in kind.always.items())]), 0, True
    if not names and kind.none:
        return kind.none, 0, True
    if kind.unknown and len(names) <= 1 and (names != given or not given):
        return kind.unknown.format(*names, ""), 1, True
    return f"{kind.reason}. See what there is: raftsim help", 1, False


# Their endpoints: lists are empty, nothing is found, and whatever changes something is refused with the reason.


def absent_routes() -> Iterator[tuple[str, Callable[[HttpRequest, ServerInfo], Answer]]]:
    """The handlers by path. A slash at the end means a subtree."""
    yield from (("/v1/search", search), ("/v1/search/fuzzy", search), ("/v1/agent/keyring/", gossip_keyring))
    for kind in ABSENT:
        yield from ((f"/v1/{path}", partial(_list, kind)) for path in kind.lists.split())
        yield from ((f"/v1/{path}", partial(_one, kind)) for path in kind.others.split())


@asks
def _list(kind: Absent, request: HttpRequest, facts: ServerInfo) -> Steps:
    """An error if there is no leader. A blocking query waits for its whole time, because nothing ever changes."""
    if request.method != "GET":
        raise _refusal(kind, request)
    params = regional_params(request, facts)
    if "/acl/" in request.path:
        require_acl(request, facts)
    request_filter(params.filter, _NO_FIELDS)
    if kind.name in _WITH_UUIDS and (strange := re.search("[^0-9a-f-]", params.prefix)):
        problem = f"Invalid UUID: encoding/hex: invalid byte: U+{ord(strange[0]):04X} '{strange[0]}'"
        raise HttpError(500, f"{kind.one} lookup failed: index error: {problem}")
    yield blocking_query(("acl-bootstrap",), replace(params, index=MAX_INT64 if params.index else 0))
    rows = [_pool(name, text) for name, text in kind.always.items() if name.startswith(params.prefix)]
    return json_response(request, rows, consistency_headers(kind.index, params, facts))


@asks
def _one(kind: Absent, request: HttpRequest, facts: ServerInfo) -> Steps:
    if request.method != "GET" or not kind.one:
        raise _refusal(kind, request)
    params = regional_params(request, facts)
    yield ReadMembership(stale=params.stale)
    headers = consistency_headers(kind.index, params, facts)
    *parents, name = request.path.split("/")
    if len(parents) > 3 and any(name in other.lists.split() for other in ABSENT):  # such as /v1/job/ID/allocations
        return json_response(request, [], headers)
    if name in kind.always:
        return json_response(request, _pool(name, kind.always[name]), headers)
    return request_response.text_response(404, f"{kind.one} not found", headers)


def _refusal(kind: Absent, request: HttpRequest) -> HttpError:
    """Nomad changes no list but that of the jobs."""
    is_list = request.path.removeprefix("/v1/") in kind.lists.split()
    return HttpError(405, "Invalid method") if is_list and kind is not ABSENT[0] else HttpError(501, kind.reason)


def _pool(name: str, description: str) -> dict[str, Any]:
    empty = dict.fromkeys(("Hash", "Meta", "SchedulerConfiguration"))
    indexes = {"CreateIndex": 1, "ModifyIndex": 1}
    return {**empty, **indexes, "Description": description, "Name": name, "NodeIdentityTTL": 24 * 3600 * 10**9}


@asks
def search(request: HttpRequest, facts: ServerInfo) -> Steps:
    """`nomad status ID` looks for the ID among all kinds of objects: there are none."""
    require_method(request, "PUT", "POST")
    context = decode_body(request, "structs.SearchRequest").get("context") or "all"
    params = regional_params(request, facts)
    yield ReadMembership(stale=params.stale)
    contexts = [context] if isinstance(context, str) and context != "all" else []
    answer = {"Index": 0, "KnownLeader": True, "LastContact": 0, "NextToken": ""}
    found = {"Matches": dict.fromkeys(contexts), "Truncations": dict.fromkeys(contexts, False)}
    return json_response(request, answer | found, consistency_headers(0, params, facts))


def gossip_keyring(_: HttpRequest, facts: ServerInfo) -> HttpResponse:
    """As in Nomad without encrypted gossip. The key in `server.encrypt` changes with the configuration only."""
    members = len(facts.node.members())
    raise HttpError(500, f"{members}/{members} nodes reported failure")


# /v1/namespaces and /v1/namespace/. A namespace needs no entry to have variables: an entry only describes it.

NAMESPACE: Final = "/v1/namespace/"
_STORED: Final = Query(("acl-policies",))  # where objects without an effect are stored, too
_USED: Final = Query(("list", "*", ""), stale=True)
_KIND: Final = "Namespace"  # of the stored objects
_DESCRIBED: Final = ("Capabilities", "Meta")
_LICENSED: Final = ("ConsulConfiguration", "NodePoolConfiguration", "VaultConfiguration")
_LIMITS: Final = ("DisabledNetworkModes", "DisabledTaskDrivers", "EnabledNetworkModes", "EnabledTaskDrivers")
_DEFAULT: Final = "default"


@asks
def list_namespaces(request: HttpRequest, facts: ServerInfo) -> Steps:
    """The described namespaces, and all with variables. A token sees those that its policies mention."""
    params = regional_params(request, facts)
    found = (yield blocking_query(_STORED.query, params)).value
    known = _namespaces(found["policies"], (yield _USED).value["variables"].namespaces())
    access = request.access
    shown = [known[name] for name in sorted(known) if name.startswith(params.prefix) and access.any_variable(name)]
    headers = consistency_headers(found["index"], params, facts)
    return list_response(request, shown, params, lambda space: str(space["Name"]), headers)


@asks
def one_namespace(request: HttpRequest, facts: ServerInfo) -> Steps:
    """PUT and POST describe a namespace, also at /v1/namespace."""
    name = request.path.removeprefix(NAMESPACE.rstrip("/")).removeprefix("/")
    if not name and request.path == NAMESPACE:
        raise HttpError(400, "Missing Namespace Name")
    if request.method in ("PUT", "POST"):
        return (yield from _describe(request, facts, name))
    params = regional_params(request, facts)
    # The token is read like the first query, so a change must not begin with a stale one.
    found = (yield _STORED if request.method == "DELETE" else blocking_query(_STORED.query, params)).value
    used = (yield _USED).value["variables"].namespaces()
    if request.method == "DELETE":
        return (yield from _delete(name, _namespaces(found["policies"], ()), used))
    headers = consistency_headers(found["index"], params, facts)
    if (space := _namespaces(found["policies"], used).get(name)) is None:
        return request_response.text_response(404, "Namespace not found", headers)
    return json_response(request, space, headers)


def _describe(request: HttpRequest, facts: ServerInfo, wanted: str) -> Steps:
    body = _namespace_body(request)
    name, description = body.get("name") or "", body.get("description") or ""
    if wanted and name != wanted:
        raise HttpError(400, "Namespace name does not match request path")
    check_region(request.query, facts)
    problem = f"description longer than {MAX_NAME_CHARS}" if len(description) > MAX_NAME_CHARS else ""
    if not acl_commands.is_policy_name(name):
        problem = f"invalid name {quote(name)}. Must match regex ^[a-zA-Z0-9-]{{1,128}}$"
    if any(body.get(key.lower()) for key in _LICENSED):
        problem = f"{' or '.join(_LICENSED)}: {ENTERPRISE}"
    content = {_KIND: name, **{key: body[key.lower()] for key in _DESCRIBED if body.get(key.lower())}}
    if len(json.dumps(content)) > MAX_RULES_BYTES:
        problem = f"longer than {MAX_RULES_BYTES} bytes"
    if problem:
        raise HttpError(500, f"Invalid namespace {quote(name)}: {multierror(problem)}")
    if quota := body.get("quota"):
        raise HttpError(500, f"namespace {quote(name)} using non-existent quota {quote(quota)}")
    return policies_changed((yield Command(put_object_command(_id(_KIND, name), description, content))).value)


def _namespace_body(request: HttpRequest) -> dict[str, Any]:
    """Its fields by lower-case name. With one of a wrong type Go's clients could not read the list of namespaces."""
    go = "structs.Namespace"
    body = decode_body(request, go)
    check_fields(body, go, name="string", description="string", quota="string", meta="object", capabilities="object")
    given = {key.lower(): words for key, words in (body.get("capabilities") or {}).items()}
    check_fields(given, f"{go}Capabilities", **dict.fromkeys(_LIMITS, "array"))
    limits = {key: given.get(key.lower()) for key in _LIMITS}
    for key, texts in {"Meta": (body.get("meta") or {}).values(), **limits}.items():
        check_texts(texts or (), f"{go}.{key}")
    return {**body, "capabilities": limits if given else None}


def _delete(name: str, known: Mapping[str, Any], used: Sequence[str]) -> Steps:
    if name == _DEFAULT:
        raise HttpError(500, "can not delete default namespace")
    if name in used:
        raise HttpError(500, multierror(f"namespace {quote(name)} has variables associated with it"))
    if name not in known:
        raise HttpError(500, "namespace not found")
    return policies_changed(
        (yield Command(acl_commands.delete_policies_command([policy_name(_id(_KIND, name))]))).value
    )


def _namespaces(policies: Sequence[Mapping[str, Any]], used: Sequence[str]) -> dict[str, dict[str, Any]]:
    """The namespaces by name. `used`: the names of those with variables."""
    plain: dict[str, Any] = dict.fromkeys(_DESCRIBED + _LICENSED)
    plain |= {"CreateIndex": 1, "ModifyIndex": 1, "Description": "", "Quota": ""}
    known = {
        name: {**plain, "Name": name, "Hash": b64encode(sha256(name.encode()).digest()).decode()}
        for name in (*used, _DEFAULT)
    }
    known[_DEFAULT]["Description"] = "Default shared namespace"
    for stored in objects(policies, _KIND):
        known[stored[_KIND]] = {
            **plain,
            "Name": stored[_KIND],
            "Description": stored["description"],
            "CreateIndex": stored["create_index"],
            "ModifyIndex": stored["modify_index"],
            "Hash": b64encode(stored["hash"]).decode(),
            **{key: stored[key] for key in _DESCRIBED if key in stored},
        }
    return known


def _id(kind: str, name: str = "") -> str:
    """The id under which an object is stored: the same on all servers, and another one for each kind and name."""
    return str(uuid.uuid5(uuid.NAMESPACE_OID, f"{kind}/{name}"))


# /v1/operator/keyring/ and /.well-known/jwks.json: one root key, which encrypts nothing and signs nothing. Operators
# rehearse its rotation, and clients wait until there is a public key.

KEYRING: Final = "/v1/operator/keyring/"
_ROOT_KEY: Final = "RootKey"
_KEY_BYTES: Final = 256


@asks
def keyring(request: HttpRequest, facts: ServerInfo) -> Steps:
    """`keys` lists the key, `rotate` replaces it, and `key/ID` can delete no key, because there is no older one."""
    action = (request.method.replace("POST", "PUT"), *request.path.removeprefix(KEYRING).split("/"))
    params = regional_params(request, facts)
    match action:
        case ("GET", "keys"):
            found = (yield blocking_query(_STORED.query, params)).value
            key = _root_key(found["policies"], facts)
            return json_response(request, [key], consistency_headers(found["index"], params, facts))
        case ("PUT", "rotate"):
            if request.query.first("publish_time") not in ("", "0"):
                raise HttpError(501, "raftsim has one root key and publishes none in advance: rotate it now")
            content = {_ROOT_KEY: facts.new_id(), "CreateTime": facts.wall_ns()}
            done = (yield Command(put_object_command(_id(_ROOT_KEY), "", content))).value
            headers = policies_changed(done).headers
            key = _root_key((yield _STORED).value["policies"], facts)
            return json_response(request, {"Index": done["index"], "Key": key}, headers)
        case ("DELETE", "key", id):
            if id == _root_key((yield _STORED).value["policies"], facts)["KeyID"]:
                raise HttpError(500, "active root key cannot be deleted - call rotate first")
            raise HttpError(500, "root key not found")
    raise HttpError(405, "Invalid method")


def _root_key(policies: Sequence[Mapping[str, Any]], facts: ServerInfo) -> dict[str, Any]:
    """The key of the last rotation. The first one follows from the id of the cluster, and has no time."""
    first = {_ROOT_KEY: str(uuid.uuid5(uuid.NAMESPACE_OID, facts.cluster_id)), "CreateTime": 0, "modify_index": 1}
    [key] = objects(policies, _ROOT_KEY) or [first]
    return {
        "Algorithm": "aes256-gcm",
        "CreateIndex": key["modify_index"],
        "CreateTime": key["CreateTime"],
        "KeyID": key[_ROOT_KEY],
        "ModifyIndex": key["modify_index"],
        "PublishTime": 0,
        "State": "active",
    }


@asks
def signing_keys(request: HttpRequest, facts: ServerInfo) -> Steps:
    """The public keys for Nomad's workload identities. raftsim signs nothing, but clients wait until there is a key.

    So there is one key with a valid format, the same on all servers. It is a hash of the cluster id and no product of
    two known primes, so it has no private key.
    """
    params = regional_params(request, facts)
    index = (yield ReadMembership(stale=params.stale)).value["index"]
    return json_response(request, {"keys": [_key(facts.cluster_id)]}, consistency_headers(index, params, facts))


def _key(cluster_id: str) -> dict[str, str]:
    drawn = bytearray(shake_256(cluster_id.encode()).digest(_KEY_BYTES))
    drawn[0] |= 0x80  # full length, and odd like every product of two large primes
    drawn[-1] |= 1
    modulus = urlsafe_b64encode(drawn).rstrip(b"=").decode()
    kid = uuid.uuid5(uuid.NAMESPACE_OID, cluster_id)
    return {"alg": "RS256", "e": "AQAB", "kid": str(kid), "kty": "RSA", "n": modulus, "use": "sig"}


def nothing_to_do(request: HttpRequest, facts: ServerInfo) -> HttpResponse:
    """Garbage collection and summaries of jobs: there are no jobs."""
    check_region(request.query, facts)
    return HttpResponse()


def license(request: HttpRequest, _: ServerInfo) -> HttpResponse:
    """An endpoint of Nomad Enterprise."""
    if request.method == "PUT":
        raise HttpError(501, ENTERPRISE)
    return HttpResponse(204)
