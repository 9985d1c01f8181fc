"""Tests for reading history files: Jepsen's EDN in all its variants, and Porcupine's JSON."""

from __future__ import annotations

import pytest

from raftsim.check import OK, VIOLATED, Map, linearizable
from raftsim.check.client_history import jepsen_reader, porcupine_reader
from raftsim.check.client_history.edn_parser import forms, shown
from raftsim.check.client_history.history_files import BadHistory

STALE = """\
{:process 0, :type :invoke, :f :write, :value 1}
{:process 0, :type :ok, :f :write, :value 1}
{:process 1, :type :invoke, :f :write, :value 2}
{:process 1, :type :%s, :f :write, :value 2}
{:process 2, :type :invoke, :f :read, :value nil}
{:process 2, :type :ok, :f :read, :value 1}
"""


@pytest.mark.parametrize(("ended", "verdict"), [("ok", VIOLATED), ("fail", OK), ("info", OK)])
def test_knossos_register(ended: str, verdict: str) -> None:
    text = STALE % ended
    for whole in (
        text,
        f"[{text}]",
        f"; a comment\n({text})",
        text.replace("{:process", "#jepsen.history.Op{:process"),
    ):
        assert linearizable(jepsen_reader.read_jepsen(whole).operations, Map()).verdict == verdict


def test_check_and_set_keys_and_the_nemesis() -> None:
    history = jepsen_reader.read_jepsen(
        """
{:process :nemesis :type :info :f :start :value nil}
{:process 0 :type :invoke :f :write :value [:x 1] :time 1000000000}
{:process 0 :type :ok     :f :write :value [:x 1] :time 1500000000}
{:process 1 :type :invoke :f :cas   :value [:x [1 3]]}
{:process 1 :type :ok     :f :cas   :value [:x [1 3]]}
{:process 0 :type :invoke :f :read  :value [:x nil]}
{:process 1 :type :invoke :f :write :value [:y nil]}
{:process 0 :type :ok     :f :read  :value [:x 3]}
"""
    )
    assert [(one.function, one.key, one.argument, one.output, one.returned) for one in history.operations] == [
        ("put", ":x", "1", None, 2),
        ("cas", ":x", ("1", "3"), True, 4),
        ("get", ":x", None, "3", 7),
        ("delete", ":y", None, None, None),
    ]
    assert (history.times[1], history.times[2]) == (1.0, 1.5)
    assert linearizable(history.operations, Map()).verdict == OK


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("\n{:type :ok\n{:type :ok}\n", '2: "{" is never closed'),
        ("\n#_", "2: unexpected end of file: the history is incomplete"),
        ('{:type "ok}', "1: unterminated string"),
        ("\n]", "2: unexpected ']'"),
        ("{:type}", "1: a map has a key without a value"),
        ("[" * 99, "1: nested more than 32 levels deep"),
        ("{:a 1}", "1: expected an operation with :type, :process, and :f, got {:a 1}"),
        ("\n{:type :ok :f :read :process 1}", "2: process 1 completes an operation that it never invoked"),
        (STALE.replace(":%s", ":invoke"), "4: process 1 invokes an operation before its previous one has completed"),
        ("{:type :done :f :read :process 1}", "1: :type must be one of :invoke, :ok, :fail, :info, got :done"),
        (
            "{:type :invoke :f :write :process 1 :value 1}\n{:type :ok :f :read :process 1 :value 1}",
            "2: process 1 completes :read, but it invoked :write on line 1",
        ),
        ("{:type :invoke :f :add :process 1}", "1: :f must be :read, :write, or :cas, got :add"),
        ("{:type :invoke :f :cas :process 1}", "1: the value of :cas must be [expected new], got nil"),
        ("{:type :invoke :f :txn :process 1 :value [[:r 1 nil] [:r 2 nil]]}", "1: transactions with multiple"),
    ],
)
def test_errors_include_the_line_number(text: str, message: str) -> None:
    with pytest.raises(BadHistory) as bad:
        jepsen_reader.read_jepsen(text)
    assert f"{bad.value.line}: {bad.value}".startswith(message)


def test_edn_values() -> None:
    text = r'{:b #{2 1}, "a\u0062" [nil true 1.5 (x)], #_ignored :a #inst "2026"} ; end'
    ((line, form),) = forms(text)
    assert (line, shown(form)) == (1, '{"ab" [nil true 1.5 [x]], :a "2026", :b #{1 2}}')
    assert list(forms(" ; nothing")) == []
    with pytest.raises(BadHistory):
        list(forms("#"))


def test_porcupine() -> None:
    line = '{"ClientId":0,"Input":{"Op":"%s","Key":"k","Value":%s},"Call":%d,"Output":%s,"Return":%d}\n'
    done, unknown = '{"Value":null,"Unknown":false}', '{"Value":null,"Unknown":true}'
    text = line % ("write", '{"a":"1"}', 0, done, 1) + "\n" + line % ("read", "null", 2, done, 3)
    assert linearizable(porcupine_reader.read_porcupine(text).operations, Map()).verdict == VIOLATED
    text += line % ("write", "null", 0, unknown, 9)
    assert linearizable(porcupine_reader.read_porcupine(text).operations, Map()).verdict == OK
    with pytest.raises(BadHistory) as bad:
        porcupine_reader.read_porcupine(text + '{"ClientId":0}')
    assert (bad.value.line, str(bad.value)) == (5, "invalid Porcupine operation: 'Input' is missing")
    with pytest.raises(BadHistory, match="Op must be 'read' or 'write', got 'append'"):
        porcupine_reader.read_porcupine(line % ("append", "null", 0, done, 1))
    with pytest.raises(BadHistory, match="Return 1 is before Call 5"):
        porcupine_reader.read_porcupine(line % ("write", "null", 5, done, 1))
