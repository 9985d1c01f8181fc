"""Describe each event in one sentence.

`WORDS` has a template for each event kind, and for each part of an event that has several variants. The web UI uses the
same templates, through the generated `event_words.js`. A template can contain these fields:

- `{meta.index}` inserts a value from the event. A numeric key is a list index.
- `{leader:server}` formats the value with a function from `_FORMS`. `{:message}` passes the whole event to the
  function.
- `{leader?A|B}` inserts A if the value is present and isn't empty or 0, and B otherwise. `{role=leader?A|B}` tests the
  value for equality instead.
"""

import re
from collections.abc import Callable, Mapping, Sequence
from functools import cache
from typing import Any, Final, NamedTuple

from raftsim.trace import events
from raftsim.trace.command_text import command
from raftsim.trace.event_json import compact
from raftsim.trace.membership_words import MEMBERSHIP_WORDS
from raftsim.trace.record import Record
from raftsim.trace.server_names import Names

_CONTENT: Final = r"((?:[^{}|]|\{(?:[^{}]|\{[^{}]*\})*\})*)"
FIELD: Final = r"\{([\w.]*)(?:=([\w-]+))?(?::(\w+))?(?:\?" + _CONTENT + r"(?:\|" + _CONTENT + r")?)?\}"

WORDS: Final[Mapping[str, Mapping[str, str]]] = {
    "event": {
        events.WRITE: "writes to disk: {:write} (write {seq})",
        events.SYNCED: "has synced its disk up to write {}",
        events.ROLE: "{:role}",
        events.CONFIG: (
            "uses the configuration in entry {index}: voters {config.voters:servers}"
            "{config.outgoing?; outgoing voters {config.outgoing:servers}}"
            "{config.learners?; non-voters {config.learners:servers}}"
        ),
        events.COMMIT: "commits up to entry {index} as {role} in term {term}",
        events.MEMORY: "learns from {witness:server} that it lost its disk, so it can't vote",
        events.APPLY: "applies entry {0} (term {1.term}): {1:content}",
        events.RESTORE: "restores a snapshot up to entry {index}",
        events.SEND: "sends {dst:server} {:message}",
        events.READ: "can serve read {0} once entry {1} is applied",
        events.REQUEST: "receives a request: {1:request} (request {0})",
        events.OUTCOME: "responds with {1.kind}{1.reason?: {1.reason}} (request {0})",
        events.DELIVER: "receives {:message} from {src:server}",
        events.DROP: "doesn't receive {0:message} from {0.src:server}: {1:loss}",
        "drop by sender": "fails to deliver {0:message} to {0.dst:server}: {1:loss}",
        events.DUPLICATE: "sends {dst:server} {:message}, which the network duplicates",
        events.START: "starts in term {hard.term} with last log index {:last}",
        events.SNAPSHOT: "has saved a snapshot up to entry {0.index}",
        events.CRASH: "is down (disk intact up to write {})",
        events.PAUSE: "is paused",
        events.RESUME: "resumes",
        events.ERROR: "fails: {}",
        events.HALT: "halts because of a disk problem: {}",
        events.WIPE: "loses all data on its disk",
        events.FAULT: "{:fault}",
    },
    "root": {  # explanations for events that have no cause, keyed by event kind
        **dict.fromkeys((events.START, events.CONFIG), "this happened at the start of the run"),
        **dict.fromkeys((events.ROLE, events.SEND), "a timer expired, or a connection opened or closed"),
        **dict.fromkeys(
            (events.FAULT, events.PAUSE, events.RESUME, events.WIPE), "a scenario step or a user triggered this"
        ),
        events.REQUEST: "a client or an operator sent this request",
        "other": "the trace doesn't record a cause for this event",
    },
    "message": {
        "Vote": (
            "a {pre?pre-}vote request for term {term}{force? after a leadership transfer}"
            " (last entry {last_index}, term {last_term})"
        ),
        "VoteReply": (
            "{granted?a {pre?pre-}vote for term {term}"
            "|a {pre?pre-}vote rejection in term {term}{reason? (the voter {reason:refusal})}}"
        ),
        "Append": (
            "{entries?{entries.1?entries {:first} to {:last}|entry {:first}}|a heartbeat} in term {term}"
            " (previous entry {prev_index}, term {prev_term}; commit index {commit})"
        ),
        "AppendReply": (
            "{ok?an acknowledgment|a rejection} in term {term} (log {ok?matches up to|doesn't match at} entry {index}"
            "{ok?|; may match at entry {hint_index}, term {hint_term}})"
        ),
        "Install": "{last?the last|a} chunk of the snapshot up to entry {meta.index} (offset {offset})",
        "InstallReply": (
            "an acknowledgment in term {term} (has {done?all|{offset} bytes} of the snapshot up to entry {index})"
        ),
        "TimeoutNow": "a request to start an election immediately (term {term})",
        "Hail": "{answer?a reply to an|an} incarnation check",
        "Relay": "a forwarded client request ({request.type})",
        "RelayReply": "the outcome of a forwarded client request ({outcome.kind})",
        "Ping": "a ping",
        "News": "a membership update ({known:count} known)",
        "Packet": (
            "{kind=connect?a request for}{kind=accept?an acceptance of}{kind=reset?a reset of}"
            "{kind=end?EOF on}{kind=data?{text?{text}|{size} bytes} on} connection {connection}"
            "{unanswered? (no response to {unanswered})}"
        ),
        "CustomMessage": "{text}",
    },
    "loss": {  # why a message was lost, keyed by the reasons in server/faults/link_model.py
        "cut": "the link is cut",
        "blocked": "all traffic between the two servers is blocked",
        "loss": "dropped by the network",
        "down": "the receiver is down or disconnected",
        "queue": "the link's queue is full",
        "dropped by hand": "dropped manually",
        "request fault": "a fault was aimed at this request",
    },
    "refusal": {  # keyed by the protocol values in raft/vote_refusals.py; any other reason is printed as is
        "hears a leader": "still has a leader",
        "may have heard a leader, whose lease is not over": "may still be bound by a leader's lease",
        "knows a later term": "has a higher term",
        "has voted for another": "already voted for another candidate",
        "has a newer log": "has a newer log",
        "has lost its memory, and its vote with it": "can't vote because it lost its data",
    },
    "role": {
        "follower": (  # `refusals` has each voter's reason for rejecting the preceding campaign
            "{leader?follows {leader:server} in term {term}|is a follower in term {term}, with no leader}"
            "{refusals?: {refusals:refusals}}"
        ),
        "pre-candidate": "asks for pre-votes in term {term}",
        "candidate": "starts an election in term {term}",
        "leader": "is the leader in term {term}",
    },
    "write": {  # the parts of a write, each of which is optional
        "hard": "term {hard.term}{hard.vote?, vote for {hard.vote:server}}",
        "entries": (
            "{entries.1?entries {:first} to {:last}|entry {:first} (term {entries.0.term}): {entries.0:content}}"
        ),
        "chunk": "a snapshot chunk",
    },
    "content": {  # the contents of a log entry
        "kind 0": "a new leader's empty entry",
        "kind 1": "{data:command}",
        "kind 2": "a configuration",
        "kind 3": "a restore step",
        "kind 4": "{data:command}",  # an entry in a user's Raft that doesn't change the state
    },
    "request": {  # other requests are printed as they appear in the trace
        "Query": "query {query:words}{stale? (stale)}",
        "Command": "{data:command}",
    },
    "fault": {  # other faults are printed as they appear in the trace
        "add": "{1} is added as a new server",
        "ask": "Question: {1}",
        "change": "{1} is asked to change the membership: {:members}",
        "clock": ("{1}'s clock {3=0?runs at {2=1?normal|{2}x} speed|jumps {3} s ahead{2=1?| and runs at {2}x speed}}"),
        "clog": "the link from {1} to {2} {3=0?delivers messages again|stalls for {3} s}",
        "crash": "{1} is killed",
        "crash in call": "{1} is killed during a call, after {2} of its {3} outputs",
        "cut": "the link from {1} to {2} is cut",
        "disk": "{1}'s disk {:disk}",
        "drop messages": "the link from {1} to {2} {3=0?delivers messages again|drops messages}",
        "heal": "all cut links are healed",
        "held": "{2} held {2=1?message is|messages are} {1=deliver?delivered}{1=drop?dropped}{1=duplicate?duplicated}",
        "hold": ("{1=any?all messages|messages ({1:list})}{2=any?| from {2:list}}{3=any?| to {3:list}} are held"),
        "link": "the link from {1} to {2} {3=None?is back to normal|has new settings: {3}}",
        "note": "Note: {1}",
        "peer protocol": "{1} will use peer protocol {2}",
        "power off": "{1} loses power",
        "readdress": "{1} moves to address {2}",
        "reads": "every server receives a read",
        "recover": "{1} is given a new member list: {:members}",
        "reject connections": "{1} {2=0?accepts connections again|rejects connections}",
        events.REQUEST_FAULT: "{3} to {1} {4} ({2})",
        "restart": "{1} is restarted",
        "say": "“{1}”",
        "failed writes": "{1}'s writes {2=0?succeed again|start to fail}",
        "paused apply": "{1} {2=0?resumes|pauses} applying entries",
        "slow apply": "{1} takes {2} s to apply each entry",
        "slow disk": "{1}'s disk {2=0?is back to normal speed|takes {2} s per save}",
        "slow writes": "{1}'s writes {2=0?are back to normal speed|each block their own thread for {2} s}",
        "stale data": "{1} is restarted with data from a previous cluster",
        "stall": "the connection from {1} to {2} stalls for {3} s, and {1} opens a new one after {4} s",
        "stop": "{1} is stopped",
        "thread stalls": "{1}'s threads {2=0?no longer stall|may each stall for up to {2} s}",
        "transfer": "{1} is asked to transfer leadership to {2}",
        "wipe": "{1}'s disk is wiped",
    },
    "cuts": {  # links that were cut simultaneously
        "apart": "{few.1?{few:servers} are|{few.0} is} isolated from {others?{others:servers}|the other servers}",
        "links": "{} links are cut",
    },
    "disk": {
        "stall": "hangs",
        "slow": "is {3}x slower",
        "fail": "fails every {3} with {4}",
        "read-only": "is read-only",
        "full": "has {3} bytes of free space",
        "lying syncs": "reports syncs without performing them",
        "misdirected write": "writes to the wrong location",
        "power cut": "loses power during a write",
        "rot": "has a flipped bit in {3}",
        "repair": "is back to normal",
        "mend": "is back to normal",  # in traces from before 0.7.0
    },
    **MEMBERSHIP_WORDS,
}

