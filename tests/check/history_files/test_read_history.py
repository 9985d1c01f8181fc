"""What each field in a history means, and which histories are rejected."""

import json
import tracemalloc
from typing import Any

import pytest

from raftsim.check import OK, UNKNOWN, VIOLATED
from raftsim.check.client_history import appends
from raftsim.check.history_files import forms
from raftsim.check.history_files.edn_parser import edn_values
from raftsim.check.history_files.history import BadHistory, HistoryOptions
from raftsim.judge.check_history import check_history


def op(function: str, invoked: str, completed: str = "", *, more: str = "", kind: str = "ok") -> str:
    return (
        f"{{:process 0 :type :invoke :f :{function} :value {invoked} {more}}}\n"
        f"{{:process 0 :type :{kind} :f :{function} :value {completed or invoked} {more}}}\n"
    )


def porcupine(request: dict[str, Any], response: Any, call: Any = 0, end: Any = 1) -> str:
    return json.dumps({"ClientId": 0, "Input": request, "Call": call, "Output": response, "Return": end}) + "\n"


def verdict(text: str, **options: Any) -> str:
    """Return the verdict, or the line number and message of the error."""
    try:
        result = check_history(text, HistoryOptions(**options))
    except BadHistory as error:
        return f"{error.line}: {error}"
    return result.verdict if result else "nobody"


TWO_KEYS = op("write", "1", more=':key "a"') + op("write", "2", more=':key "b"')
TWO_VECTORS = op("write", "[1 2]") + op("write", "[3 4]")
OVERLAP_IN_TIME = """\
{:process 0 :type :invoke :f :write :value 1 :time 0}
{:process 0 :type :ok :f :write :value 1 :time 9}
{:process 1 :type :invoke :f :read :value nil :time 1}
{:process 1 :type :ok :f :read :value %s :time 2}
"""
PUT = {"Op": 1, "Key": "k", "Value": "a"}
GET = {"Op": 0, "Key": "k", "Value": ""}
CAS = {"Op": "cas", "Expected": None, "New": 1}


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (TWO_KEYS + op("read", "nil", "1", more=':key "a"'), OK),
        (TWO_KEYS + op("read", "nil", "2", more=':key "a"'), VIOLATED),
        (TWO_VECTORS + op("read", "[1 nil]", "[1 2]"), OK),
        (TWO_VECTORS + op("read", "nil", "[1 2]"), VIOLATED),
        (TWO_VECTORS + op("cas", "[[3 4] [5 6]]") + op("read", "nil", "[5 6]"), OK),
        (TWO_VECTORS + op("read", "[3 4]"), OK),
        (op("write", "1N") + op("read", "nil", "+1"), OK),
        (op("write", "1") + op("read", "nil", "1.0"), VIOLATED),
        (op("write", '#uuid "a"') + op("read", "nil", '"a"'), VIOLATED),
        (op("write", "#:a{:b 1}") + op("read", "nil", "{:a/b 1}"), OK),
        (op("write", "#:a{:b 1}") + op("read", "nil", "{:b 1}"), VIOLATED),
        (op("write", "1") + op("delete", "nil") + op("read", "nil"), OK),
        (op("get", "nil", '""') + op("put", '"a"'), OK),
        (op("put", '""') + op("get", "nil", '""') + op("get", "nil"), VIOLATED),
        (op("read", "nil", "1").replace(":process 0", ":process :ann"), VIOLATED),
        (op("write", "1", kind="fail"), OK),
        (OVERLAP_IN_TIME % "1", OK),
        (op("write", "[1 2]") + op("cas", "[1 [2 3]]") + op("read", "[1 nil]", ":timeout", kind="fail"), OK),
        (op("write", "[1 2]") + op("cas", "[2 [2 3]]"), VIOLATED),
        (op("append", '[1 "a"]') + op("append", '[2 "b"]'), OK),
        ("{:process :clock :type :info :f :bump}" + op("read", "nil", "1"), VIOLATED),
        ("0\t:invoke\t:read\tnil\n0\t:ok\t:read\tnil\t:not-found\n", OK),
        ("[]", "nobody"),
        ("INFO jepsen.util: [ 5 ] 0 :invoke :read nil\nINFO jepsen.print 0 :ok :read 1", VIOLATED),
        (porcupine(PUT, {"Value": ""}) + porcupine(GET, {"Value": ""}, 1, 2), OK),
        (porcupine(PUT, {"Value": ""}) + porcupine(GET, {"Value": ""}, 2, 3), VIOLATED),
        (porcupine({**PUT, "Op": 2}, {}) + porcupine(GET, "a", 2, 3), OK),
        (porcupine(GET, {"Value": 0, "Exists": False}), OK),
        (porcupine(GET, {"Value": "", "Exists": True}), VIOLATED),
        (porcupine({**PUT, "Value": ""}, {}) + porcupine(GET, {"Value": "", "Exists": True}, 2, 3), OK),
        (porcupine(CAS, {"Ok": False}), VIOLATED),
    ],
)
def test_verdicts(text: str, expected: str) -> None:
    assert verdict(text) == expected


