"""Lock mutants: a lease ends early, is renewed when it mustn't be, or doesn't protect its variable."""

from typing import Final

from raftsim.bughunt.mutants.mutant import edit, mutant, replace, with_reproducer
from raftsim.bughunt.mutants.reproducer_functions import locks
from raftsim.machine.variables import Variables
from raftsim.server.lock_expiry import LockExpiry
from raftsim.server.request_router import RequestRouter
from raftsim.storm.promises.check_names import LEASES, LINEARIZABLE

_SOURCE: Final = "Nomad's variable locks"


@with_reproducer(locks.renewed_and_abandoned)
@mutant("B87", "a renewal doesn't extend the lease", failed_check=LEASES, source=_SOURCE)
def renewal_not_recorded() -> None:
    """A leader acknowledges a renewal, but keeps the lease's old deadline.

    Another client can acquire the lock while its holder still relies on it.
    """
    edit(LockExpiry, "renew", ("timer.deadline = now + LEASE_TTLS * lease.ttl_ns / 1e9", "pass"))


@with_reproducer(locks.leadership_returns)
@mutant("B87", "lock timers outlive their term", needs=("transfer", "clock"), failed_check=LEASES, source=_SOURCE)
def lock_timers_outlive_term() -> None:
    """A server that becomes the leader again keeps the deadlines from its earlier term.

    It ends a lease that the holder has renewed with another leader.
    """
    edit(LockExpiry, "_start_timers", ("self._term != self._raft.term", "False"))


@with_reproducer(locks.renewed_and_abandoned)
@mutant("B87", "a renewal isn't confirmed by a quorum", failed_check=LINEARIZABLE, source=_SOURCE)
def renewal_unconfirmed() -> None:
    """A leader renews a lease without checking that it's still the leader.

    The next leader's timer may have started earlier, and then ends the lease sooner than the holder was promised.
    """
    edit(RequestRouter, "_handle_as_leader", (", requests.RenewLock", ""))


@with_reproducer(locks.renewed_and_abandoned)
@mutant("B87", "an expired lease is renewed", failed_check=LEASES, source=_SOURCE)
def lost_lease_renewed() -> None:
    """A leader accepts a renewal during the lock delay.

    The entry that removes the lock may already be on its way.
    """
    edit(LockExpiry, "renew", (" or timer.lost or timer.deadline <= now", ""))


@with_reproducer(locks.renewed_and_abandoned)
@mutant("B87", "the lock delay is skipped", failed_check=LEASES, source=_SOURCE)
def lock_delay_skipped() -> None:
    """A leader removes a lock as soon as its lease has expired.

    The former holder has no time to finish the work that it had started.
    """
    edit(LockExpiry, "_handle_timer", ("now + timer.lease.delay_ns / 1e9", "now"))


@with_reproducer(locks.contested)
@mutant("B87", "a rival acquires a held lock", failed_check=LEASES, source=_SOURCE)
def held_lock_acquired() -> None:
    """The state machine grants a lock without checking whether it has a holder.

    Two clients then rely on the same lock.
    """
    edit(Variables, "_acquire", ("held is not None and held.id != id", "False"))


@with_reproducer(locks.held_during_restore)
@mutant("B87", "a restore ends every lease", failed_check=LEASES, source=_SOURCE)
def restore_drops_locks() -> None:
    """A restore replaces the current locks with the archive's.

    Another client can acquire a lock while its holder still relies on it.
    """
    replace(Variables, "keep_leases", lambda *_, **__: None)
