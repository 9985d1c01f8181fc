"""Run a transcript, which lists cluster commands and their output.

A line that starts with `> ` is a command, and the next lines indented by two spaces are its output. All other lines
are comments.

    start a b c [SETTING=VALUE ...]   servers a, b and c are a cluster
    join d                            a server with an empty log
    lead a                            a is elected; the output shows the result without the messages
    timeout a                         time passes until the timer of a fires
    beat a                            the same, and all messages are delivered
    beats a COUNT                     several of these; the output shows the result without the messages
    wait SECONDS                      time passes, and no timer fires
    deliver all | TO | FROM TO        all messages are delivered, or those that are on their way to a server
    drop all | FROM TO                messages that are on their way are lost
    propose a x y                     several commands in one turn
    change a add-non-voter d, ...     also promote, demote, remove
    transfer a [b]    snapshot a [TRAILING]    read a ID    unreachable a b
    cut a b    heal    crash a    restart a
    show                              one line for each server
"""

from collections.abc import Callable

from raftsim.raft.config import Change, Config
from raftsim.raft.errors import RaftError
from raftsim.raft.messages import Append, AppendReply, Install, InstallReply, Message, TimeoutNow, Vote, VoteReply
from raftsim.raft.output import Committed, ConfigChanged, Event, RoleChanged
from raftsim.raft.roles import LEARNER, REMOVE, VOTER
from raftsim.raft.settings import Settings
from tests.raft.harness import Cluster, Host
from tests.raft.members import ANY_ROUND

# the words for messages and events


def place(index: int, term: int) -> str:
    return f"{index}/{term}"


def config(config: Config) -> str:
    groups = (("voters", config.voters), ("outgoing", config.outgoing), ("non-voters", config.learners))
    said = [f"{name} {' '.join(ids)}" for name, ids in (*groups, ("non-voters next", config.learners_next)) if ids]
    return ", ".join(said) or "no members"


def describe_event(event: Event) -> str:
    if isinstance(event, RoleChanged):
        leader = f", following {event.leader}" if event.role == "follower" and event.leader else ""
        return f"is {event.role} in term {event.term}{leader}"
    if isinstance(event, ConfigChanged):
        return f"has configuration {event.index}: {config(event.config)}"
    assert isinstance(event, Committed)
    return f"has committed {event.index}"


def describe(message: Message) -> str:
    said = WORDS[type(message)](message)
    return f"{message.src} -> {message.dst} term {message.term} {said}"


def _append(message: Append) -> str:
    entries = " ".join(str(entry.term) for entry in message.entries)
    return f"append after {place(message.prev_index, message.prev_term)} [{entries}] commit {message.commit}"


def _append_reply(message: AppendReply) -> str:
    hint = place(message.hint_index, message.hint_term)
    return f"matched {message.index}" if message.ok else f"refused at {message.index}, hint {hint}"


def _vote(message: Vote) -> str:
    kind = "pre-vote" if message.pre else "vote by force" if message.force else "vote"
    return f"{kind}? log {place(message.last_index, message.last_term)}"


def _vote_reply(message: VoteReply) -> str:
    kind = "pre-vote" if message.pre else "vote"
    return f"{kind} granted" if message.granted else f"{kind} refused: {message.reason}"


def _install(message: Install) -> str:
    end = ", the last" if message.last else ""
    return (
        f"install {place(message.meta.index, message.meta.term)} from {message.offset} {len(message.data)} bytes{end}"
    )


def _install_reply(message: InstallReply) -> str:
    return f"installed {message.index}" if message.done else f"of {message.index} next {message.offset}"


WORDS: dict[type, Callable[..., str]] = {
    Vote: _vote,
    VoteReply: _vote_reply,
    Append: _append,
    AppendReply: _append_reply,
    Install: _install,
    InstallReply: _install_reply,
    TimeoutNow: lambda _: "stand now",
}


OPS = {"add-non-voter": LEARNER, "promote": VOTER, "demote": LEARNER, "remove": REMOVE}


def play(text: str) -> str:
    """Run the commands in `text` and return it with their present output."""
    player, lines = Player(), list[str]()
    for line in text.splitlines():
        if not line.startswith("  "):
            lines.append(line)
        if line.startswith("> "):
            lines += [f"  {said}" for said in player.do(line[2:])]
    return "\n".join(lines) + "\n"


