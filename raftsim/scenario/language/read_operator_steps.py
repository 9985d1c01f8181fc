"""Parse operator steps from YAML."""

import json
from collections.abc import Mapping
from typing import Any, Final

from raftsim.http.go_values import parse_duration
from raftsim.raft.roles import LEARNER
from raftsim.scenario.language import schema as schemas
from raftsim.scenario.language.argument_types import Duration, Servers
from raftsim.scenario.language.bound_names import Names
from raftsim.scenario.language.schema import Schema, enum_of, object_with, one_of, one_or_list
from raftsim.scenario.language.step_table import StepMethods, step, waiting_step, waits, within
from raftsim.scenario.language.yaml_fields import Block, Field
from raftsim.scenario.model.operator_calls import CHANGES, REFERENCE, TIME_REFERENCE
from raftsim.scenario.model.selectors import ALL, LEADER, Selector
from raftsim.scenario.steps import operator_actions
from raftsim.scenario.steps.fault_actions import PeersJson
from raftsim.server.fresh_indexes import MAX_CHOSEN_INDEX

METHODS: Final = ("get", "put", "post", "delete")
MAX_JOINING: Final = 9
MAX_INDEX: Final = 1 << 40
SERVER_KEYS: Final = ("node", "nodes", "id", "ids", "to")
_PROMOTE: Final = {**dict.fromkeys(SERVER_KEYS, schemas.SELECTOR), "after_stable": schemas.DURATION}
_JOIN: Final[dict[str, Schema]] = {
    "count": schemas.AMOUNT,
    "ids": one_or_list(schemas.NAME),
    "zones": one_or_list(schemas.TEXT),
    "member": schemas.BOOLEAN,
    "voter": schemas.BOOLEAN,
    "as": schemas.NAME,
    "raft_protocol": {"enum": [2, 3]},
}
_PEERS_JSON: Final = {"node": schemas.SELECTOR, "voters": schemas.SELECTORS, "non_voters": schemas.SELECTORS}
REQUEST: Final[dict[str, Schema]] = {
    "node": schemas.SELECTOR,
    "send": {"type": ["object", "array"]},
    "token": schemas.TEXT,
    "owner": schemas.BOOLEAN,
    "reset_file": one_of(schemas.AMOUNT, schemas.TEXT),
    **{method: {"type": "string", "pattern": "^/v1/"} for method in METHODS},
}


def _remove(block: Block, field: Field, names: Names) -> operator_actions.Remove:
    return operator_actions.Remove(_servers(field, names), _retry_policy(block, names), names.bind(block))


def _leave(block: Block, field: Field, names: Names) -> operator_actions.Leave:
    return operator_actions.Leave(_servers(field, names), _retry_policy(block, names), names.bind(block))


def _change(block: Block, field: Field, names: Names) -> operator_actions.Change:
    """Parse a membership change such as `{n2: remove, n3: voter}`."""
    pairs = field.pairs("'change'", "{n2: remove, n3: voter}")
    changes = tuple((CHANGES[op.choice(CHANGES)], names.selector(server)) for server, op in pairs)
    return operator_actions.Change(changes, _retry_policy(block, names), waits(block), field.render())


def _demote(block: Block, field: Field, names: Names) -> operator_actions.Change:
    server = _servers(field, names)
    return operator_actions.Change(
        ((LEARNER, server),),
        _retry_policy(block, names),
        waits(block),
        f"{{{server.text}: non-voter}}",
        names.bind(block),
    )


def _promote(block: Block, field: Field, names: Names) -> operator_actions.Promote:
    after_s = 0.0
    if field.is_mapping and any(key.value == "after_stable" for key, _ in field.node.value):
        spec = field.block("'promote'", _PROMOTE)
        after_s = spec.get("after_stable", Field.duration_s, 0.0)
        server = next((spec.require(key, names.selector, ALL) for key in SERVER_KEYS if key in spec), None)
        if server is None:
            raise field.problem("'promote' requires 'node' to specify a server")
    else:
        server = _servers(field, names)
    return operator_actions.Promote(server, after_s, _retry_policy(block, names), names.bind(block))


def _transfer(block: Block, field: Field, names: Names) -> operator_actions.Transfer:
    return operator_actions.Transfer(
        _servers(field, names), _retry_policy(block, names), waits(block), names.bind(block)
    )


