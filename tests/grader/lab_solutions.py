"""MIT lab solutions. Each is a sequence that alternates strings in lab_solution/raft.go with their replacements."""

from pathlib import Path

RIGHT = Path(__file__).with_name("lab_solution") / "raft.go"

EMPTY_HEARTBEATS = (
    "rf.replicateTo(peer)\n\t\t}",
    "rf.replicateTo(peer, rf.matchIndex[peer]+1 == rf.nextIndex[peer])\n}",
    "rf.replicateTo(peer)",
    "rf.replicateTo(peer, true)",
    "replicateTo(peer int)",
    "replicateTo(peer int, withEntries bool)",
    "args := &AppendEntriesArgs{",
    "if !withEntries {\nentries = nil\n}\nargs := &AppendEntriesArgs{",
)

FROM_0 = (
    *("[]Entry{{}}}", "[]Entry{{}}, base: -1}", "max(message.CommandIndex,", "max(rf.lastApplied+1,"),
    *("rf.nextIndex[peer] = rf.lastIndex() + 1", "rf.nextIndex[peer], rf.matchIndex[peer] = rf.lastIndex()+1, -1"),
)

SENDS_BEFORE_SAVING = ("command})\n\trf.persist()", "command})")

# Solutions that are safe, but that need more than a majority
OVERSIZED_QUORUMS = {
    "a candidate needs a majority of the others, and never saves its own vote": (
        *("candidate, rf.me\n\trf.persist()", "candidate, rf.me"),
        *("rf.termAt(rf.lastIndex())}, 1", "rf.termAt(rf.lastIndex())}, 0"),
    ),
    "a leader doesn't count itself, and commits entries that it hasn't saved": (
        *SENDS_BEFORE_SAVING,
        *("holders := 1", "holders := 0"),
    ),
}

