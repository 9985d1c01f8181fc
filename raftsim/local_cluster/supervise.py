"""Watch a cluster in the foreground, as `raftsim demo -plain` does."""

import signal
import time
from collections.abc import Callable, Sequence
from threading import Event
from typing import Final, NoReturn

from raftsim.agent.deferred_signals import DeferredSignals
from raftsim.base import system
from raftsim.local_cluster.attachment import Attachment
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_status import NodeStatus
from raftsim.local_cluster.merged_events import MergedEvents
from raftsim.local_cluster.status_changes import Change, StatusChanges

_POLL_S: Final = 0.1
_QUIET_AFTER_S: Final = 3.0  # idle time after which polling slows down
_QUIET_POLL_S: Final = 0.5


def watch_changes(cluster: LocalCluster, events: MergedEvents, first: Sequence[NodeStatus]) -> StatusChanges:
    """Return a tracker for the changes since `first`. Only raftsim's own servers report their role changes."""
    return StatusChanges(cluster, first, None if cluster.plan.spec.program else events.take_roles)


def supervise(
    attachment: Attachment,
    watcher: StatusChanges,
    news: Event,
    report: Callable[[Change], None],
    signals: DeferredSignals,
) -> NoReturn:
    """Report each status change and serve the requests of `raftsim cluster`, until interrupted or destroyed.

    The caller sets `news` when a server has a new event, which triggers an immediate poll of a quiet cluster.
    """
    last_active_s = time.monotonic()
    while True:
        signals.check()
        attachment.catch_up()
        has_news = news.is_set()
        if has_news:
            news.clear()
        changes = watcher.changes(news=has_news)
        for change in changes:
            report(change)
        attachment.cluster.serve_requests()
        if has_news or changes:
            last_active_s = time.monotonic()
        if time.monotonic() - last_active_s < _QUIET_AFTER_S:
            time.sleep(_POLL_S)
        else:
            news.wait(_QUIET_POLL_S)


def kill_servers_on_interrupt(cluster: LocalCluster) -> None:
    """Make any further SIGINT, SIGTERM, or SIGHUP kill the servers instead of interrupting their shutdown."""

    def kill_all(*_: object) -> None:
        for node in cluster.nodes.values():
            node.signal(system.SIGKILL)

    for number in system.TERMINATION_SIGNALS:
        if signal.getsignal(number) != signal.SIG_IGN:
            signal.signal(number, kill_all)
