"""etcd's behavior and operator commands."""

from functools import partial
from typing import Final

from raftsim.base.address_removal import AddressRemoval
from raftsim.products.facts import Change, MemberColumns, Membership, OlderReleases, Product
from raftsim.products.needs import Need
from raftsim.products.procedures import Instruction, Procedure, on_server, process_procedures
from raftsim.raft.roles import LEARNER, REMOVE, VOTER

_UNHEALTHY: Final = "etcd rejects the change with 'etcdserver: unhealthy cluster'"
_BEHIND: Final = (
    "etcd rejects the change with 'etcdserver: can only promote a learner member which is in sync with leader'"
)
_TOO_MANY: Final = "etcd rejects the change with 'etcdserver: too many learner members in cluster'"
_MEMBERS: Final = "etcdctl member list"
_STATUSES: Final = "etcdctl endpoint status --cluster"
_STATUS_TABLE: Final = f"{_STATUSES} -w table"  # the default format has no headings
_ALARMS: Final = "etcdctl alarm list"
_REMOVE: Final = "etcdctl member remove {id}"
_PROMOTE: Final = "etcdctl member promote {id}"
# Some commands only work on the leader, whose status row has "is leader" just before "is learner" in every release.
# The leader has one row for each of its client URLs.
_AT_LEADER: Final = f"ETCDCTL_ENDPOINTS=$({_STATUSES}" + " | awk -F', ' '/, true, false, / {{print $1; exit}}') "
_MOVE_LEADER: Final = "etcdctl move-leader {id}"

_AWAIT_CONNECTIONS: Final = Instruction(
    "wait", "let the members reconnect, or etcd responds with 'unhealthy cluster'", seconds=6.0
)
_START_NEW: Final = on_server(
    "provision", "start etcd with `--initial-cluster-state=existing` and the other settings that `member add` printed"
)
_PROMOTION: Final = Procedure(
    (
        Instruction("wait", "give {name} time to catch up", seconds=2.0),
        # A follower forwards the request without its credentials, so it fails if authentication is enabled.
        Instruction("command", "promote {name} to a voter", _AT_LEADER + _PROMOTE, _PROMOTE),
    ),
    note="If etcd responds that the learner isn't in sync with the leader, wait and try again.",
)
_REMOVAL: Final = Instruction("command", "remove {name} from the cluster", _REMOVE)
_REMOVE_RUNNING: Final = Procedure((_AWAIT_CONNECTIONS, _REMOVAL), note="{name} exits when it's removed.")


def _refuse_change(change: Change, members: Membership, *, adds_only_if_all_up: bool = False) -> str:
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
    keeps_quorum = active > (len(members.voters) + 1) // 2
    if active < len(members.voters) and (adds_only_if_all_up or not keeps_quorum):
        return _UNHEALTHY
    return _TOO_MANY if op == LEARNER and members.non_voters else ""


_STRICT_ADD: Final = {"refuse_change": partial(_refuse_change, adds_only_if_all_up=True)}

FACTS: Final = Product(
    title="etcd",
    article="an",
    program="etcd",
    old_package="3.4.16",
    address_variable="ETCDCTL_ENDPOINTS",
    client_port=2379,
    election=("1s", "2s"),
    timeouts_source="etcd",
    has_pre_vote_setting=True,
    transfers_on_stop=True,
    adds_before_start=True,
    unnamed_until_started=True,
    has_one_learner=True,
    accepts_quorum_loss=False,  # `mayRemoveMember` applies `--strict-reconfig-check`
    address_removal=AddressRemoval.REJECTED,  # `MemberRemoveRequest` only has an ID
    refuse_change=_refuse_change,
    differences={
        Need.REMOVED_SERVER_KEEPS_RUNNING: "shuts down a removed member",
        Need.WRITES_WAIT_FOR_TRANSFER: "rejects writes during a leadership transfer",
        Need.CHANGES_ARE_QUEUED: "drops a membership change while another one is pending",
        Need.WIPED_SERVER_LOSES_VOTE: "lets a wiped member vote",
        Need.JOIN_WHILE_DEGRADED: "rejects the new member with 'unhealthy cluster'",
    },
    members=_MEMBERS,
    status_command="etcdctl endpoint status",  # since 3.5, `--cluster` requires quorum
    all_statuses=_STATUS_TABLE,
    leader_command=_STATUS_TABLE,
    members_table=f"{_MEMBERS} -w table",
    alarm_command=_ALARMS,
    health=_ALARMS,
    remove_by_id=_REMOVE,
    promote_by_id=_PROMOTE,
    verified_on="3.4",
    procedures={
        **process_procedures("etcd"),
        "start new": Procedure((_START_NEW,)),
        "add": Procedure(
            (
                _AWAIT_CONNECTIONS,
                Instruction(
                    "command", "add {name} as a learner", "etcdctl member add {name} --learner --peer-urls=URL"
                ),
                _START_NEW,
            )
        ),
        "add voter": Procedure(
            (
                _AWAIT_CONNECTIONS,
                Instruction("command", "add {name} as a voter", "etcdctl member add {name} --peer-urls=URL"),
            )
        ),
        "promote": _PROMOTION,
        "promote existing": _PROMOTION,
        "transfer": Procedure(
            (Instruction("command", "transfer leadership to {name}", _AT_LEADER + _MOVE_LEADER, _MOVE_LEADER),)
        ),
        "leave": _REMOVE_RUNNING,
        "remove": Procedure((_REMOVAL,)),
        "remove running": _REMOVE_RUNNING,
        "readdress": Procedure(
            (
                Instruction("command", "update {name}'s peer URL", "etcdctl member update {id} --peer-urls=URL"),
                on_server("readdress", "start etcd at the new URL"),
            )
        ),
    },
    rejections={
        "start empty": "a member can't start with an empty data directory. Use 'remove {name}; add {name}'",
        "start removed": "a removed member exits on startup. Use 'add {name}'",
        "demote": "etcd can't demote a voter. Use 'leave {name}; add {name}'",
    },
    member_columns=MemberColumns(id=1, has_name="$3 == key", has_address='index($4 ",", "//" key ",")', separator=", "),
    started=_STATUS_TABLE,  # `endpoint health` always fails for a learner
    progress=_STATUS_TABLE,
    progress_is_local=False,
    progress_field="RAFT APPLIED INDEX",
    # `etcdctl snapshot save` hangs on a member that started without quorum. `--force-new-cluster` can drop log entries
    # that the database has already applied, and then members that join later never get those writes.
    restore="stop all members. On the most up-to-date survivor, run `etcdutl snapshot restore FILE --skip-hash-check"
    " --name=NAME --data-dir=NEW --initial-cluster=NAME=URL --initial-advertise-peer-urls=URL"
    " --bump-revision=1000000000 --mark-compacted` (use etcdctl before 3.5), where FILE is member/snap/db in its data"
    " directory. Start it with NEW, and re-add the other members. The last two flags keep watches from missing writes."
    " Before 3.5.10, omit them, and restart every client that watches",
    logs_stale_probe_failures=True,
    logs_late_heartbeats=True,
    older=(
        OlderReleases(since=(3, 6), release=(3, 6, 11), facts=_STRICT_ADD),
        OlderReleases(release=(3, 5, 30), facts=_STRICT_ADD),
        OlderReleases(release=(3, 5), facts={"pre_vote": False}),
    ),
)
