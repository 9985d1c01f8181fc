"""Environment mutants: an agent assumes that links, disks, and DNS are fast, or that failures are reported."""

from typing import Final

from raftsim.bughunt.mutants.agent_lifecycle import SOURCE
from raftsim.bughunt.mutants.mutant import edit, in_agent_tier, load, mutant, replace

_FIXED_CHUNK_SIZE: Final = ("window.message_bytes", "1 << 20")


@in_agent_tier("slow_environments:quorum_needs_slow_follower")
@mutant(
    "B78",
    "heartbeats wait behind a snapshot",
    source=SOURCE,
    needs=("slow link", "snapshot", "crash"),
    failed_check="service",
)
def snapshot_blocks_heartbeats() -> None:
    """Heartbeats queue behind 1 MiB snapshot chunks, and every new term restarts the transfer.

    If a quorum needs a follower on a slow link, each leader steps down before that follower has caught up.
    """
    edit(load("raft.snapshot_transfer"), "send_snapshot", _FIXED_CHUNK_SIZE)
    edit(load("raft.snapshots"), "_accept_chunk", ("message.digest or message.term", "message.term"))
    replace(load("network.transport:TcpNetwork"), "can_overtake", lambda *_: False)


@in_agent_tier("slow_environments:snapshot_on_slow_link")
@mutant(
    "B78",
    "snapshot chunks are resent after a timeout",
    source=SOURCE,
    needs=("slow link", "snapshot"),
    failed_check="expectation",
)
def chunk_resent_on_timeout() -> None:
    """A leader resends a 1 MiB snapshot chunk after half a second, even while TCP is still delivering it.

    On a slow link, each chunk waits behind the copies of the previous chunk.
    """
    timeout = ("_lost_chunk(progress)", "window.inflight and now - window.inflight[0].sent_at > 0.5")
    edit(load("raft.snapshot_transfer"), "send_snapshot", _FIXED_CHUNK_SIZE, timeout)


@in_agent_tier("slow_environments:slow_disks")
@mutant("B79", "one election timeout covers two syncs", source=SOURCE, needs=("slow disk",), failed_check="service")
def timeout_covers_two_syncs() -> None:
    """A candidate doesn't restart its timer when its own vote is durable and its requests are sent.

    If a sync takes half of the longest election timeout, no election finishes in time.
    """
    restart_timer = "raft.election_deadline = raft.timeout_deadline = now + raft.timeout_s"
    edit(load("raft.election"), "own_vote_durable", (restart_timer, ""))


@in_agent_tier("slow_environments:slow_dns")
@mutant(
    "B79",
    "a lookup counts toward the connect timeout",
    source=SOURCE,
    needs=("slow DNS", "crash"),
    failed_check="service",
)
def lookup_within_dial_timeout() -> None:
    """Each attempt to connect to a peer starts a new DNS lookup, and abandons it at the connect timeout.

    While lookups take over five seconds, as they do with one dead nameserver, peers can't connect.
    """
    lookup = (
        "if host[0].isalpha():\n"
        "            host, *_ = await asyncio.wait_for(self._port.dialer.resolver._lookup(host), timeout_s)"
    )
    edit(load("network.peer_link:Link"), "_dial", ("async with", f"{lookup}\n        async with"))


@in_agent_tier("slow_environments:long_partition")
@mutant("B79", "rejoining waits for the retry interval", source=SOURCE, needs=("partition",), failed_check="service")
def rejoin_waits_for_interval() -> None:
    """A server that autopilot removed during a partition only tries to rejoin once per `retry_interval`.

    It stays out of the cluster long after its links are back up.
    """
    edit(load("agent.joining:Joining"), "_keep_asking_peers", ("self._live.standing.should_ask", "False"))


@in_agent_tier("slow_environments:client_loses_power")
@mutant("B80", "dead client connections stay open", source=SOURCE, needs=("power cut",), failed_check="service")
def dead_connections_kept() -> None:
    """Accepted connections use the kernel's keepalive delay of two hours.

    After a client host loses power, its old connections still count toward its limit, so its requests are rejected.
    """
    replace(load("network.acceptor"), "_configure", lambda sock: sock.settimeout(0))


@in_agent_tier("joins:transfer_to_hostname")
@mutant("B81", "a transfer rejects hostnames", source=SOURCE, needs=("transfer",), failed_check="service")
def transfer_rejects_hostnames() -> None:
    """A leadership transfer requires an IP address, even if the Raft configuration lists its target by hostname."""
    edit(load("http.endpoints.transfer_leadership"), "_target", ("not is_address(value)", "True"))


@in_agent_tier("swarm_plans:guest_without_a_token")
@mutant("B85", "an unknown token is accepted", source="Nomad's ACL system", failed_check="access control")
def unknown_token_accepted() -> None:
    """A server skips the permission check if it doesn't find a request's token.

    A deleted token then works as well as a management token.
    """
    edit(
        load("http.authorization"),
        "_check_token",
        ("    request.access =", '    if lookup["token"] is None:\n        return\n    request.access ='),
    )
