"""Planted bugs of client requests: wrong answers, and no limit for uncommitted entries."""

from __future__ import annotations

from raftsim.bughunt.mutants.mutant import edit, mutant, replace
from raftsim.raft.raft import Raft
from raftsim.server.request_router import RequestRouter


@mutant("B70", "a client answered by index alone", needs=("partition",), judge="durability")
def answer_by_index() -> None:
    """A server answers ok to a client as soon as it applies any entry at the index of the client's command. But another
    leader may have replaced that entry, so the client takes the write of another client for its own.

    Source: Raft section 8; openraft 43dd8b6f, libraft#5
    """
    edit(RequestRouter, "applied", ("job.term == entry.term", "True"))
    replace(RequestRouter, "role_changed", lambda _: None)


@mutant("B71", "no limit for uncommitted entries", needs=("partition",), judge="bounded queues")
def log_without_limit() -> None:
    """A leader accepts commands without limit while it cannot commit any. Its log grows until its memory is full.

    Source: etcd Config.MaxUncommittedEntriesSize, raft-rs max_uncommitted_size
    """
    edit(
        Raft,
        "propose",
        ("if self.uncommitted_bytes + len(data) > self.settings.max_uncommitted_bytes:", "if False:"),
    )


@mutant("B71", "a command that fits into no message", judge="bounded queues")
def command_too_large() -> None:
    """A leader accepts a command of any size. No Append can carry a very large one to the followers, so neither this
    command nor any after it is ever committed.

    Source: etcd --max-request-bytes, Consul kv_max_value_size (both limit requests)
    """
    edit(RequestRouter, "_refusal", ("if size > limit:", "if False:"))
