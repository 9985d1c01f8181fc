"""etcd's behavior and operator commands."""

from __future__ import annotations

from typing import Final

from raftsim.products.facts import ON_SERVER, Before, Change, Membership, Product
from raftsim.raft.change_ops import LEARNER, REMOVE, VOTER

_UNHEALTHY: Final = "etcd rejects the change with 'etcdserver: unhealthy cluster'"
_BEHIND: Final = (
    "etcd rejects the change with 'etcdserver: can only promote a learner member which is in sync with leader'"
)
_TOO_MANY: Final = "etcd rejects the change with 'etcdserver: too many learner members in cluster'"
_CONNECTED: Final = (
    "etcd answers 'unhealthy cluster' until the members have been connected for 5 s;"
    " `etcdctl endpoint health --cluster` shows that they are"
)
_MEMBERS: Final = "etcdctl member list"
_REMOVE: Final = "etcdctl member remove {id}"
_PROMOTE: Final = "etcdctl member promote {id}"


def _refuse_change(change: Change, members: Membership) -> str:
    """Return the reason that etcd would reject a membership change, or "" if it would accept it.

    This assumes etcd's defaults: `--strict-reconfig-check` is on, and only one learner is allowed at a time.
    """
    op, name = change
    active = len(members.voters - members.down)
    if op == REMOVE:
        needed = 1 + (len(members.voters) - 1) // 2
        return _UNHEALTHY if name in members.voters - members.down and active - 1 < needed else ""
    if name in members.voters:
        return "" if op == VOTER else f"etcd can't demote {name}; remove it and add it back as a learner"
    if name in members.non_voters:
        return _BEHIND if op == VOTER and name in members.down else ""
    if active < len(members.voters):
        return _UNHEALTHY
    return _TOO_MANY if op == LEARNER and members.non_voters else ""


def _look_up_id(*, name: str, address: str) -> str:
    condition = f'$4 ~ "//{address}(,|$)"' if address else f'$3 == "{name}"'
    return f"$({_MEMBERS} | awk -F', ' '{condition} {{print $1}}')"


def _check_member_counts(*, started: int, learners: int, unstarted: int) -> str:
    check = f"wait until `{_MEMBERS}` says {started} started members"
    if learners:
        check += f", {learners} of them a learner"
    if unstarted:
        check += f" and {unstarted} unstarted"
    return check


FACTS: Final = Product(
    title="etcd",
    article="an",
    program="etcd",
    address_variable="ETCDCTL_ENDPOINTS",
    election=("1s", "2s"),
    timeouts_source="etcd",
    has_pre_vote_setting=True,
    transfers_on_stop=True,
    adds_before_start=True,
    unnamed_until_started=True,
    refuse_change=_refuse_change,
    members=_MEMBERS,
    status_command="etcdctl endpoint status --cluster",
    health="etcdctl alarm list",
    remove_by_id=_REMOVE,
    promote_by_id=_PROMOTE,
    commands={
        "add": (
            "`etcdctl member add {name} --learner --peer-urls=URL`",
            ON_SERVER + "start etcd with `--initial-cluster-state=existing`",
        ),
        "add voter": ("`etcdctl member add {name} --peer-urls=URL`",),
        "promote": (f"`{_PROMOTE}`",),
        "transfer": ("`etcdctl move-leader {id}`",),
        "leave": (f"`{_REMOVE}`, which also stops it",),
        "remove": (f"`{_REMOVE}`",),
        "stop": (ON_SERVER + "stop etcd",),
        "start": (ON_SERVER + "start etcd",),
        "readdress": ("`etcdctl member update {id} --peer-urls=URL`", ON_SERVER + "restart etcd at the new URL"),
    },
    when={
        **dict.fromkeys(("add", "add voter", "leave", "remove"), _CONNECTED),
        "promote": "first wait until `etcdctl endpoint status --cluster` shows about the same raft index for {name}"
        " as for the leader; until then etcd answers 'can only promote a learner member which is in sync'",
        "transfer": "the leader must be among the endpoints; `etcdctl endpoint status --cluster` names it",
    },
    started="`etcdctl endpoint health --cluster` says {up} healthy members",
    restore="run `etcdctl snapshot save FILE` at one remaining member, stop all, run there `etcdutl snapshot"
    " restore FILE --name=NAME --data-dir=NEW --initial-cluster=NAME=URL --initial-advertise-peer-urls=URL`"
    " (etcdctl before 3.5), start it with NEW, and add the others anew",
    look_up_id=_look_up_id,
    check_member_counts=_check_member_counts,
    logs_stale_probe_failures=True,
    logs_late_heartbeats=True,
    older=(Before(release=(3, 5), facts={"pre_vote": False}),),
)
