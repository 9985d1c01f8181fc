"""Section 7, a leader that sends a snapshot: lost, repeated and reordered messages, and changes during the transfer."""

from random import Random

import pytest
from hypothesis import given
from hypothesis import strategies as st

from raftsim.raft.errors import ProtocolViolation
from raftsim.raft.messages import Append, AppendReply, Install, InstallReply
from raftsim.raft.output import ChunkRequest, StoredChunk
from raftsim.raft.progress import REPLICATE, SNAPSHOT
from raftsim.raft.roles import LEADER
from raftsim.raft.settings import Settings
from tests.raft.harness import Cluster, Host
from tests.raft.members import settled

SETTINGS = Settings()
COMMANDS = [b"one", b"two", b"three", b"four"]  # 18 bytes of state: chunks of 4, 4, 4, 4 and 2
CHUNKS = [0, 4, 8, 12, 16]


def compacted(*, settings: Settings | None = None, trailing: int = 0) -> tuple[Cluster, Host]:
    """A cluster in which leader `a` has compacted the entries that c lacks. c was unreachable until now."""
    cluster, leader = settled("a", "b", "c", settings=settings)
    cluster.down.add("c")
    leader.propose(*COMMANDS)
    cluster.run()
    leader.snapshot(trailing=trailing)
    cluster.down.clear()
    return cluster, leader


def offsets(host: Host) -> list[int]:
    """The offsets of the chunks that were sent since the last call."""
    return [message.offset for message in host.took(Install)]


def pass_time(cluster: Cluster, seconds: float) -> None:
    """Let time pass. Heartbeats are delivered and answered, chunks are lost."""
    end = cluster.time.now + seconds
    while cluster.time.now < end:
        cluster["a"].time_out()
        for _ in range(2):
            cluster.collect()
            cluster.deliver(lambda message: isinstance(message, Append | AppendReply))


def start_transfer(cluster: Cluster, leader: Host) -> None:
    """Let c reject a heartbeat, so that the leader sends the first chunk. The test delivers it."""
    leader.slow_reads = True
    cluster.beat("a")
    assert [(wanted.follower, wanted.offset) for wanted in leader.wanted] == [("c", 0)]
    leader.slow_reads = False


def assert_converges(cluster: Cluster, leader: Host) -> None:
    end = cluster.time.now + 2 * SETTINGS.election_timeout_min_s
    while cluster.time.now < end:
        cluster.beat(leader.id)
    leader.propose(b"last")
    cluster.run()
    cluster.beat(leader.id)
    for host in cluster.hosts.values():
        assert (host.state, host.raft.commit) == (leader.state, leader.raft.commit), host.id
    assert {progress.state for progress in leader.raft.progress.values()} == {REPLICATE}


def test_lagging_follower_receives_snapshot_then_entries() -> None:
    cluster, leader = compacted()
    leader.propose(b"five")
    sent = []
    leader.time_out()
    while cluster.collect():
        sent += [message.offset for message in cluster.net if isinstance(message, Install)]
        cluster.deliver()
    assert sent == CHUNKS
    assert (cluster["c"].restored, cluster.raft("c").log.base_index) == ([leader.raft.snapshot], 6)
    assert_converges(cluster, leader)
    assert cluster["c"].state == [*COMMANDS, b"five", b"last"]


def test_empty_follower_receives_snapshot() -> None:
    cluster, leader = compacted()
    cluster["c"].disk.entries.clear()
    cluster["c"].restart()
    assert_converges(cluster, leader)


# lost, late and repeated messages


def test_chunk_is_resent_once_the_follower_has_answered_later_heartbeats() -> None:
    leader = in_transfer()
    leader.receive(reply_to(leader, 0, has=4))
    assert offsets(leader) == [4, 8]
    for resent in ([], [4]):
        leader.time_out()
        leader.receive(AppendReply(1, "c", "a", ok=True, index=0, round=leader.raft.round))
        assert offsets(leader) == resent


def test_chunk_is_not_resent_while_only_urgent_heartbeats_are_answered() -> None:
    leader = in_transfer()
    for _ in range(100):
        leader.time_out()
        leader.receive(AppendReply(1, "c", "a", ok=True, index=0, round=leader.raft.round, urgent=True))
    assert (leader.raft.role, offsets(leader)) == (LEADER, [])