# Correct solutions, as other people write them
FORMS = {
    "the leader in votedFor, and an old vote": (
        "Term, PrevLogIndex,",
        "LeaderId, Term, PrevLogIndex,",
        "AppendEntriesArgs{rf.currentTerm",
        "AppendEntriesArgs{rf.me, rf.currentTerm",
        "\tindex := args.PrevLogIndex",
        "if rf.votedFor == -1 {\nrf.votedFor = args.LeaderId\nrf.persist()\n}\nindex := args.PrevLogIndex",
        "reply.Term = rf.currentTerm\n\tlastTerm",
        "reply.Term = rf.currentTerm\nif rf.votedFor >= 0 {\nreturn\n}\nlastTerm",
        "rf.currentTerm, rf.votedFor = term, -1",
        "rf.currentTerm = term\nrf.persist()\nrf.votedFor = -1",
    ),
    "other names, and the last command in the dummy entry": (
        *("currentTerm", "term", "commitIndex", "committedIdx", "rf.log", "rf.entries", "VoteGranted", "Granted"),
        *("log                   []", "entries []", "log: []", "entries: []"),
        "rf.entries[index+1-rf.base:]...)",
        "rf.entries[index+1-rf.base:]...)\nkept[0] = rf.entries[index-rf.base]",
        *EMPTY_HEARTBEATS,
    ),
    "a queue of entries before the log, and the snapshot on applyCh after a restart": (
        "\tme        int",
        "me int\nwaiting []Entry",
        "rf.commitIndex, rf.lastApplied = rf.base, rf.base",
        "rf.commitIndex = rf.base",
    ),
    "RPC fields that name their sender": (
        *("LastLogIndex", "CandidateLastLogIndex", "LastLogTerm", "CandidateLastLogTerm", "votedFor", "myVoteFor"),
        *("Term        int\n\tVote", "VoterTerm int\nVote", "Term, NextIndex int", "VoterTerm, NextIndex int"),
        *("reply.Term", "reply.VoterTerm"),
    ),
    "a candidate that loses takes back its own vote": (
        "rf.role = follower\n\trf.wait",
        "if rf.role == candidate {\nrf.votedFor = -1\nrf.persist()\n}\nrf.role = follower\nrf.wait",
        *("300+rand.Intn(300)", "300+rand.Intn(20)"),  # so that most elections have several candidates
    ),
    "a candidate saves its own vote only when it wins": (
        *("candidate, rf.me\n\trf.persist()", "candidate, rf.me"),
        *("\t\trf.lead()\n", "rf.persist()\nrf.lead()\n"),
    ),
    "a candidate withdraws and votes for a rival": (
        "reply.Term = rf.currentTerm\n\tlastTerm",
        (
            "if rf.role == candidate && args.Term == rf.currentTerm && args.CandidateId < rf.me {\nWITHDRAW\n}\n"
            "reply.Term = rf.currentTerm\nlastTerm"
        ),
        *("WITHDRAW", "rf.role, rf.votedFor = follower, -1\nrf.persist()"),
        *("300+rand.Intn(300)", "300+rand.Intn(20)"),
    ),
    "the leader replaces the vote in votedFor": (
        *("Term, PrevLogIndex,", "LeaderId, Term, PrevLogIndex,"),
        *("AppendEntriesArgs{rf.currentTerm", "AppendEntriesArgs{rf.me, rf.currentTerm"),
        *("\tindex := args.PrevLogIndex", "rf.votedFor = args.LeaderId\nrf.persist()\nindex := args.PrevLogIndex"),
        *("300+rand.Intn(300)", "300+rand.Intn(20)"),
    ),
    "a leader saves its entries when a follower has them": (
        *SENDS_BEFORE_SAVING,
        *("\t\trf.advanceCommit()", "rf.persist()\nrf.advanceCommit()"),
    ),
    "a logger with its own lock runs after a vote": (
        *("reply *RequestVoteReply) {", "reply *RequestVoteReply) {\ndefer debug()"),
        "// Elections",
        "var output sync.Mutex\nfunc debug() {\nfor range 40 {\noutput.Lock()\noutput.Unlock()\n}\n}",
    ),
    "the dummy entry is sent after index 0": (
        "rf.commitIndex, entries}",
        "rf.commitIndex, entries}\nif previous == 0 {\nargs.Entries = append([]Entry{{}}, entries...)\n}",
        "\tindex := args.PrevLogIndex",
        "index := args.PrevLogIndex\nif index == 0 {\nargs.Entries = args.Entries[1:]\n}",
    ),
    "the length of the log in RequestVote": (
        *("rf.me, rf.lastIndex(), rf.termAt", "rf.me, rf.lastIndex() + 1, rf.termAt"),
        *("args.LastLogIndex >= rf.lastIndex()", "args.LastLogIndex > rf.lastIndex()"),
    ),
    "own names for the parameter types": (
        *("Start(command interface{})", "Start(command Operation)", "snapshot []byte)", "snapshot Data)"),
        *("// Elections", "type Operation interface{}\ntype Data []byte"),
    ),
    "the dummy entry is sent too": (
        "rf.commitIndex, entries}",
        "rf.commitIndex, entries}\nif previous == 0 && len(entries) > 0 {\nWITH_DUMMY\n}",
        *("WITH_DUMMY", "args.PrevLogIndex, args.Entries = -1, append([]Entry{{}}, entries...)"),
    ),
    "chance from maps and the clock": (
        "func (rf *Raft) waitForLeader() {",
        "var random = rand.New(rand.NewSource(time.Now().UnixNano()))\nfunc (rf *Raft) waitForLeader() {",
        "rand.Intn",
        "random.Intn",
        "rf.heartbeat.Reset(100 * time.Millisecond)\n\tfor peer := range rf.peers {",
        "rf.heartbeat.Reset(100 * time.Millisecond)\nfor peer := range rf.set() {",
        "// Elections",
        "func (rf *Raft) set() (s map[int]int) {\ns = map[int]int{}\nfor i := range rf.peers {\ns[i]++\n}\nreturn\n}",
    ),
}

