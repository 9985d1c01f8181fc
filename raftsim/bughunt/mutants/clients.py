"""Client request mutants: wrong responses and missing size limits."""

from __future__ import annotations

from raftsim.bughunt.mutants.mutant import edit, mutant, replace
from raftsim.raft.raft import Raft
from raftsim.server.request_router import RequestRouter


@mutant("B70", "client responses are matched by index alone", needs=("partition",), failed_check="durability")
def answer_by_index() -> None:
    """A server reports success as soon as it applies any entry at the index of the client's command.

    Another leader may have replaced that entry in the meantime, so the client mistakes another client's write for its
    own.

    Source: Raft section 8; openraft 43dd8b6f, libraft#5
    """
    edit(RequestRouter, "applied", ("job.term == entry.term", "True"))
    replace(RequestRouter, "role_changed", lambda _: None)


@mutant("B71", "uncommitted entries grow without limit", needs=("partition",), failed_check="bounded queues")
def log_without_limit() -> None:
    """A leader keeps accepting commands even when it can't commit any of them.

    Its log grows until it runs out of memory.

    Source: etcd Config.MaxUncommittedEntriesSize, raft-rs max_uncommitted_size
    """
    edit(
        Raft,
        "propose",
        ("if self.uncommitted_bytes + len(data) > self.settings.max_uncommitted_bytes:", "if False:"),
    )


@mutant("B71", "a leader accepts a command too large to replicate", failed_check="bounded queues")
def command_too_large() -> None:
    """A leader accepts commands of any size.

    A very large command doesn't fit in an Append, so it never reaches the followers. Neither that command nor any later
    one is ever committed.

    Source: etcd --max-request-bytes, Consul kv_max_value_size (both limit request size)
    """
    edit(RequestRouter, "_refusal", ("if size > limit:", "if False:"))