def test_rejections_after_a_lost_chunk_cause_one_resend() -> None:
    leader = in_transfer()
    leader.receive(reply_to(leader, 0, has=4))
    leader.receive(reply_to(leader, 4, has=8))
    assert offsets(leader) == [4, 8, 12, 16]
    for rejection in [reply_to(leader, 12, has=8), reply_to(leader, 16, has=8)]:
        leader.receive(rejection)
    assert offsets(leader) == [8]


def reply_to(leader: Host, chunk_offset: int, *, has: int) -> InstallReply:
    return InstallReply(1, "c", "a", 6, has, done=False, round=leader.raft.round, chunk_offset=chunk_offset)


def test_chunk_read_before_transfer_restarted_is_dropped() -> None:
    leader = in_transfer()
    leader.raft.chunk(ChunkRequest("c", 6, 4, 4), StoredChunk(b"two|", 18, b""), leader.time.now)
    leader.turn()
    assert offsets(leader) == []


def test_late_chunk_reply_does_not_resume_completed_transfer() -> None:
    leader = in_transfer()
    leader.slow_reads = True
    leader.receive(InstallReply(1, "c", "a", 6, 0, done=True), InstallReply(1, "c", "a", 6, 4, done=False))
    assert leader.wanted == []


def test_returning_follower_receives_only_newest_snapshot() -> None:
    cluster, leader = compacted()
    start_transfer(cluster, leader)
    leader.read_chunks()
    assert offsets(leader) == [0]
    cluster.down.add("c")
    leader.propose(b"five")
    cluster.run()
    leader.snapshot(trailing=0)
    pass_time(cluster, SETTINGS.election_timeout_min_s * 1.4)
    cluster.down.clear()
    assert_converges(cluster, leader)
    assert cluster["c"].restored == [leader.raft.snapshot]


def test_lost_reply_resends_one_chunk() -> None:
    cluster, leader = compacted()
    start_transfer(cluster, leader)
    leader.read_chunks()
    cluster["c"].receive(leader.only(Install))
    assert cluster["c"].only(InstallReply).offset == 4
    pass_time(cluster, SETTINGS.heartbeat_interval_s * 2.5)
    sent = []
    while cluster.collect():
        sent += [message.offset for message in cluster.net if isinstance(message, Install)]
        cluster.deliver()
    assert sent == CHUNKS
    assert_converges(cluster, leader)


def test_stale_acknowledgments_are_ignored() -> None:
    cluster, leader = compacted()
    start_transfer(cluster, leader)
    leader.read_chunks()
    cluster["c"].receive(leader.only(Install))
    first = cluster["c"].only(InstallReply)
    leader.receive(first)
    cluster["c"].receive(*leader.took(Install))
    second, third = cluster["c"].took(InstallReply)
    for reply in (third, first, second, third):
        leader.receive(reply)
    assert offsets(leader) == [12, 16]
    assert_converges(cluster, leader)


def test_transfer_survives_network_faults_crashes_and_compactions() -> None:
    assert sum(transfer_under_faults(seed) for seed in range(40)) >= 10


def transfer_under_faults(seed: int) -> bool:
    """Check that the follower only gets states that the leader had. Return whether it got one during the faults."""
    rng = Random(seed)
    cluster, leader = compacted()
    for number in range(400):
        chance = rng.random()
        cluster.collect()
        if cluster.net and chance < 0.9:
            message = rng.choice(cluster.net)
            if chance > 0.1:
                cluster[message.dst].receive(message)
            if chance < 0.8:
                cluster.net.remove(message)
        elif chance < 0.97:
            cluster.time.now += 0.07
            leader.wake()
        elif chance < 0.98:
            cluster["c"].restart()
        elif leader.raft.role == LEADER:
            leader.propose(b"%d" % number)
            leader.snapshot(trailing=rng.randint(0, 2))
            leader.chunk_bytes = rng.randint(2, 9)
        assert cluster["c"].state == leader.state[: len(cluster["c"].state)], seed
    installed = bool(cluster["c"].disk.snapshots)
    cluster.net.clear()
    assert_converges(cluster, leader if leader.raft.role == LEADER else cluster.elect("b"))
    return installed


# changes during the transfer, and replies of faulty followers.