def _join(block: Block, field: Field, names: Names) -> operator_actions.Join:
    """Parse a `join` value, either a count or a mapping such as `{ids: [b1, b2], zones: [us, ap], voter: false}`."""
    zones: tuple[str, ...] = ()
    member = True
    voter = True
    protocol = None
    if field.is_mapping:
        spec = field.block("'join'", _JOIN)
        if ("count" in spec) == ("ids" in spec):
            raise field.problem("'join' requires exactly one of 'count' or 'ids'")
        ids = spec.get("ids", lambda value: tuple(map(names.new_server, value.items("'ids'"))), ())
        if len(set(ids)) < len(ids):
            raise field.problem("'ids' lists the same server more than once")
        servers = ids or names.new_servers(spec.get("count", _count, 1))
        zones = spec.get("zones", lambda value: tuple(map(names.joined_zone, value.items("'zones'"))), ())
        if zones and len(zones) != len(servers):
            raise field.problem(f"'zones' must list one zone per server (expected {len(servers)}, got {len(zones)})")
        member = spec.get("member", Field.boolean, default=True)
        voter = spec.get("voter", Field.boolean, default=member)
        if voter and not member:
            raise field.problem("'voter: true' can't be combined with 'member: false'")
        protocol = spec.get("raft_protocol", lambda value: value.integer(2, 3), None)
        bind = names.bind(spec) or names.bind(block)
    else:
        servers = names.new_servers(_count(field))
        bind = names.bind(block)
    return operator_actions.Join(
        names=servers,
        zones=zones,
        member=member,
        voter=voter,
        raft_protocol=protocol,
        retry_policy=_retry_policy(block, names),
        bind=bind,
    )


def _save(block: Block, field: Field, names: Names) -> operator_actions.SaveSnapshot:
    return operator_actions.SaveSnapshot(names.new_snapshot(field), _retry_policy(block, names))


def _restore(block: Block, field: Field, names: Names) -> operator_actions.RestoreSnapshot:
    min_index = block.get("min_index", lambda value: value.integer(1, MAX_CHOSEN_INDEX), 0)
    return operator_actions.RestoreSnapshot(names.snapshot(field), _retry_policy(block, names), min_index)


def _peers_json(_block: Block, field: Field, names: Names) -> PeersJson:
    """Parse a `peers_json` step such as `{node: survivor, voters: [survivor]}`."""
    spec = field.block("'peers_json'", _PEERS_JSON)
    server = spec.require("node", names.selector, ALL)
    voters = spec.require("voters", names.selector_list, (ALL,))
    return PeersJson(server, voters, spec.get("non_voters", names.selector_list, ()))


def request(block: Block, field: Field, names: Names) -> operator_actions.Operator:
    """Parse a request such as `{node: n1, get: /v1/status/leader}`.

    The expected `status` and `body` come from `block`, because they are keys of the step itself.
    """
    spec = field.block("'operator'", REQUEST)
    methods = [key for key in METHODS if key in spec]
    if len(methods) != 1:
        raise field.problem(
            f"'operator' requires exactly one method (choose from: {', '.join(METHODS)}), got {field.show()}"
        )
    if "owner" in spec and "token" in spec:
        raise field.problem("'owner' can't be combined with 'token'")
    (method,) = methods
    return operator_actions.Operator(
        server=spec.get("node", names.selector, LEADER),
        method=method.upper(),
        target=spec.get(method, lambda value: _target(value, names), "/"),
        send=spec.get("send", lambda value: json.dumps(value.plain()), ""),
        token=spec.get("token", Field.text, ""),
        reset_index=spec.get("reset_file", lambda value: _reset_index(value, names), "0"),
        status=block.get("status", lambda value: value.integer(100, 599), None),
        body=block.get("body", lambda value: _body(value, names), None),
        within_s=within(block),
        retry_s=block.get("retry", Field.duration_s, 0.0),
        text=f"{method} {spec.entries[method][1].word}",
        keep=block.get("keep", lambda value: _keep(value, names), ()),
        as_owner=spec.get("owner", Field.boolean, default=False),
    )


def _keep(field: Field, names: Names) -> tuple[tuple[str, str], ...]:
    """Parse a mapping such as `{lock: Lock.ID}`, which binds names to values in the response for later steps."""
    return tuple((names.keep(name), path.text()) for name, path in field.pairs("'keep'", "{lock: Lock.ID}"))


def _target(field: Field, names: Names) -> str:
    target = field.text()
    if not target.startswith("/v1/"):
        raise field.problem(f"expected a path such as /v1/status/leader, got {field.show()}")
    if any(parse_duration(delay) is None for delay in TIME_REFERENCE.findall(target)):
        raise field.problem("expected a duration after 'now+', as in '${now+10s}'")
    _references(field, TIME_REFERENCE.sub("", target), names)
    return target


def _reset_index(field: Field, names: Names) -> str:
    reference = REFERENCE.fullmatch(field.word)
    return reference[0] if reference and names.is_kept(reference[1]) else str(field.integer(1, MAX_INDEX))


def _body(field: Field, names: Names) -> Any:
    body = field.plain()
    _references(field, json.dumps(body), names)
    return body


def _references(field: Field, text: str, names: Names) -> None:
    """Check that every server and saved value referenced in `text` is defined."""
    for reference in REFERENCE.finditer(text):
        if not names.is_kept(reference[1]):
            names.require_known(field, reference[1])
    if "${" in REFERENCE.sub("", text):
        raise field.problem("expected '${name}' for a server's ID or '${name.address}' for its address")


