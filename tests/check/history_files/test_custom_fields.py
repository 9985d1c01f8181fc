"""A Jepsen test's own fields get a warning, or an error if they could change the result."""

import pytest

from raftsim.check import OK, VIOLATED
from raftsim.check.history_files.custom_fields import MAX_CUSTOM_FIELDS
from raftsim.check.history_files.history import HistoryOptions
from raftsim.judge.check_history import check_history
from tests.check.history_files.test_read_history import op, verdict

VERSIONED = """\
{:process 0 :type :invoke :f :write :value 1}
{:process 0 :type :ok :f :write :value 1 :version 7}
{:process 1 :type :invoke :f :read :value nil}
{:process 1 :type :ok :f :read :value %s :version 8 :uuid "b"}
"""


@pytest.mark.parametrize(("value", "expected"), [("1", OK), ("2", VIOLATED)])
def test_extra_completion_fields_produce_one_warning(value, expected):
    warnings = []
    assert check_history(VERSIONED % value, HistoryOptions(), warnings.append).verdict == expected
    assert [warning.names for warning in warnings] == [("version", "uuid")]


def test_ignoring_the_fields_removes_the_warning():
    warnings = []
    assert check_history(VERSIONED % "1", HistoryOptions(ignored=frozenset({"version", "uuid"})), warnings.append)
    assert warnings == []


@pytest.mark.parametrize(
    "text",
    [
        op("write", "1", more=":reg 1") + op("read", "nil", "1", more=":reg 2"),
        op("write", "1", more=":reg 1") + op("read", "nil", more=":reg 2"),
        op("write", "1", more=":key 1 :reg 1") + op("read", "nil", "1", more=":key 1 :reg 2"),
        op("write", "1") + op("read", "nil", "1", more=":reg 2"),
    ],
)
def test_a_field_is_rejected_if_reading_it_as_a_key_changes_the_result(text):
    assert "unknown field 'reg' could be a key" in verdict(text)


def test_a_possible_key_is_accepted_if_both_readings_agree():
    writes = op("write", "1", more=":reg 1") + op("write", "2", more=":reg 2")
    assert verdict(writes + op("read", "nil", "2", more=":reg 2")) == OK
    assert verdict(writes + op("read", "nil", "3", more=":reg 2")) == VIOLATED


def test_two_possible_keys_are_rejected():
    text = op("write", "1", more=":table 1 :row 1") + op("write", "1", more=":table 2 :row 2")
    assert verdict(text).startswith("3: unknown field 'table'")


@pytest.mark.parametrize(("name", "value"), [("applied?", "false"), ("aborted?", "true")])
def test_unknown_flag_in_successful_operation_is_rejected(name, value):
    assert verdict(op("write", "1", more=f":{name} {value}")).startswith(f"2: unknown field '{name}'")


def test_the_number_of_unknown_fields_is_limited():
    fields = " ".join(f":f{number} 1" for number in range(MAX_CUSTOM_FIELDS + 1))
    assert verdict(op("write", "1", more=fields)).startswith("1: unknown field")