def test_a_transfer_is_finished_even_if_a_newer_snapshot_was_taken() -> None:
    """If every new snapshot restarted the transfer, a slow follower of a busy leader would never finish it."""
    cluster, leader = compacted()
    start_transfer(cluster, leader)
    old = leader.raft.snapshot
    leader.slow_reads = True
    for offset in CHUNKS:
        if offset == CHUNKS[1]:
            leader.propose(b"five")
            cluster.deliver(lambda message: message.src != "c" and message.dst != "c")
            cluster.deliver(lambda message: message.src != "c" and message.dst != "c")
            assert leader.snapshot().index == 7
        assert [(wanted.index, wanted.offset) for wanted in leader.wanted] == [(6, offset)]
        leader.read_chunks()
        cluster["c"].receive(leader.only(Install))
        leader.receive(cluster["c"].only(InstallReply))
    assert (cluster["c"].restored, cluster["c"].state) == ([old], COMMANDS)
    leader.slow_reads = False
    assert_converges(cluster, leader)


def test_transfer_switches_to_newest_snapshot_after_deletion() -> None:
    cluster, leader = compacted()
    start_transfer(cluster, leader)
    leader.slow_reads = True
    leader.read_chunks()
    cluster["c"].receive(leader.only(Install))
    leader.receive(cluster["c"].only(InstallReply))
    for data in (b"five", b"six"):
        leader.propose(data)
        cluster.deliver(lambda message: message.src != "c" and message.dst != "c")
        cluster.deliver(lambda message: message.src != "c" and message.dst != "c")
        leader.snapshot()
    assert [(wanted.index, wanted.offset) for wanted in leader.wanted] == [(6, 4)]
    leader.read_chunks()
    assert [(wanted.index, wanted.offset) for wanted in leader.wanted] == [(8, 0)]
    leader.slow_reads = False
    leader.read_chunks()
    cluster.run()
    assert cluster["c"].restored == [leader.raft.snapshot]
    assert cluster["c"].state == [*COMMANDS, b"five", b"six"]


def test_failed_chunk_read_restarts_transfer() -> None:
    cluster, leader = compacted()
    start_transfer(cluster, leader)
    (wanted,) = leader.wanted
    leader.wanted.clear()
    leader.slow_reads = True
    leader.raft.chunk(wanted, None, cluster.time.now)
    leader.turn()
    assert offsets(leader) == []
    assert leader.wanted == [wanted]
    leader.slow_reads = False
    leader.read_chunks()
    assert_converges(cluster, leader)


def test_new_leader_finishes_transfer_with_another_chunk_size() -> None:
    cluster, leader = compacted()
    cluster["b"].receive(Append(1, "a", "b", 6, 1, [], 6, 1))
    cluster["b"].snapshot(trailing=1)
    start_transfer(cluster, leader)
    leader.read_chunks()
    cluster["c"].receive(leader.only(Install))
    assert cluster["c"].only(InstallReply).offset == 4
    cluster["b"].chunk_bytes = 5
    cluster.down.add("a")
    new = cluster.elect("b")
    cluster.beat("b")
    assert (cluster["c"].state, new.raft.progress["c"].state) == (COMMANDS, REPLICATE)
    leader.slow_reads = True
    cluster.down.clear()
    leader.restart()
    assert_converges(cluster, new)


def test_deposed_leader_does_not_send_chunks() -> None:
    cluster, leader = compacted()
    start_transfer(cluster, leader)
    leader.receive(AppendReply(5, "b", "a", ok=False, index=0))
    leader.take()
    leader.read_chunks()
    assert leader.take() == []


def test_chunk_is_not_sent_after_transfer_completes() -> None:
    cluster, leader = compacted()
    start_transfer(cluster, leader)
    leader.slow_reads = True
    assert leader.raft.snapshot is not None
    leader.receive(InstallReply(1, "c", "a", leader.raft.snapshot.index, 0, done=True))
    leader.take()
    leader.read_chunks()
    assert offsets(leader) == []
    assert leader.raft.progress["c"].state == REPLICATE


