"""The values of a scenario's `needs` key, which lists what real servers must do for its result to be meaningful."""

from enum import StrEnum


class Need(StrEnum):
    # Behavior of raftsim's own servers. A product that behaves differently explains how in `Product.differences`.
    REMOVED_SERVER_KEEPS_RUNNING = "removed_server_keeps_running"
    REMOVED_SERVER_STAYS_REMOVED = "removed_server_stays_removed"
    WIPED_SERVER_LOSES_VOTE = "wiped_server_loses_vote"
    MOVED_SERVER_KEEPS_VOTE = "moved_server_keeps_vote"
    JOIN_FINDS_MOVED_SERVERS = "join_finds_moved_servers"  # only matters with `retry_join: false`
    WRITES_WAIT_FOR_TRANSFER = "writes_wait_for_transfer"
    CHANGES_ARE_QUEUED = "changes_are_queued"
    JOIN_WHILE_DEGRADED = "join_while_degraded"
    SLOW_APPENDS_ARRIVE = "slow_appends_arrive"
    READS_CONFIRM_LEADERSHIP = "reads_confirm_leadership"

    EXACT_TIMEOUTS = "exact_timeouts"
    VIRTUAL_TIME = "virtual_time"  # This also rules out raftsim's own live servers.

    # Evidence that raftsim has to collect, because it can't see inside a product's servers.
    SNAPSHOT_INSTALL = "snapshot_install"
    LINEARIZABLE_READS = "linearizable_reads"
