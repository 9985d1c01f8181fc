"""Summarizes a raftsim server's log from its status."""

from raftsim.products.observation import LogSummary, Origin
from raftsim.products.raftsim.observe import members_in
from raftsim.server.status_types import ServerStatus


def summarize_status(status: ServerStatus) -> LogSummary:
    why, members = status["why"], members_in(status)
    votes, write, origin = why.get("votes"), why.get("last_write"), why.get("recovered_from")
    has_lost_vote = why["memory"] and why["memory"]["lost_since_met_by"]
    assumed_incarnation = None if has_lost_vote else ""
    return LogSummary(
        cluster_id=status.get("cluster_id", ""),
        history_id=status.get("history_id") or status.get("cluster_id", ""),
        recoveries=why.get("recoveries", 0),
        last_term=status["last_log_term"],
        last_index=status["last_log_index"],
        members=members,
        last_write=(write["term"], write["index"]) if write else (status["last_log_term"], status["last_log_index"]),
        is_write_compacted=bool(write and write["compacted"]),
        origin=Origin(origin["history_id"], origin["term"]) if origin else None,
        removals=why.get("removed", {}),
        quorums=tuple(votes["quorums"]) if votes else ({member.id: "" for member in members if member.voter},),
        incarnation=votes["incarnation"] if votes else assumed_incarnation,
    )