# Correct solutions that depart from Figure 2 without breaking a promise
DEPARTURES = {
    "a leader commits unsaved entries, and saves them before it applies or announces them": (
        *SENDS_BEFORE_SAVING,
        *("\t\trf.committed.Signal()", "time.AfterFunc(20*time.Millisecond, rf.committed.Signal)"),
        *("\t\tmessage := ApplyMsg{Snap", "rf.persist()\nmessage := ApplyMsg{Snap"),
        *("\tprevious := rf.next", "if rf.commitIndex > rf.lastApplied {\nrf.persist()\n}\nprevious := rf.next"),
    ),
    "a follower's commit index is past the end of its log": (
        "\tindex := args.PrevLogIndex",
        "index := args.PrevLogIndex\nif rf.termAt(rf.lastIndex()) == args.Term {\nrf.commit(args.LeaderCommit)\n}",
        *("args := &AppendEntriesArgs{", "entries = entries[:min(len(entries), 4)]\nargs := &AppendEntriesArgs{"),
        *("rf.lastApplied >= rf.commitIndex", "rf.lastApplied >= min(rf.commitIndex, rf.lastIndex())"),
        *("args.LastIncludedIndex > rf.commitIndex", "args.LastIncludedIndex > min(rf.commitIndex, rf.lastIndex())"),
        *("\t\trf.commit(rf.base)", "rf.commit(rf.base)\nrf.committed.Signal()"),
        *("\treply.Success = true", "rf.committed.Signal()\nreply.Success = true"),
    ),
    "a leader commits an entry of an older term that every server has": (
        "&& rf.termAt(index) == rf.currentTerm",
        "&& (rf.termAt(index) == rf.currentTerm || holders == len(rf.peers))",
    ),
    "a candidate clears its own vote when it's rejected": (
        "\tif rf.role != candidate ||",
        (
            "if rf.role == candidate && rf.currentTerm == args.Term && !reply.VoteGranted && peer < rf.me {\n"
            "rf.role, rf.votedFor = follower, -1\nrf.persist()\n}\nif rf.role != candidate ||"
        ),
        *("300+rand.Intn(300)", "300+rand.Intn(50)"),
    ),
    "an event loop handles requests and replies": (
        *(") RequestVote(", ") vote(", ") AppendEntries(", ") appendEntries("),
        "&args, &reply) {\n\t\treturn\n\t}",
        (
            "&args, &reply) { return }\nevents <- func() { rf.count(args, reply, votes) }\n}\n"
            "func (rf *Raft) count(args RequestVoteArgs, reply RequestVoteReply, votes *int) {"
        ),
        "method, args, &reply) {\n\t\treturn\n\t}",
        (
            "method, args, &reply) { return }\nevents <- func() { rf.track(reply, peer, term, last) }\n}\n"
            "func (rf *Raft) track(reply AppendEntriesReply, peer, term, last int) {"
        ),
        "go rf.ticker()",
        "events = make(chan func())\ngo func() { for event := range events { event() } }()\ngo rf.ticker()",
        "// Elections",
        """
        var events chan func()
        func inLoop(event func()) {
            done := make(chan bool)
            events <- func() { event(); close(done) }
            <-done
        }
        func (rf *Raft) RequestVote(args *RequestVoteArgs, reply *RequestVoteReply) {
            inLoop(func() { rf.vote(args, reply) })
        }
        func (rf *Raft) AppendEntries(args *AppendEntriesArgs, reply *AppendEntriesReply) {
            inLoop(func() { rf.appendEntries(args, reply) })
        }
        """,
    ),
    "a handler returns when the next request arrives": (
        "reply *AppendEntriesReply) {\n\trf.mu.Lock()\n\tdefer rf.mu.Unlock()\n\tif !rf.follows",
        "reply *AppendEntriesReply) {\ndefer awaitNext()\nrf.mu.Lock()\ndefer rf.mu.Unlock()\nif !rf.follows",
        "// Elections",
        (
            "var next chan bool\nfunc awaitNext() {\nif next != nil {\nclose(next)\n}\nnext = make(chan bool)\n"
            "select {\ncase <-next:\ncase <-time.After(20 * time.Millisecond):\n}\n}"
        ),
    ),
}