def _servers(field: Field, names: Names) -> Selector:
    """Parse a selector, or the `{id: n1}` form that the operator API uses."""
    if field.is_mapping and len(field.node.value) == 1 and field.node.value[0][0].value in SERVER_KEYS:
        return names.selector(Field(field.node.value[0][1], field.problems))
    return names.selector(field)


def _count(field: Field) -> int:
    return field.integer(1, MAX_JOINING)


def _retry_policy(block: Block, names: Names) -> operator_actions.RetryPolicy:
    via = block.get("via", names.selector, LEADER)
    return operator_actions.RetryPolicy(via, within(block), block.get("retry", Field.duration_s, 0.0))


_BY_KEY: Final = [object_with({key: schemas.SELECTOR}, required=(key,)) for key in SERVER_KEYS]


class OperatorSteps(StepMethods):
    """Steps that send requests to a server's operator API."""

    @waiting_step(_remove, one_of(schemas.SELECTOR, *_BY_KEY))
    def remove(
        self,
        servers: Servers,
        *,
        as_: str | None = None,
        via: Servers | None = None,
        within: Duration | None = None,
        retry: Duration | None = None,
    ) -> None:
        """Remove servers from the configuration."""

    @waiting_step(_leave, one_of(schemas.SELECTOR, *_BY_KEY))
    def leave(
        self,
        servers: Servers,
        *,
        as_: str | None = None,
        via: Servers | None = None,
        within: Duration | None = None,
        retry: Duration | None = None,
    ) -> None:
        """Remove servers gracefully. Each transfers leadership if needed, leaves the configuration, and stops."""

    @waiting_step(_change, schemas.map_of(enum_of(CHANGES)))
    def change(
        self,
        spec: dict[str, Any],
        *,
        wait: bool = True,
        via: Servers | None = None,
        within: Duration | None = None,
        retry: Duration | None = None,
    ) -> None:
        """Make several membership changes in one step, as in `{n2: non-voter, n3: remove}`.

        Each value is `voter`, `non-voter`, or `remove`.
        """

    @waiting_step(_transfer, one_of(schemas.SERVER, *_BY_KEY))
    def transfer(
        self,
        servers: Servers,
        *,
        as_: str | None = None,
        wait: bool = True,
        via: Servers | None = None,
        within: Duration | None = None,
        retry: Duration | None = None,
    ) -> None:
        """Transfer leadership to the selected server."""

    @waiting_step(_join, one_of(schemas.AMOUNT, object_with(_JOIN)))
    def join(
        self,
        servers: int | dict[str, Any],
        *,
        as_: str | None = None,
        via: Servers | None = None,
        within: Duration | None = None,
        retry: Duration | None = None,
    ) -> None:
        """Start new servers and add them to the cluster."""

    @waiting_step(_promote, one_of(schemas.SELECTOR, object_with(_PROMOTE)))
    def promote(
        self,
        servers: Servers | Mapping[str, Servers | Duration],
        *,
        as_: str | None = None,
        via: Servers | None = None,
        within: Duration | None = None,
        retry: Duration | None = None,
    ) -> None:
        """Promote non-voters to voters."""

    @waiting_step(_demote, one_of(schemas.SELECTOR, *_BY_KEY))
    def demote(
        self,
        servers: Servers,
        *,
        as_: str | None = None,
        wait: bool = True,
        via: Servers | None = None,
        within: Duration | None = None,
        retry: Duration | None = None,
    ) -> None:
        """Demote voters to non-voters."""

    @step(_peers_json, object_with(_PEERS_JSON, required=("node", "voters")))
    def peers_json(self, spec: dict[str, Any]) -> None:
        """Write `peers.json` on stopped servers, as in `{node: X, voters: [X], non_voters: []}`.

        Use this to recover from quorum loss. The file sets the membership the next time each server starts. The
        recovered servers reject any other server that still has its old data, so wipe those servers before they rejoin.
        """

    @waiting_step(_save, schemas.NAME)
    def save(
        self,
        snapshot: str,
        *,
        via: Servers | None = None,
        within: Duration | None = None,
        retry: Duration | None = None,
    ) -> None:
        """Save a snapshot of the cluster's state under the given name."""

    @waiting_step(_restore, schemas.NAME)
    def restore(
        self,
        snapshot: str,
        *,
        min_index: int | None = None,
        via: Servers | None = None,
        within: Duration | None = None,
        retry: Duration | None = None,
    ) -> None:
        """Restore the cluster's state from a saved snapshot. Writes made after the snapshot are lost.

        `min_index` is the lowest index that clients see afterward.
        """

    @waiting_step(request, schemas.reference("request"))
    def operator(
        self,
        spec: dict[str, Any],
        *,
        status: int | None = None,
        body: object = None,
        keep: dict[str, str] | None = None,
        within: Duration | None = None,
        retry: Duration | None = None,
    ) -> None:
        """Send an arbitrary request to the operator API and check the response.

        Use `keep` to save values from the response for later steps.
        """