@pytest.mark.parametrize(
    ("text", "options", "without"),
    [
        (op("read", "nil", "0"), {"initial": "0"}, VIOLATED),
        (op("append", '"b"') + op("get", "nil", '"ab"'), {"initial": '"a"'}, VIOLATED),
        (op("write", "1") + op("read", "nil"), {"skips_nil_reads": True}, VIOLATED),
        (
            op("write", "1", more=":table 3") + op("read", "nil", "1"),
            {"ignored": {"table"}},
            "1: unknown field 'table'",
        ),
        (porcupine({**PUT, "Version": 1}, {}), {"ignored": {"Version"}}, "1: unknown field 'Version'"),
        (TWO_VECTORS + op("cas", "[[3 4] [5 6]]"), {"pairs": "values"}, "1: a pair could be either"),
        (OVERLAP_IN_TIME % "nil", {"order": "time"}, VIOLATED),
        (op("write", "1", more=":index 5") + op("write", "1", more=":index 0"), {"order": "file"}, "3: :index 0"),
    ],
)
def test_option_resolves_ambiguous_history(text: str, options: dict[str, Any], without: str) -> None:
    assert verdict(text).startswith(without)
    assert verdict(text, **options) == OK


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("\n{:type :ok\n{:type :ok}\n", '2: "{" is never closed'),
        ("[" + op("write", "1"), '1: "[" is never closed'),
        (f"[{op('write', '1')}]\n[]", "4: unexpected data after the end"),
        ("\n#_", "2: unexpected end of file"),
        ('{:type "ok}', "1: unterminated string"),
        (";\n]", "2: unexpected ']'"),
        ("{:type}", "1: a map has a key without a value"),
        ("{:f 1 :f 2}", "1: a map has the key :f twice"),
        ('{"f": 1, "f": 2}', '1: invalid JSON: an object has the key "f" twice'),
        ('[\n{"f":\n}]', "3: invalid JSON: Expecting value"),
        ("[" * 99, "1: nested more than 32 levels deep"),
        ("#_" * 9999, "1: nested more than 32 levels deep"),
        ("#a " * 9999, "1: nested more than 32 levels deep"),
        ('{"f":' * 9999 + "1" + "}" * 9999, "1: nested more than 32 levels deep"),
        ("{:a 1}", "1: expected an operation with :type, :process, and :f, got {:a 1}"),
        ("[\n{:type :ok :f :read :process 1}\n]", "2: process 1 completes an operation that it never invoked"),
        (op("write", "1", kind="invoke"), "2: process 0 invokes an operation before its previous one has completed"),
        (op("write", "1", kind="done"), "2: :type must be one of :invoke, :ok, :fail, :info, got :done"),
        (op("write", "1").replace(":ok :f :write", ":ok :f :read"), "2: process 0 completes :read, but it invoked"),
        (op("add", "1", kind="fail"), "1: :f must be :read, :write, :cas"),
        (op("cas", "nil"), "1: the value of :cas must be [expected new], got nil"),
        (op("cas", "[1 2]", "false"), "2: :cas completes with false, but was invoked with [1 2] on line 1"),
        (op("read", ":x", "1"), "2: :read completes with 1, but was invoked with :x"),
        (op("read", "[1 nil]", "[2 nil]"), "2: :read completes with [2 nil]"),
        (op("read", "[1 nil]") + op("write", "1"), "3: in a history with independent keys"),
        (op("read", "[1 nil]", more=":key 2"), "1: :key 2 differs from the key in :value"),
        (TWO_KEYS + op("write", "1"), "5: the operation has no key, but the one on line 1 does"),
        (TWO_KEYS.replace('"a"', '"b"', 1), '2: process 0 completes :key "a"'),
        (op("read", "nil").replace(":value nil", ""), "2: :read succeeded, but has no :value"),
        (op("txn", "[[:r 1 nil] [:r 2 nil]]"), "1: transactions with multiple"),
        (op("txn", "[[:append 1 2]]"), "1: append is supported only for strings"),
        (op("write", "1").replace(":process 0", ":process :nemesis"), "2: the nemesis completes :write"),
        ("0\t:invoke\t:read\tnil\n0 ok\n", "2: expected a process, type, function, and value"),
        ("0\t:invoke\t:read\tnil\n0\t:ok\t:read\t1\t2\n", "2: expected one value after :read"),
        ("jepsen.util - 0 :invoke :read nil\njepsen.core - Running test:\n", "2: a second test starts here"),
        (porcupine({"Op": 2, "Arg1": 1}, {}), "1: unknown field 'Arg1'"),
        (porcupine({"Op": 1, "Value": 1}, {}), "1: 'Op' must be read"),
        (porcupine({**PUT, "Op": 0}, {}), "1: the input has a value that get doesn't use"),
        (porcupine(PUT, {"Err": "timeout"}), "1: the output reports an error"),
        (porcupine(PUT, {"Value": "old"}), "1: write returns a result that can't be checked"),
        (porcupine({}, {}), "1: the input is empty. Go encodes only exported fields"),
        (porcupine(GET, {"Value": "a", "Exists": False}), "1: the output has a value for a key that doesn't exist"),
        (op("add", "1", kind="info").replace(":process 0", ":process :ann"), "1: :f must be :read"),
        (porcupine(GET, {}), "1: the output has no 'Value'"),
        (porcupine(GET, {"Value": None, "Exists": True}), "1: the read reports that the key exists"),
        (porcupine(GET, {"Value": "", "Found": True}) + porcupine({**PUT, "Op": 2}, {}), "1: the read reports that"),
        (porcupine(CAS, {}), "1: the output has no 'Ok'"),
        (porcupine(PUT, {}, 5), "1: Return 1 is before Call 5"),
        (porcupine(PUT, {}, 10**400), "1: 'Call' must be a 64-bit number"),
        (porcupine(PUT, {}, float("inf")), "1: 'Call' must be a 64-bit number"),
        ('{"Kind": true, "Id": 1, "Value": 1}', "1: operation 1 returns without a call"),
    ],
    ids=lambda text: text[:40],
)
def test_errors_include_the_line_and_the_cause(text: str, message: str) -> None:
    assert verdict(text).startswith(message)


