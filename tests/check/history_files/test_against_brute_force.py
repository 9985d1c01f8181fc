"""Every format of the same random history gets the verdict that trying all orders gives."""

import json
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from random import Random
from typing import Any

from hypothesis import given, settings
from hypothesis import strategies as st

from raftsim.check import OK, VIOLATED
from raftsim.check.history_files.history import HistoryOptions
from raftsim.judge.check_history import check_history
from tests.depth import scaled

# Keys and values are JSON text, which is also EDN, so that 1, 1.0, and true stay distinct in Python.
SCALARS = ["1", '"1"', "1.0", "true"]
VALUES = [*SCALARS, "null", "[1, 1]", "[1, null]"]
STRINGS = ['"a"', '"b"', '"ab"', '""']


@dataclass
class Call:
    process: int
    function: str
    key: str
    value: str
    expected: str
    called: int
    returned: int | None = None
    outcome: str = "missing"


def applied(call: Call, value: str) -> str | None:
    """Return the key's value after the call, or None if the call is impossible."""
    if call.function in ("read", "get"):
        return value if call.outcome != "ok" or call.value == value else None
    if call.function == "cas" and call.expected != value:
        return None
    return value[:-1] + call.value[1:] if call.function == "append" else call.value


def is_linearizable(calls: Sequence[Call], state: dict[str, str]) -> bool:
    deadlines = [call.returned for call in calls if call.outcome == "ok" and call.returned is not None]
    for call in calls:
        value = applied(call, state[call.key])
        is_next = deadlines and call.called < min(deadlines) and call.outcome != "fail" and value is not None
        if is_next and is_linearizable([each for each in calls if each is not call], state | {call.key: str(value)}):
            return True
    return not deadlines


def random_history(random: Random, keys: Sequence[str], empty: str) -> list[Call]:
    """Simulate a store that sometimes returns a wrong value or applies a failed write."""
    is_strings = empty == '""'
    functions = ["get", "get", "put", "append", "append"] if is_strings else ["read", "read", "write", "cas"]
    values = STRINGS if is_strings else random.sample(VALUES, 3)
    state = dict.fromkeys(keys, empty)
    calls: list[Call] = []
    running: dict[int, Call] = {}
    for time in range(random.randint(2, 18)):
        process = random.randrange(3)
        call = running.pop(process, None)
        if call is None:
            key = random.choice(keys)
            expected = random.choice([state[key], *values])
            running[process] = Call(process, random.choice(functions), key, random.choice(values), expected, time)
            calls.append(running[process])
            continue
        call.returned, call.outcome = time, random.choice(["ok", "ok", "ok", "ok", "info", "fail"])
        if call.function in ("read", "get") and random.random() < 0.7:
            call.value = state[call.key]
        state[call.key] = applied(call, state[call.key]) or state[call.key]
    if is_strings:  # an append tells the reader that "" is the initial value
        calls.append(Call(3, "append", keys[0], '"z"', "", called=99))
    return calls


def events(calls: Sequence[Call]) -> list[tuple[int, str, Call]]:
    completions = [(call.returned, call.outcome, call) for call in calls if call.returned is not None]
    return sorted([*((call.called, "invoke", call) for call in calls), *completions], key=lambda event: event[0])


def jepsen_rows(calls: Sequence[Call], style: str) -> Iterator[dict[str, str]]:
    for time, kind, call in events(calls):
        value = f"[{call.expected}, {call.value}]" if call.function == "cas" else call.value
        if call.function in ("read", "get") and kind != "ok":
            value = "null"
        value = {"pair": f"[{call.key}, {value}]", "txn": f'[["{call.function}", {call.key}, {value}]]'}.get(
            style, value
        )
        yield {
            "process": str(call.process),
            "type": f'"{kind}"',
            "f": '"txn"' if style == "txn" else f'"{call.function}"',
            "value": '"timed-out"' if kind == "info" else value,
            "time": str(time),
        } | ({"key": call.key} if style == "field" else {})
        if time % 5 == 0:
            yield {"process": '"nemesis"', "type": '"info"', "f": '"start"', "value": '"cut [n1"'}


def json_files(objects: Sequence[str]) -> list[str]:
    return ["\n".join(objects), json.dumps([json.loads(text) for text in objects], indent=2)]


def jepsen_files(calls: Sequence[Call], style: str) -> Iterator[str]:
    rows = [*jepsen_rows(calls, style)]
    yield from json_files(["{" + ", ".join(f'"{key}": {row[key]}' for key in row) + "}" for row in rows])
    for row in rows:
        row.update({key: ":" + row[key].strip('"') for key in ("type", "f", "process") if row[key].startswith('"')})
        row["value"] = row["value"].replace("null", "nil")
    maps = ["{" + ", ".join(f":{key} {row[key]}" for key in row) + "}" for row in rows]
    yield "\n".join(maps)
    yield "[" + " ".join(f"#jepsen.history.Op{text}" for text in maps) + "]"
    yield "; a comment\n(" + "\n".join(f"#:op{text}" for text in maps) + ")"
    if style != "field":
        lines = ["\t".join(row[key] for key in ("process", "type", "f", "value")) for row in rows]
        yield "\n".join(lines)
        yield "".join(f"INFO  jepsen.core - Worker starting\nINFO  jepsen.util - {line}\n" for line in lines)


def porcupine_files(calls: Sequence[Call]) -> Iterator[str]:
    def request(call: Call) -> dict[str, Any]:
        value = None if call.function in ("read", "get") else json.loads(call.value)
        fields = {"Expected": json.loads(call.expected), "New": value} if call.function == "cas" else {"Value": value}
        return {"Op": call.function, "Key": json.loads(call.key), **fields}

    def response(call: Call) -> dict[str, Any]:
        if call.outcome != "ok":
            return {"Unknown": True}
        return {"Value": json.loads(call.value)} if call.function in ("read", "get") else {"Ok": True}

    calls = [call for call in calls if call.outcome != "fail"]
    operations = [
        {"ClientId": call.process, "Input": request(call), "Call": call.called}
        | {"Output": response(call), "Return": call.returned}
        for call in reversed(calls)
    ]
    history = [
        {"Kind": kind != "invoke", "Id": call.called, "Value": (request if kind == "invoke" else response)(call)}
        for _, kind, call in events(calls)
    ]
    for records in (operations, history) if calls else ():
        yield from json_files([json.dumps(record) for record in records])


@settings(max_examples=scaled(150))
@given(st.randoms(use_true_random=True), st.sampled_from(["null", '""']), st.integers(1, 2))
def test_every_format_matches_the_brute_force_result(random: Random, empty: str, key_count: int) -> None:
    keys = random.sample(SCALARS, key_count)
    calls = random_history(random, keys, empty)
    expected = OK if is_linearizable(calls, dict.fromkeys(keys, empty)) else VIOLATED
    has_read = any(call.function in ("read", "get") and call.outcome != "fail" for call in calls)
    files = [(text, "") for text in porcupine_files(calls)]
    for style in ("field", "pair", "txn", "plain")[: 4 if key_count == 1 else 3]:
        pairs = "" if has_read else {"pair": "keys", "plain": "values"}.get(style, "")
        files += [(text, pairs) for text in jepsen_files(calls, style)]
    for text, pairs in files:
        result = check_history(text, HistoryOptions(pairs=pairs))
        assert result is not None
        assert result.verdict == expected, text
