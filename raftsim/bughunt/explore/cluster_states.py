"""The states of a small cluster, and the actions that are possible in each.

A state has the states of the servers, the set of messages on their way (unordered, without duplicates), the history
that is checked, and the remaining bounds. Three rules keep the number of states small:

- A message that would change no server if it arrived now is idle. It is delivered only when it would change one.
- An idle message is forgotten, as if it could change nothing later either. After a search, `await_reactions` tries
  every forgotten message in all later states of its receiver. Those that do change one are `awaited` in the next
  search: it keeps them when they are idle. So a bug may react to any message, however old.
- A leader's heartbeat timer fires only when all of its messages are idle: a heartbeat serves to repeat lost messages
  and to announce a commit. A link holds a limited number of messages that are not idle; more are lost, as may happen
  anyway.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, fields
from typing import Final

from raftsim.bughunt.explore.server_transitions import CRASH, HEARTBEAT, PROPOSE, TIMEOUT, Servers, Step, View
from raftsim.raft.config import of

# The bounds of an exploration.

LEAST = {"nodes": 1, "terms": 1, "entries": 0, "crashes": 0, "inflight": 1, "max_states": 1}
MOST_NODES = 5  # symmetry multiplies the work of a new state by the factorial of this


@dataclass(frozen=True, slots=True)
class Bounds:
    """`terms`: no server starts an election beyond this term. `entries`: the number of proposed commands. `crashes`: of
    all servers together. `drop`: messages may get lost (without it they may only be delayed for ever); `duplicate`:
    they
    may arrive any number of times. `max_states`: the search ends there. Raises ValueError for invalid bounds."""

    nodes: int = 3
    terms: int = 2
    entries: int = 2
    crashes: int = 1
    inflight: int = 1
    drop: bool = False
    duplicate: bool = False
    max_states: int = 20_000_000

    def __post_init__(self) -> None:
        for bound in fields(self):
            least = LEAST.get(bound.name)
            value = getattr(self, bound.name)
            if least is not None and value < least:
                raise ValueError(f"{bound.name} must be at least {least}, got {value}")
        if self.nodes > MOST_NODES:
            raise ValueError(f"nodes must be at most {MOST_NODES}, got {self.nodes}")


# The invariants that every state must satisfy. They are checked on the logs, and share no code with raft/.
#
# The history keeps the leader of each term and the committed entries. It is a part of the explored state, so that
# entries which a crash erased from the servers are still checked.

LEADER: Final = "leader"


@dataclass(frozen=True, slots=True)
class History:
    """`leaders`: (term, position of the server), ascending. `committed`: the terms of the committed entries.
    `committed_in`: for each of them, the term of the leader that committed it."""

    leaders: tuple[tuple[int, int], ...] = ()
    committed: tuple[int, ...] = ()
    committed_in: tuple[int, ...] = ()


@dataclass(frozen=True, slots=True)
class Violation:
    """`invariant`: the name of the broken invariant. `text`: how the state breaks it."""

    invariant: str
    text: str


# The events of SOMETIMES that were seen, with the depth of the first. Bounds that exclude them prove little.
Seen = dict[str, int]

ELECTED: Final = "a leader is elected"
COMMITTED: Final = "an entry is committed"
REELECTED: Final = "leadership moves to another server"
TWO_LEADERS: Final = "two servers lead, in different terms"
OLD_COMMITTED: Final = "an entry of an older term is committed with one of the present term"
TRUNCATED: Final = "entries are cut off"
SOMETIMES: Final = (ELECTED, COMMITTED, REELECTED, TWO_LEADERS, OLD_COMMITTED, TRUNCATED)


def judge(history: History, views: Sequence[View], place: int, step: Step, old: View) -> History | Violation:
    """Check the state after a step of the server at `place`, whose state was `old`. Returns the new history, or the
    broken invariant.
    """
    view = views[place]
    if step.error:
        return Violation("no exception", step.error)
    if view.commit < old.commit and not step.crashed:
        return Violation("ordering", f"it went back from commit index {old.commit} to {view.commit}")
    leaders, committed, committed_in = history.leaders, history.committed, history.committed_in
    if step.led:
        before = dict(leaders).get(view.term)
        if before is not None and before != place:
            return Violation("election safety", f"term {view.term} had another leader before")
        kept = sum(term < view.term for term in history.committed_in)
        if view.log[:kept] != committed[:kept]:
            return Violation("leader completeness", f"its log {view.log} lacks what is committed: {committed}")
        leaders = tuple(sorted({*leaders, (view.term, place)}))
    if step.committed:
        violation = _judge_commit(views, view, step.committed)
        if violation is not None:
            return violation
    if view.commit:
        known = min(view.commit, len(committed))
        if view.log[:known] != committed[:known]:
            return Violation("state machine safety", f"{view.log[:known]} here, {committed[:known]} elsewhere")
        if view.commit > known:
            committed = view.log[: view.commit]
            committed_in += (view.term,) * (view.commit - known)
    for other in views:
        if other is not view and not _match(view.log, other.log):
            return Violation("log matching", f"{view.log} and {other.log}")
    after = History(leaders, committed, committed_in)
    return history if after == history else after


def _judge_commit(views: Sequence[View], leader: View, index: int) -> Violation | None:
    """A leader may only commit entries of its own term that a majority holds (paper 5.4.2). All logs are durable."""
    if leader.log[index - 1] != leader.term:
        return Violation("commit of the own term", f"index {index} is of term {leader.log[index - 1]}")
    copies = sum(view.log[:index] == leader.log[:index] for view in views)
    if 2 * copies <= len(views):
        return Violation("commit on a quorum", f"index {index} is on {copies} of {len(views)} servers")
    return None


def _match(one: tuple[int, ...], other: tuple[int, ...]) -> bool:
    """Log Matching: two logs with the same term at an index are equal up to that index (paper 5.3)."""
    for index in range(min(len(one), len(other)), 0, -1):
        if one[index - 1] == other[index - 1]:
            return one[:index] == other[:index]
    return True


def notice(seen: Seen, history: History, before: Sequence[View], after: Sequence[View], place: int, depth: int) -> None:
    """Note the events of SOMETIMES in a new state. `place`: the position of the server that acted."""
    old, new = before[place], after[place]
    if new.role == LEADER != old.role:
        seen.setdefault(ELECTED, depth)
        if len({leader for _, leader in history.leaders}) > 1:
            seen.setdefault(REELECTED, depth)
    if new.role == LEADER and new.commit > old.commit:
        seen.setdefault(COMMITTED, depth)
        if any(0 < term < new.term for term in new.log[old.commit : new.commit]):
            seen.setdefault(OLD_COMMITTED, depth)
    if new.log[: len(old.log)] != old.log:
        seen.setdefault(TRUNCATED, depth)
    if new.role == LEADER and sum(view.role == LEADER for view in after) > 1:
        seen.setdefault(TWO_LEADERS, depth)


NAMES: Final = ("n1", "n2", "n3", "n4", "n5")
DELIVER: Final = "deliver"
DUPLICATE: Final = "duplicate"  # a message arrives, and a copy of it is still on its way
DROP: Final = "drop"
NO_MESSAGE: Final = -1


@dataclass(frozen=True, slots=True)
class Action:
    """`place`: the position of the server. `message`: its number. `step`: the result; None for a lost message."""

    kind: str
    place: int
    message: int
    step: Step | None


@dataclass(slots=True)
class World:
    """A state of the cluster. `messages`: those on their way that would change a server now, a set as bits; `idle`: the
    others. `crashes` and `entries`: the remaining bounds. `print`: the print of everything else. `number`: its position
    in the order of discovery."""

    servers: tuple[int, ...]
    messages: int
    idle: int
    history: History
    crashes: int
    entries: int
    print: int
    number: int = 0


class Worlds:
    """`awaited`: the messages that are never forgotten, a set as bits."""

    def __init__(self, bounds: Bounds, *, reduced: bool = True) -> None:
        self.bounds = bounds
        self.names = NAMES[: bounds.nodes]
        self.table = Servers(self.names, of(*self.names), reduced=reduced)
        self.awaited = 0
        self._forgotten: defaultdict[int, int] = defaultdict(int)  # by the state of the receiver
        self._next: defaultdict[int, set[int]] = defaultdict(set)  # state of a server -> the states that followed it
        self.prints = self.table.prints
        self._history_prints: dict[History, int] = {}
        self._idle: dict[tuple[int, int, int], bool] = {}
        self._own_actions: dict[tuple[str, int, int], list[Action]] = {}
        self._deliveries: dict[tuple[int, int], list[Action]] = {}

    def first(self) -> World:
        """The first state: all servers start with only the configuration in their logs."""
        servers = self.table.first()
        print = 0
        for state in servers:
            print ^= self.table.state_prints[state]
        return World(servers, 0, 0, History(), self.bounds.crashes, self.bounds.entries, print)

    def views(self, world: World) -> list[View]:
        views = self.table.views
        return [views[state] for state in world.servers]

    # actions

    def actions(self, world: World) -> list[Action]:
        """All possible actions, always in the same order."""
        table, bounds, servers = self.table, self.bounds, world.servers
        actions: list[Action] = []
        for message in members(world.messages):
            actions += self._deliver(servers[table.receivers[message]], message)
        for place, state in enumerate(servers):
            if table.views[state].term < bounds.terms:
                actions += self._own(TIMEOUT, place, state)
            if bounds.inflight > 1 or not world.messages & table.sent_by[place]:
                actions += self._own(HEARTBEAT, place, state)
            if world.entries:
                actions += self._own(PROPOSE, place, state)
            if world.crashes:
                actions += self._own(CRASH, place, state)
        return actions

    def _deliver(self, state: int, message: int) -> list[Action]:
        key = (state, message)
        actions = self._deliveries.get(key)
        if actions is None:
            place, steps = self.table.receivers[message], self.table.deliver(state, message)
            kinds = (DELIVER, DUPLICATE) if self.bounds.duplicate else (DELIVER,)
            actions = self._deliveries[key] = [Action(kind, place, message, step) for step in steps for kind in kinds]
            if self.bounds.drop:
                actions.append(Action(DROP, place, message, None))
        return actions

    def _own(self, kind: str, place: int, state: int) -> list[Action]:
        key = (kind, place, state)
        actions = self._own_actions.get(key)
        if actions is None:
            steps = self.table.crash(state) if kind == CRASH else self.table.act(state, kind)
            actions = self._own_actions[key] = [Action(kind, place, NO_MESSAGE, step) for step in steps]
        return actions

    # the next state
    def after(self, world: World, action: Action) -> World | Violation | None:
        """The next state; None if nothing changes, or if the bounds forbid the action."""
        table, step, place, on_way, idle = self.table, action.step, action.place, world.messages, world.idle
        if step is None:
            print = world.print ^ table.message_prints[action.message]
            on_way ^= 1 << action.message
            return World(world.servers, on_way, idle, world.history, world.crashes, world.entries, print)
        if step.crashed and not world.crashes:
            return None
        servers, print = world.servers, world.print
        old = servers[place]
        if action.kind == DELIVER:
            on_way ^= 1 << action.message
        if step.state != old:
            servers = (*servers[:place], step.state, *servers[place + 1 :])
            self._next[old].add(step.state)
            print ^= table.state_prints[old] ^ table.state_prints[step.state]
            for message in members((on_way | idle) & table.touching[place]):
                on_way, idle = self._put(servers, on_way, idle, message)
        for message in step.sent:
            is_full = (on_way & table.on_link[table.links[message]]).bit_count() >= self.bounds.inflight
            if not (on_way | idle) >> message & 1 and not (is_full and not self._is_idle(servers, message)):
                on_way, idle = self._put(servers, on_way, idle, message)
        if (on_way, idle) == (world.messages, world.idle) and step.state == old and not step.error and not step.crashed:
            return None
        for message in members((on_way | idle) ^ (world.messages | world.idle)):
            print ^= table.message_prints[message]
        history = world.history
        if step.shows:
            judged = judge(history, [table.views[state] for state in servers], place, step, table.views[old])
            if isinstance(judged, Violation):
                return judged
            if judged is not history:
                print ^= self._history_print(history) ^ self._history_print(judged)
                history = judged
        entries = world.entries - (action.kind == PROPOSE)
        return World(servers, on_way, idle, history, world.crashes - step.crashed, entries, print)

    def _put(self, servers: tuple[int, ...], on_way: int, idle: int, message: int) -> tuple[int, int]:
        """The two sets with `message` in the right one, or in none if it is forgotten."""
        bit = 1 << message
        if not self._is_idle(servers, message):
            return on_way | bit, idle & ~bit
        if self.awaited & bit:
            return on_way & ~bit, idle | bit
        self._forgotten[servers[self.table.receivers[message]]] |= bit
        return on_way & ~bit, idle

    def _is_idle(self, servers: tuple[int, ...], message: int) -> bool:
        """Whether this message would change no server if it arrived now."""
        table = self.table
        receiver, sender = table.receivers[message], table.senders[message]
        key = (servers[receiver], servers[sender], message)
        idle = self._idle.get(key)
        if idle is None:
            replies = table.unchanged(servers[receiver], message)
            idle = replies is not None and all(self._is_idle(servers, reply) for reply in replies)
            self._idle[key] = idle
        return idle

    def await_reactions(self) -> bool:
        """Await the forgotten messages that would have changed their receiver later. Returns whether there are any."""
        forgotten, waiting, found = self._forgotten.copy(), list(self._forgotten), 0
        while waiting:
            state = waiting.pop()
            for message in members(forgotten[state] & ~found):
                if self.table.unchanged(state, message) is None:
                    found |= 1 << message
            for after in self._next[state]:
                if forgotten[state] & ~forgotten[after]:
                    forgotten[after] |= forgotten[state]
                    waiting.append(after)
        self.awaited |= found
        self._forgotten.clear()
        return found > 0

    def _history_print(self, history: History) -> int:
        print = self._history_prints.get(history)
        if print is None:
            rest = (history.committed, history.committed_in)
            print = self._history_prints[history] = self.prints.history(history.leaders, rest)
        return print


def members(messages: int) -> list[int]:
    """The numbers in a set of messages, ascending."""
    places = []
    while messages:
        lowest = messages & -messages
        places.append(lowest.bit_length() - 1)
        messages ^= lowest
    return places