def test_edn_values() -> None:
    text = r'{:b #{2 1}, "a\u0062" [nil true 1.50 (x) \( ##Inf], #_ #_ x y :a #inst "2026"} ; end'
    assert [*map(forms.shown, edn_values(text))] == [r'{"ab" [nil true 1.5 [x] \( ##Inf], :a #inst "2026", :b #{1 2}}']


@pytest.mark.parametrize(
    ("start", "filler"), [("[", " "), ('{:a "', "x"), ('{"a": "', "x"), ("{:a [", "[]"), ('{"a": [', "[],"), (";", ";")]
)
def test_huge_value_uses_bounded_memory(start: str, filler: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(forms, "MAX_RECORD_BYTES", 10_000)
    text = start + filler * 1_000_000
    tracemalloc.start()
    try:
        assert verdict(text) not in (OK, VIOLATED)
        assert tracemalloc.get_traced_memory()[1] < 2 * len(text)
    finally:
        tracemalloc.stop()


def test_exceeding_a_limit_never_passes(monkeypatch: pytest.MonkeyPatch) -> None:
    text = op("append", '"a"') * 3
    monkeypatch.setattr(appends, "MAX_SEARCH_STEPS", 1)
    assert verdict(text) == UNKNOWN
    monkeypatch.setattr("raftsim.judge.check_history.MAX_CHECKED_OPERATIONS", 2)
    assert verdict(text) == verdict(porcupine(PUT, {}) * 3) == ""
    monkeypatch.setattr(forms, "MAX_VALUES", 10)
    assert "the history has more than" in verdict(text)
    assert "the history has more than" in verdict(porcupine(PUT, {}))