_FIELD: Final = re.compile(FIELD)


def event_line(record: Record, names: Names) -> str:
    """Format an event as its time, sequence number, and description."""
    return f"{record.time:9.3f}s {record.seq:6}  {sentence(record, names)}"


def sentence(record: Record, names: Names) -> str:
    """Describe an event, starting with the server's name."""
    kind, fields = record.kind, record.fields
    if kind == events.DROP and names(fields[0]["src"]) == record.node:
        kind = "drop by sender"
    subject = f"{record.node} " if record.node else ""
    return printable(subject + phrase("event", kind, fields, names))


def root_cause_text(record: Record) -> str:
    """Explain the origin of an event that has no cause."""
    return WORDS["root"].get(record.kind, WORDS["root"]["other"])


def message_text(message: Mapping[str, Any], names: Names) -> str:
    """Describe a message as a noun phrase, for use as the object of a sentence."""
    return phrase("message", message["type"], message, names)


def loss_text(reason: str) -> str:
    """Describe why a message was lost."""
    return WORDS["loss"].get(reason, reason)


def disk_text(words: Sequence[str]) -> str:
    """Describe a disk fault, such as "is 50x slower", given the fields of its `fault` event."""
    return phrase("disk", words[2], words, Names({})) if len(words) > 2 else ""