class Player:
    def __init__(self) -> None:
        self.cluster = Cluster()
        self.said: list[str] = []
        self.told: dict[str, tuple[int, int, int]] = {}  # printed events, restored snapshots, applied entries

    def do(self, command: str) -> list[str]:
        """Run one command and return its output."""
        name, *words = command.split()
        try:
            getattr(self, f"do_{name}")(*words)
        except RaftError as error:
            self.said.append(f"refused: {error}")
        for host in self.cluster.hosts.values():
            self._tell(host)
        said, self.said = self.said, []
        return said

    def do_start(self, *words: str) -> None:
        ids = [word for word in words if "=" not in word]
        settings = {name: value == "on" for name, value in (word.split("=") for word in words if "=" in word)}
        self.cluster = Cluster(*ids, settings=Settings(**settings))
        self.told = {}
        for id in ids:
            self._start(id)

    def _start(self, id: str) -> None:
        self.cluster[id].turn()
        self.told[id] = (len(self.cluster[id].events), 0, 0)

    def do_join(self, id: str) -> None:
        self.cluster.hosts[id] = Host(id, [], time=self.cluster.time)
        self._start(id)

    def do_timeout(self, id: str) -> None:
        self.cluster[id].time_out()

    def do_wait(self, seconds: str) -> None:
        self.cluster.time.now += float(seconds)

    def do_lead(self, id: str) -> None:
        self.cluster.elect(id)
        self.cluster.beat(id)

    def do_beat(self, id: str) -> None:
        self.do_timeout(id)
        self.do_deliver("all")

    def do_beats(self, id: str, count: str) -> None:
        for _ in range(int(count)):
            self.cluster.beat(id)

    def do_deliver(self, *words: str) -> None:
        if words == ("all",):
            while self._deliver(self._on_their_way()):
                pass
        else:
            self._deliver(self._on_their_way(*words))

    def _on_their_way(self, *words: str) -> list[Message]:
        """The messages on their way to a server, or from one server to another."""
        return [
            message for message in self.cluster.collect() if words in ((), (message.dst,), (message.src, message.dst))
        ]

    def _deliver(self, messages: list[Message]) -> int:
        for message in messages:
            lost = not self.cluster.deliver(lambda other, this=message: other is this and self._arrives(this))  # type: ignore[misc]
            self.cluster.net = [other for other in self.cluster.net if other is not message]
            self.said.append(describe(message) + (" - lost" if lost else ""))
            if not lost:
                self._tell(self.cluster[message.dst])
        return len(messages)

    def _arrives(self, message: Message) -> bool:
        down, blocked = self.cluster.down, self.cluster.blocked
        return message.dst in self.cluster.hosts.keys() - down and (message.src, message.dst) not in blocked

    def do_drop(self, *words: str) -> None:
        for message in self._on_their_way(*([] if words == ("all",) else words)):
            self.said.append(describe(message) + " - lost")
            self.cluster.net = [other for other in self.cluster.net if other is not message]

    def do_propose(self, id: str, *commands: str) -> None:
        indexes = self.cluster[id].propose(*[command.encode() for command in commands])
        self.said.append(f"{id} proposes {' '.join(commands)} at {' '.join(map(str, indexes))}")

    def do_change(self, id: str, *words: str) -> None:
        changes = [Change(OPS[op], who, who) for op, who in (each.split() for each in " ".join(words).split(","))]
        self.cluster[id].raft.change(changes, self.cluster.time.now, ANY_ROUND)
        self.cluster[id].turn()

    def do_transfer(self, id: str, target: str | None = None) -> None:
        chosen = self.cluster[id].raft.transfer(target, self.cluster.time.now)
        self.said.append(f"{id} hands over to {chosen}")
        self.cluster[id].turn()

    def do_snapshot(self, id: str, trailing: str = "0") -> None:
        meta = self.cluster[id].snapshot(trailing=int(trailing))
        base = self.cluster.raft(id).log.base_index
        self.said.append(f"{id} has snapshot {place(meta.index, meta.term)}, its log starts after {base}")

    def do_read(self, id: str, number: str) -> None:
        self.cluster[id].read(int(number))

    def do_unreachable(self, id: str, peer: str) -> None:
        self.cluster.raft(id).unreachable(peer, self.cluster.time.now)
        self.cluster[id].turn()

    def do_cut(self, one: str, other: str) -> None:
        self.cluster.blocked |= {(one, other), (other, one)}

    def do_heal(self) -> None:
        self.cluster.blocked.clear()

    def do_crash(self, id: str) -> None:
        self.cluster.collect()
        self.cluster.down.add(id)

    def do_restart(self, id: str) -> None:
        self.cluster.down.discard(id)
        self.cluster[id].restart()
        self._start(id)

    def do_show(self) -> None:
        for host in self.cluster.hosts.values():
            raft = host.raft
            state = "down" if host.id in self.cluster.down else f"{raft.role} in term {raft.term}"
            terms = " ".join(str(entry.term) for entry in raft.log.slice(raft.log.base_index, raft.log.last_index))
            log = f"log {raft.log.base_index}| {terms}".rstrip()
            self.said.append(f"{host.id} {state}; {log}; committed {raft.commit}; {config(raft.config)}")

    # output

    def _tell(self, host: Host) -> None:
        events, restored, applied = self.told[host.id]
        self.said += [f"{host.id} {describe_event(event)}" for event in host.events[events:]]
        self.said += [f"{host.id} takes the state of snapshot {meta.index}" for meta in host.restored[restored:]]
        data = [entry.data for entry in host.applied[applied:]]
        commands = [each.decode() for each in data if isinstance(each, bytes) and each]
        if commands:
            self.said.append(f"{host.id} applies {' '.join(commands)}")
        self.said += [f"{host.id} confirms read {number} at {index}" for number, index in host.reads]
        host.reads.clear()
        self.told[host.id] = (len(host.events), len(host.restored), len(host.applied))