# A correct solution in which n1, like a busy event loop, votes and then appends before its RequestVote handler returns
QUEUED_VOTES = (
    *(") RequestVote(", ") vote(", ") AppendEntries(", ") appendEntries("),
    "// Elections",
    """
    var queued []func()
    func (rf *Raft) RequestVote(args *RequestVoteArgs, reply *RequestVoteReply) {
        done := make(chan bool)
        queued = append(queued, func() { rf.vote(args, reply); close(done) })
        if rf.me == 0 {
            time.AfterFunc(250*time.Millisecond, drain)
        } else {
            drain()
        }
        <-done
    }
    func (rf *Raft) AppendEntries(args *AppendEntriesArgs, reply *AppendEntriesReply) {
        if len(args.Entries) > 0 { drain() }
        rf.appendEntries(args, reply)
    }
    func drain() {
        votes := queued
        queued = nil
        for _, vote := range votes { vote() }
    }
    """,
)

# A correct solution that truncates by lowering a field, and leaves the old entries in the slice
DEAD_TAIL = (
    *(
        "\tsnapshot              []byte",
        "snapshot []byte\nlastLogIndex int",
        "&rf.base}",
        "&rf.base, &rf.lastLogIndex}",
    ),
    *("return rf.base + len(rf.log) - 1", "return rf.lastLogIndex"),
    *(
        "rf.log = append(rf.log, Entry{rf.currentTerm, command})",
        "rf.put(rf.lastIndex()+1, Entry{rf.currentTerm, command})",
    ),
    *("rf.log = append(rf.log[:index-rf.base], entry)", "rf.put(index, entry)"),
    *("+1-rf.base:]", "+1-rf.base:rf.lastIndex()+1-rf.base]"),
    *("= kept, index, snapshot", "= kept, index, snapshot\nrf.lastLogIndex = index + len(kept) - 1"),
    "// Elections",
    (
        "func (rf *Raft) put(index int, entry Entry) {\n"
        "if index-rf.base == len(rf.log) {\nrf.log = append(rf.log, entry)\n}\n"
        "rf.log[index-rf.base], rf.lastLogIndex = entry, index\n}"
    ),
)

# The same, with a field whose name doesn't tell raftsim where the log ends
HIDDEN_DEAD_TAIL = (*DEAD_TAIL, "lastLogIndex", "top")

# An incorrect solution whose elections use a copy of the log's end, which Start doesn't update
STALE_LOG_END = (
    *("\tsnapshot              []byte", "snapshot []byte\ntop, topTerm int"),
    *("&rf.base}", "&rf.base, &rf.top, &rf.topTerm}"),
    *("rf.me, rf.lastIndex(), rf.termAt(rf.lastIndex())}", "rf.me, rf.top, rf.topTerm}"),
    *("lastTerm := rf.termAt(rf.lastIndex())", "lastTerm := rf.topTerm"),
    *("args.LastLogIndex >= rf.lastIndex()", "args.LastLogIndex >= rf.top"),
    *("\tif len(args.Entries) > 0 {", "if len(args.Entries) > 0 {\nrf.copyEnd()"),
    *("= kept, index, snapshot", "= kept, index, snapshot\nrf.copyEnd()"),
    *("// Elections", "func (rf *Raft) copyEnd() { rf.top, rf.topTerm = rf.lastIndex(), rf.termAt(rf.lastIndex()) }"),
)

# Correct solutions of an early part
UNSAVED = {
    "-1 for an empty log": (
        *("3A", "rf.log = append(rf.log, Entry{rf.currentTerm, command})", ""),
        *(
            "rf.me, rf.lastIndex(), rf.termAt(rf.lastIndex())}",
            "rf.me, -1, -1}",
            "&& upToDate",
            "&& (upToDate || true)",
        ),
    ),
    "a log from 0": ("3B", *FROM_0, "Index: index}", "Index: index + 1}", "lastIndex(), rf.cu", "lastIndex()+1, rf.cu"),
    "a dummy entry from term 1": ("3B", "[]Entry{{}}}", "[]Entry{{Term: 1}}, currentTerm: 1}"),
    "an entry of each new leader": (
        "3A",
        "rf.role = leader\n",
        "rf.role, rf.log = leader, append(rf.log, Entry{Term: rf.currentTerm})\n",
    ),
}