def steps_text(steps: Sequence[tuple[str, str]], names: Names) -> str:
    """Describe a membership change, such as "promote n4 and remove n1, n2"."""
    servers = {op: [server for step_op, server in steps if step_op == op] for op in WORDS["step"]}
    return " and ".join(phrase("step", op, ids, names) for op, ids in servers.items() if ids)


def quorum_change(before: int, after: int) -> str:
    """Describe how the quorum changes, given the old and new number of voters."""
    quorums = {key: f"{voters // 2 + 1} of {voters}" for key, voters in (("before", before), ("after", after))}
    return phrase("quorum", "same" if before == after else "changed", quorums, Names({}))


def printable(text: str) -> str:
    """Replace the control characters in `text`, so that a trace file can't manipulate the terminal."""
    if text.isprintable():
        return text
    return "".join(char if char.isprintable() else "\N{REPLACEMENT CHARACTER}" for char in text)


def phrase(table: str, key: str, value: Any, names: Names) -> str:
    """Fill in the template for `key` from `value`. If there's no such template, return the key itself."""
    template = WORDS[table].get(key)
    return key if template is None else _fill(template, value, names)


class _Field(NamedTuple):
    """A field of a template. See the module docstring for the syntax."""

    before: str  # the text between the previous field and this one
    path: Sequence[str]
    expected: str | None  # the value that a condition tests for
    form: str | None
    yes: str | None  # None if the field isn't a condition
    no: str | None


def _fill(template: str, value: Any, names: Names) -> str:
    fields, end = _parse(template)
    text = ""
    for before, path, expected, form, yes, no in fields:
        text += before
        part = value
        for key in path:
            part = part.get(key) if type(part) is dict else _part(part, key)
        if yes is not None:
            is_true = part == expected if expected else part
            branch = yes if is_true else no
            text += _fill(branch or "", value, names)
        elif form:
            text += _FORMS[form](part, names)
        elif part is not None:
            text += str(part)
    return text + end


