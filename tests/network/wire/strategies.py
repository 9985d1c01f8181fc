"""Hypothesis strategies for all messages that a correct server can send."""

from typing import Any

from hypothesis import strategies as st

from raftsim.raft.config import Change, Server, enter_joint, initial, with_removals
from raftsim.raft.log import COMMAND, CONFIG, NOOP, RESTORE_STEP, Entry, SnapshotMeta
from raftsim.raft.messages import (
    Append,
    AppendReply,
    IncarnationCheck,
    Install,
    InstallReply,
    TimeoutNow,
    Vote,
    VoteReply,
)
from raftsim.raft.roles import LEARNER, REMOVE, VOTER
from raftsim.server.peer_messages import CommitProbe, Known, MemberInfo, PeerInfo, PeerMessage, Ping, Probe
from raftsim.server.requests import (
    ChangeMembership,
    Command,
    Join,
    Outcome,
    Query,
    ReadMembership,
    Relay,
    RelayReply,
    RemovePeer,
    RenewLock,
    Request,
    RestoreStep,
    TransferLeadership,
)
from raftsim.server.roster import LEAVING, PRUNED

numbers = st.integers(0, (1 << 63) - 1)
ids = st.text(min_size=1, max_size=20)
texts = st.text(max_size=20) | st.just("\udcff")  # a lone surrogate, from input that is not UTF-8
datas = st.binary(max_size=50)

scalars = (
    st.none() | st.booleans() | st.integers(-(1 << 63), (1 << 63) - 1) | st.floats(allow_nan=False) | texts | datas
)
plain: st.SearchStrategy[Any] = st.recursive(
    scalars,
    lambda inner: st.lists(inner, max_size=3).map(tuple) | st.dictionaries(texts, inner, max_size=3),
    max_leaves=8,
)

_three = initial(Server(id, f"127.0.0.1:{port}") for id, port in (("n1", 4647), ("n2", 4657), ("n3", 4667)))
_replaced = [Change(VOTER, "n4", "127.0.0.1:4677", incarnation=7), Change(LEARNER, "n1", returning=True)]
_removed = with_removals(_three, [Change(REMOVE, "n5", cause="operator", join_id="process")], 9, 1 << 20)
configs = st.sampled_from([_three, enter_joint(_three, _replaced), _removed, enter_joint(_removed, _replaced)])

entries = st.one_of(
    st.builds(Entry, numbers, st.just(NOOP)),
    st.builds(Entry, numbers, st.sampled_from([COMMAND, RESTORE_STEP]), datas),
    st.builds(Entry, numbers, st.just(CONFIG), configs),
)

metas = st.builds(
    lambda index, term, config, before: SnapshotMeta(index, term, config, max(0, index - before)),
    st.integers(1, (1 << 63) - 1),
    numbers,
    configs,
    numbers,
)
changes = st.tuples(st.sampled_from([VOTER, LEARNER, REMOVE]), ids, texts)

requests: st.SearchStrategy[Request] = st.one_of(
    st.builds(Command, datas),
    st.builds(RestoreStep, datas),
    st.builds(Query, st.lists(plain, max_size=3).map(tuple), st.booleans()),
    st.builds(ReadMembership, st.booleans()),
    st.builds(RenewLock, st.text(), st.text(), st.text()),
    st.builds(RemovePeer, id=texts),
    st.builds(Join, ids, st.just("[::1]:4647"), texts, st.none() | numbers),
    st.builds(RemovePeer, address=texts),
    st.builds(ChangeMembership, st.lists(changes, max_size=3).map(tuple), texts),
    st.builds(TransferLeadership, st.none() | texts, st.none() | texts),
)
outcomes = st.builds(
    Outcome,
    st.sampled_from(["ok", "refused", "unknown"]),
    value=plain,
    reason=texts,
    detail=plain,
    forwarded=st.booleans(),
)

infos = st.builds(PeerInfo, ids, texts, st.just("127.0.0.1:4647"), numbers, texts, texts, join_id=texts)
moves = st.none() | st.just("127.0.0.1:4657")
probes = st.builds(Probe, ids, ids, numbers, numbers, st.floats(0, 1e9), texts, st.booleans(), texts, moves)
known = st.builds(Known, infos, st.sampled_from(["", LEAVING, PRUNED]), numbers)

messages_by_type: dict[type, st.SearchStrategy[PeerMessage]] = {
    Vote: st.builds(Vote, numbers, ids, ids, numbers, numbers, st.booleans(), st.booleans(), numbers),
    VoteReply: st.builds(VoteReply, numbers, ids, ids, st.booleans(), st.booleans(), texts, numbers, numbers),
    Append: st.builds(
        Append,
        numbers,
        ids,
        ids,
        numbers,
        numbers,
        st.lists(entries, max_size=4),
        numbers,
        numbers,
        st.none() | numbers,
        st.booleans(),
    ),
    AppendReply: st.builds(
        AppendReply, numbers, ids, ids, st.booleans(), numbers, numbers, numbers, numbers, numbers, st.booleans()
    ),
    Install: st.builds(Install, numbers, ids, ids, metas, numbers, datas, st.booleans(), numbers, datas),
    InstallReply: st.builds(
        InstallReply, numbers, ids, ids, numbers, numbers, st.booleans(), numbers, numbers, numbers
    ),
    TimeoutNow: st.builds(TimeoutNow, numbers, ids, ids),
    IncarnationCheck: st.builds(IncarnationCheck, numbers, ids, ids, numbers, numbers, st.booleans(), st.booleans()),
    Ping: st.builds(Ping, ids, ids, st.none() | probes, st.lists(ids, max_size=3).map(tuple)),
    CommitProbe: st.builds(CommitProbe, ids, ids, st.text(max_size=6), st.floats(0, 1e9), st.floats(0, 60), st.text()),
    MemberInfo: st.builds(MemberInfo, ids, ids, st.lists(known, max_size=3).map(tuple)),
    Relay: st.builds(Relay, ids, ids, numbers, requests),
    RelayReply: st.builds(RelayReply, ids, ids, numbers, outcomes),
}
messages = st.one_of(*messages_by_type.values())
