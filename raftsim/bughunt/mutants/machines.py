"""State machine mutants: snapshots are saved or restored incorrectly, or session results are lost."""

from collections.abc import Iterable

from raftsim.bughunt.mutants.mutant import edit, mutant, replace, with_reproducer
from raftsim.bughunt.mutants.reproducer_functions import clients
from raftsim.machine.base import Slices
from raftsim.machine.session_table import Session
from raftsim.machine.sessions import Sessions
from raftsim.machine.variable_records import unpack_state
from raftsim.machine.variables import Variables


@with_reproducer(clients.variable_deleted_while_isolated)
@mutant("B48", "a snapshot is merged into the existing state", needs=("partition",), failed_check="equal snapshots")
def state_merged() -> None:
    """A follower merges a received snapshot into its state instead of replacing the state.

    Deleted variables reappear.

    Source: Raft section 7; jgroups-raft#301, cubefs#1521
    """

    def restore(self: Variables, state: Iterable[bytes]) -> Slices[None]:
        self._index, variables = yield from unpack_state(state)
        for variable in variables:
            self._table.put(variable)

    replace(Variables, "restore", restore)


@mutant("B48", "a snapshot includes later changes", failed_check="equal snapshots")
def snapshot_not_frozen() -> None:
    """A server reads its live state while it writes a snapshot, instead of using a point-in-time copy.

    The file then includes changes from entries after the snapshot's index. A server that restores the snapshot applies
    those entries a second time.

    Source: Raft section 7 (copy-on-write), dissertation 5.1.1
    """
    edit(Variables, "snapshot", ("return ", "yield from "))


@mutant("B48", "a snapshot is only partially restored", needs=("partition",), failed_check="equal snapshots")
def state_restored_in_part() -> None:
    """The state machine restores every variable in a snapshot except the last one.

    The server continues with a state that doesn't match the log.

    Source: Raft section 7
    """
    restore = Variables.restore

    def restore_all_but_last(self: Variables, state: Iterable[bytes]) -> Slices[None]:
        yield from restore(self, state)
        for last in list(self._table)[-1:]:
            self._table.remove((last.namespace, last.path))

    replace(Variables, "restore", restore_all_but_last)


@with_reproducer(clients.command_retried)
@mutant("B69", "a retried command is applied twice", needs=("lost answer",), failed_check="exactly once")
def retry_applied_twice() -> None:
    """The state machine doesn't cache its responses.

    When a client gets no response and resends its command, the command is applied a second time and overwrites later
    writes from other clients.

    Source: dissertation 6.3, figure 6.2; summitdb#5, fluree/db#1839
    """
    replace(Session, "remember", lambda *_: None)


@with_reproducer(clients.session_restored_from_snapshot)
@mutant("B69", "snapshots omit client sessions", needs=("partition",), failed_check="equal snapshots")
def sessions_not_in_snapshot() -> None:
    """A snapshot contains the state but not the client sessions.

    A server that restores it doesn't recognize any session, so it ignores commands that the other servers apply.

    Source: dissertation 6.3; rabbitmq/ra#145
    """
    edit(Sessions, "snapshot", ("pack_table(table)", "pack_table([])"))