@cache
def _parse(template: str) -> tuple[list[_Field], str]:
    """Return the fields of a template, and the text after the last one."""
    fields = []
    start = 0
    for match in _FIELD.finditer(template):
        path, expected, form, yes, no = match.groups()
        keys = path.split(".") if path else []
        fields.append(_Field(template[start : match.start()], keys, expected, form, yes, no))
        start = match.end()
    return fields, template[start:]


def _part(value: Any, key: str) -> Any:
    """Return the item at `key` in a mapping or list, or None if there isn't one."""
    if isinstance(value, Mapping):
        return value.get(key)
    return value[int(key)] if value and int(key) < len(value) else None


def _index_before(fields: Mapping[str, Any]) -> int:
    """Return the log index just before the first of these entries."""
    return int(fields.get("prev_index", fields.get("base_index", fields.get("first_index", 0) - 1)))


def _write(write: Mapping[str, Any], names: Names) -> str:
    parts = [phrase("write", part, write, names) for part in WORDS["write"] if write[part]]
    return "; ".join(parts) or "no changes"


def _request(request: Mapping[str, Any], names: Names) -> str:
    if request["type"] in WORDS["request"]:
        return phrase("request", request["type"], request, names)
    arguments = [
        f"{key} {_word(value)}" for key, value in request.items() if key != "type" and value not in (None, "", [])
    ]
    return f"{request['type']}: {', '.join(arguments)}" if arguments else str(request["type"])


def _failure(outcome: Mapping[str, Any], names: Names) -> str:
    """Explain why a membership request didn't succeed."""
    match outcome.get("detail"):
        case {"rolled_back": {"missing_voters": list(ids)} as rollback}:
            missing = [id for id in ids if isinstance(id, str)]
            return phrase("failure", "rolled back", {**rollback, "missing": missing}, names)
        case str(detail):
            named = re.sub("[^ ,]+", lambda word: names(word[0]), detail)
            return phrase("failure", outcome["reason"], {"detail": named}, names)
    return phrase("failure", outcome["reason"], {}, names)


def _word(value: Any) -> str:
    return value if isinstance(value, str) else compact(value)


def _fault(words: Sequence[str], names: Names) -> str:
    named = [" ".join(map(names, word.split(" "))).removesuffix(".0") for word in words]  # 2.0 becomes 2
    verb = named[0] if named else ""
    links = [link.split(" ") for link in named[1:]]
    if verb == "cuts" and links and all(len(link) == 2 for link in links):
        return _cuts(links, names)
    return phrase("fault", verb, named, names) if verb in WORDS["fault"] else " ".join(named)


def _cuts(cuts: Sequence[Sequence[str]], names: Names) -> str:
    """Describe the partition that these cuts create. If they aren't a clean split, just report the number of links."""
    cut_peers: dict[str, set[str]] = {}
    for src, dst in cuts:
        cut_peers.setdefault(src, set()).add(dst)
    first = next(iter(cut_peers))
    side = [name for name in cut_peers if cut_peers[name] == cut_peers[first]]
    other_side = [name for name in cut_peers if name not in side]
    is_cut_outward = all(cut_peers[name] == set(other_side) for name in side)
    is_cut_inward = all(cut_peers[name] == set(side) for name in other_side)
    if not (other_side and is_cut_outward and is_cut_inward):
        return phrase("cuts", "links", len(cuts), names)
    few, many = sorted((side, other_side), key=len)
    involves_all_servers = len(cut_peers) == len(names.ids)
    return phrase("cuts", "apart", {"few": few, "others": None if involves_all_servers else many}, names)


_FORMS: Final[Mapping[str, Callable[[Any, Names], str]]] = {
    "command": lambda data, _: command(data) if isinstance(data, str) else "unknown data",
    "content": lambda entry, names: phrase("content", f"kind {entry['kind']}", entry, names),
    "count": lambda items, _: str(len(items)),
    "disk": lambda words, _: disk_text(words),
    "failure": _failure,
    "fault": _fault,
    "first": lambda fields, _: str(_index_before(fields) + 1),
    "last": lambda fields, _: str(_index_before(fields) + len(fields["entries"])),
    "list": lambda words, _: (words or "").replace(" ", ", "),
    "loss": lambda reason, _: loss_text(reason),
    "members": lambda words, _: ", ".join(words[2:]),
    "message": message_text,
    "quorum": lambda voters, _: quorum_change(**voters),
    "refusal": lambda reason, names: phrase("refusal", reason, None, names),
    "refusals": lambda refusals, names: ", ".join(
        f"{names(voter)} {phrase('refusal', reason, None, names)}" for voter, reason in refusals.items()
    ),
    "request": _request,
    "role": lambda change, names: phrase("role", change["role"], change, names),
    "server": lambda id, names: names(id),
    "servers": lambda ids, names: names.all(ids),
    "steps": steps_text,
    "words": lambda words, _: " ".join(map(_word, words)),
    "write": _write,
}