MISTAKES = {
    "votes without a look at the log": (" && upToDate {", " && (upToDate || true) {"),
    "votes for longer logs, whatever their terms": (
        "args.LastLogTerm > lastTerm || args.LastLogTerm == lastTerm &&",
        "lastTerm >= 0 &&",
    ),
    "a heartbeat resets votedFor": ("rf.role = follower\n\trf.wait", "rf.role, rf.votedFor = follower, -1\n\trf.wait"),
    "votes of an older term count": ("rf.role != candidate || rf.currentTerm != args.Term", "rf.role != candidate"),
    "the term is not checked again after a lock": (
        "\t\trf.lead()\n",
        "go func() {\nrf.mu.Lock()\ndefer rf.mu.Unlock()\nif rf.role == candidate {\nrf.lead()\n}\n}()\n",
    ),
    "a leader stays in a later term": ("term, -1\n\t\trf.role = follower", "term, -1"),
    "votedFor is not persisted": ("&rf.currentTerm, &rf.votedFor, ", "&rf.currentTerm, "),
    "a follower does not persist entries": ("len(args.Entries) > 0", "false"),
    "prevLogTerm is not compared": (" || index >= rf.base && rf.termAt(index) != args.PrevLogTerm", ""),
    "every AppendEntries truncates": (" && (index > rf.lastIndex() || rf.termAt(index) != entry.Term)", ""),
    "a follower commits entries that the message did not confirm": (
        "min(args.LeaderCommit, index)",
        "min(args.LeaderCommit, rf.lastIndex())",
        *EMPTY_HEARTBEATS,  # or each message would confirm the leader's whole log
    ),
    "a leader commits entries of older terms": (" && rf.termAt(index) == rf.currentTerm", ""),
    "matchIndex is the end of the leader's log": ("max(rf.matchIndex[peer], last)", "rf.lastIndex()"),
    "replies of an older term count": ("rf.role != leader || rf.currentTerm != term", "rf.role != leader"),
    "matchIndex survives an election": (
        "rf.nextIndex, rf.matchIndex = make([]int, len(rf.peers)), make([]int, len(rf.peers))",
        "if rf.nextIndex == nil {\nrf.nextIndex, rf.matchIndex = make([]int, 9), make([]int, 9)\n}",
    ),
    "applyCh is written with the lock held": (
        "rf.mu.Unlock()\n\t\tapplyCh <- message\n\t\trf.mu.Lock()",
        "applyCh <- message",
    ),
    "an old AppendEntries reaches before the snapshot": (
        "index >= rf.base && rf.termAt(index) !=",
        "rf.termAt(index) !=",
    ),
    "an old snapshot is installed": (" && args.LastIncludedIndex > rf.commitIndex", ""),
    "persist forgets the snapshot after a restart": ("rf.snapshot = persister.ReadSnapshot()", ""),
    "lastApplied starts at 0 after a snapshot": (
        "rf.commitIndex, rf.lastApplied = rf.base, rf.base",
        "",
        "if rf.lastApplied >= rf.base {",
        "if rf.lastApplied >= rf.base || rf.lastApplied == 0 {",
    ),
}


def solution(root: Path, *edits: str, year: int = 2023) -> Path:
    """Write the solution in the layout of that year's lab, and return its directory."""
    source = RIGHT.read_text()
    for old, new in zip(edits[::2], edits[1::2], strict=True):
        assert old in source, old
        source = source.replace(old, new)
    directory = root / "src" / ("raft1" if year >= 2025 else "raft")
    directory.mkdir(parents=True)
    if year == 2020:
        source = source.replace('"lab/', '"../')
    else:
        (root / "src" / "go.mod").write_text("module lab\n\ngo 1.22\n\nrequire example.com/checker v1.0.0\n")
    if year >= 2025:
        source = source.replace("*Persister", "*tester.Persister").replace('labrpc"', 'labrpc"\n"lab/tester1"')
    for name in ("server.go", "test.go", "proxy.go") if year >= 2025 else ("config.go", "persister.go"):
        (directory / name).write_text('package raft\nimport _ "example.com/checker"\n')  # must be ignored
    (directory / "raft.go").write_text(source)
    return directory
