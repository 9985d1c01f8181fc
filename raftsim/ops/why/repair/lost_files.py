"""Plans the repair of local servers that keep running after their files were deleted.

Such a server still has its data, but only until it stops. So the servers are rebuilt one at a time from the others.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from raftsim.ops.why.findings import Step
from raftsim.ops.why.repair import host_steps
from raftsim.ops.why.repair.api_steps import ApiSteps
from raftsim.ops.why.repair.histories import History
from raftsim.ops.why.repair.inventory import Replica


def rebuild(lost: Sequence[Replica], history: History, api: ApiSteps) -> Iterator[Step]:
    """Yield the steps for a history whose other members all work."""
    voters = [holder for holder in history.holders if (member := history.member(holder)) and member.voter]
    for replica in sorted(lost, key=lambda replica: (replica.id == history.leader, replica.name)):
        condition = f"you can't put {replica.name}'s files back"
        others = [voter for voter in voters if voter is not replica]
        wipe = list(host_steps.discard([replica], condition))
        if replica not in voters or 2 * len(others) > len(voters):
            yield from (*wipe, host_steps.restart_and_wait(replica))
        elif others:  # They're only a quorum once this server is removed.
            other = replace(api, contact=others[0])
            yield from (other.remove(replica.name, replica.id, replica.address, condition), *wipe)
            yield from host_steps.start_empty([replica], others[0])
            yield from (other.join(replica), other.promote(replica, replica.id))
        else:
            yield api.back_up(history.backup_name)
            yield from host_steps.discard([replica], f"the backup succeeded, and {condition}")
            yield host_steps.restart_and_wait(replica)
            yield api.restore(history.backup_name, condition)


def start_over(survivor: Replica, replicas: Sequence[Replica], history: History, api: ApiSteps) -> Iterator[Step]:
    """Yield the steps for a lost quorum whose newest log was deleted. A recovery would stop the only copy."""
    api = replace(api, contact=survivor)
    condition = (
        f"the backup succeeded, you can't put {survivor.name}'s files back, and you accept losing any writes that it"
        " hasn't applied"
    )
    yield api.back_up(history.backup_name, "-stale")
    yield from host_steps.bootstrap_locally(replicas, condition)
    yield from (api.await_leader(), api.restore(history.backup_name, condition))