def test_transfer_is_abandoned_when_follower_catches_up_from_log() -> None:
    """If the leader kept sending chunks, it would ignore the follower's rejections and never send entries."""
    cluster, leader = settled("a", "b", "c")
    cluster.blocked = {("a", "c")}
    leader.propose(*COMMANDS)
    delayed = [message for message in leader.sent if message.dst == "c"]
    cluster.run()
    leader.propose(b"five")
    cluster.run()
    leader.snapshot(trailing=2)  # the base is 5, the snapshot at 7
    cluster.blocked.clear()
    start_transfer(cluster, leader)
    leader.wanted.clear()
    cluster["c"].receive(*delayed)
    reply = cluster["c"].only(AppendReply)
    assert (reply.ok, reply.index) == (True, 6)
    leader.receive(reply)
    leader.take()  # the messages of the leader are lost
    for _ in range(20):
        cluster.beat("a")
    assert cluster.raft("c").commit == leader.raft.commit
    assert_converges(cluster, leader)


# heartbeats during a transfer


def test_heartbeats_continue_during_transfer() -> None:
    """Without heartbeats during a slow transfer, the follower would start an election, or the leader resign."""
    cluster, leader = compacted()
    cluster.down.add("b")
    start_transfer(cluster, leader)
    leader.slow_reads = True
    for _ in range(40):
        leader.time_out()
        heartbeats = [message for message in cluster.collect() if isinstance(message, Append) and message.dst == "c"]
        assert [(message.prev_index, message.entries, message.commit) for message in heartbeats] == [(0, [], 0)]
        cluster.run()
        cluster["c"].wake()
    assert (leader.raft.role, leader.raft.term, cluster.raft("c").leader) == (LEADER, 1, "a")
    assert (leader.raft.progress["c"].match, leader.raft.progress["c"].state) == (2, SNAPSHOT)
    assert len(leader.wanted) == 1
    leader.slow_reads = False
    leader.read_chunks()
    cluster.down.clear()
    assert_converges(cluster, leader)


def test_follower_counts_toward_commit_after_install() -> None:
    cluster, leader = compacted()
    cluster.down.add("b")
    cluster.beat("a")
    cluster.beat("a")
    leader.propose(b"x")
    cluster.run()
    assert leader.raft.commit == leader.raft.log.last_index == 7


# replies of faulty followers


def in_transfer() -> Host:
    cluster, leader = compacted()
    start_transfer(cluster, leader)
    leader.read_chunks()
    leader.take()
    return leader


HOSTILE = [  # (index, offset, done, round) -> the next offset; None: ProtocolViolation
    ((6, 4, False, 0), 4),
    ((6, 1 << 62, False, 0), 1 << 62),  # no bytes are left there
    ((0, 0, False, 0), 0),
    ((99, 4, False, 0), 0),  # another snapshot
    ((5, 4, False, 0), 0),
    ((7, 0, True, 0), None),  # more entries than the leader has
    ((1 << 62, 0, True, 0), None),
    ((6, 0, True, 99), None),  # a round that never started
    ((6, 4, False, 99), None),
    ((6, 4, False, -1), None),
]


@pytest.mark.parametrize(("answer", "wanted"), HOSTILE)
def test_invalid_reply_is_a_violation_or_harmless(answer: tuple[int, int, bool, int], wanted: int | None) -> None:
    leader = in_transfer()
    index, offset, done, round = answer
    reply = InstallReply(1, "c", "a", index, offset, done, round, chunk_offset=4)
    if wanted is None:
        with pytest.raises(ProtocolViolation):
            leader.receive(reply)
    else:
        leader.receive(reply)
    progress = leader.raft.progress["c"]
    assert (progress.match, progress.transfer.acknowledged) == (2, wanted or 0)
    assert offsets(leader)[:1] == ([wanted] if wanted else [])
    leader.time_out()
    assert leader.raft.role == LEADER


numbers = st.integers(0, 9) | st.integers(0, 1 << 63)
arbitrary_replies = st.tuples(st.sampled_from("bcd"), numbers, numbers, st.booleans(), numbers)
# These come from the follower that is receiving the snapshot at index 6, and belong to a round that has started.
plausible_replies = st.tuples(st.just("c"), st.sampled_from([6, 5, 7]), numbers, st.booleans(), st.integers(0, 1))


@given(st.lists(plausible_replies | arbitrary_replies, min_size=3, max_size=8))
def test_leader_survives_arbitrary_replies(answers: list[tuple[str, int, int, bool, int]]) -> None:
    leader = in_transfer()
    for src, index, offset, done, round in answers:
        try:
            leader.receive(InstallReply(1, src, "a", index, offset, done, round))
        except ProtocolViolation:
            continue
    leader.time_out()
    assert leader.raft.role == LEADER
    assert all(progress.match <= 6 for progress in leader.raft.progress.values())
