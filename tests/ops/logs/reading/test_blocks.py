import csv
import io
import json
import textwrap
from itertools import permutations

import pytest

from raftsim.ops.logs.read_logs import read_logs
from raftsim.ops.logs.reading import blocks, json_documents
from tests.ops.logs.logs import recorded, written

LOGS = recorded("nomad-leader-killed")
ROWS = [{"time": "2026-12-25T03:00:00Z", "host": host, "message": line} for host in LOGS for line in LOGS[host]]


def events(directory, text):
    (directory / "export").write_text(text, newline="")
    return summary(read_logs([str(directory / "export")]))


def summary(logs):
    return [(event.time, event.server, event.kind, event.fields) for event in logs.events]


@pytest.fixture
def expected(tmp_path):
    return summary(read_logs(written(tmp_path, LOGS)))


def table(rows, **dialect):
    text = io.StringIO()
    csv.writer(text, **dialect).writerows(rows)
    return text.getvalue()


@pytest.mark.parametrize("columns", list(permutations(ROWS[0])), ids="-".join)
def test_csv_columns_in_any_order(columns, expected, tmp_path):
    rows = [[row[column] for column in columns] for row in ROWS]
    unusual = [{"time": "When", "host": "Source Host", "message": "Entry"}[column] for column in columns]
    assert events(tmp_path, table(rows)) == expected
    assert events(tmp_path, table([unusual, *rows], quoting=csv.QUOTE_ALL)) == expected
    assert events(tmp_path, table([columns, *rows], delimiter=";")) == expected
    assert events(tmp_path, table([columns, *rows], delimiter="\t")) == expected


DOCUMENTS = {
    "array": json.dumps(ROWS),
    "indented array": json.dumps(ROWS, indent=2),
    "unclosed array": json.dumps(ROWS)[:-1] + ', {"message": "cut',
    "array in Markdown": f"```json\n{json.dumps(ROWS, indent=2)}\n```\n",
    "jq": "\n".join(json.dumps(row, indent=2) for row in ROWS),
    "Elasticsearch": json.dumps({"took": 3, "hits": {"hits": [{"_id": "x", "_source": row} for row in ROWS]}}),
    "Loki": json.dumps(
        {
            "status": "success",
            "data": {
                "result": [
                    {"stream": {"pod": host}, "values": [["1700000000000000000", line] for line in lines]}
                    for host, lines in LOGS.items()
                ]
            },
        }
    ),
}


@pytest.mark.parametrize("name", DOCUMENTS)
def test_json_documents(name, expected, tmp_path, monkeypatch):
    assert events(tmp_path, DOCUMENTS[name]) == expected
    monkeypatch.setattr(blocks, "BLOCK_BYTES", 1000)
    assert events(tmp_path, DOCUMENTS[name]) == expected


def test_records_inside_a_huge_value_are_read(expected, tmp_path, monkeypatch):
    monkeypatch.setattr(blocks, "BLOCK_BYTES", 1000)
    monkeypatch.setattr(json_documents, "MAX_VALUE_CHARS", 2000)
    assert events(tmp_path, DOCUMENTS["Elasticsearch"]) == expected


WRAPS = {
    "terminal": lambda line: [line[start : start + 80] for start in range(0, len(line), 80)],
    "email": lambda line: textwrap.wrap(line, 76, break_on_hyphens=False, break_long_words=False),
}


@pytest.mark.parametrize("name", WRAPS)
def test_wrapped_lines(name, expected, tmp_path):
    wrapped = {host: [part for line in lines for part in WRAPS[name](line)] for host, lines in LOGS.items()}
    assert summary(read_logs(written(tmp_path, wrapped))) == expected


def test_concatenated_lines_are_split(expected, tmp_path):
    assert summary(read_logs(written(tmp_path, {host: [" ".join(lines)] for host, lines in LOGS.items()}))) == expected


def test_indented_objects_in_prose(expected, tmp_path):
    assert events(tmp_path, f"Here's the log:\n{DOCUMENTS['jq']}\nThanks!") == expected
