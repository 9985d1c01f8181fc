"""Tests for the configuration formats: equivalence, line numbers, and invalid files."""

from pathlib import Path
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from raftsim.agent.formats.config_files import files_of, read_document
from raftsim.agent.formats.document import MAX_FILE_BYTES, Unreadable
from raftsim.server.storage.file_system import OS_FILES

HCL = """
# written for Nomad
name = "n1"
data_dir = "/data"
server {
  enabled = true
  server_join {
    retry_join = ["10.0.0.1", "10.0.0.2:7"]
  }
}
http_api_response_headers {
  "Access-Control-Allow-Origin" = "*"
}
telemetry { prometheus_metrics = true }
raftsim { max_clock_drift = 0.5 }
"""
JSON = """
{
 "name": "n1",
 "data_dir": "\\/data",
 "server": {
  "enabled": true,
  "server_join": {
   "retry_join": ["10.0.0.1", "10.0.0.2:7"]
  }
 },
 "http_api_response_headers": {
  "Access-Control-Allow-Origin": "*"
 },
 "telemetry": {"prometheus_metrics": true},
 "raftsim": {"max_clock_drift": 0.5}
}
"""
TOML = """
# not a Nomad format
name = "n1"
data_dir = '/data'
[server]
enabled = true
[server.server_join]
retry_join = [
  "10.0.0.1", "10.0.0.2:7",
]

[http_api_response_headers]
Access-Control-Allow-Origin = "*"
[telemetry]
prometheus_metrics = true
[raftsim]
max_clock_drift = 0.5
"""
YAML = """
# not a Nomad format
name: n1
data_dir: /data
server:
  enabled: true
  server_join:
    retry_join: [10.0.0.1, "10.0.0.2:7"]


http_api_response_headers:
  Access-Control-Allow-Origin: "*"
telemetry: {prometheus_metrics: true}
raftsim: {max_clock_drift: 0.5}
"""
FORMATS = {"hcl": HCL, "json": JSON, "toml": TOML, "yaml": YAML, "yml": YAML}


def read(tmp_path: Path, extension: str, text: str | bytes) -> Any:
    file = tmp_path / f"a.{extension}"
    file.write_bytes(text.encode() if isinstance(text, str) else text)
    return read_document(file, OS_FILES)


@pytest.mark.parametrize("extension", FORMATS)
def test_all_formats_are_equivalent(tmp_path: Path, extension: str) -> None:
    document = read(tmp_path, extension, FORMATS[extension])
    assert document.values == {
        "name": "n1",
        "data_dir": "/data",
        "server": {"enabled": True, "server_join": {"retry_join": ["10.0.0.1", "10.0.0.2:7"]}},
        "http_api_response_headers": {"Access-Control-Allow-Origin": "*"},
        "telemetry": {"prometheus_metrics": True},
        "raftsim": {"max_clock_drift": 0.5},
    }
    assert [document.line_of(key) for key in ("name", "server", "server.enabled")] == [3, 5, 6]
    assert document.line_of("server.server_join.retry_join") == 8
    assert document.line_of("http_api_response_headers.Access-Control-Allow-Origin") == {"toml": 13}.get(extension, 12)
    assert document.line_of("server.unheard.of") == 5


@pytest.mark.parametrize(
    ("extension", "text", "expected", "line"),
    [
        ("json", '{"a": 1,\n "a": 2}', 'duplicate key "a"', 2),
        ("json", '{\n"a" 1}', 'invalid JSON: expected a label, "{", or "=", got 1', 2),
        ("json", "{\n'a': 1}", "double quotes", 2),
        ("json", b'{"a": 1,\n"\xff": 2}', "UTF-8", 2),
        ("json", " " * (MAX_FILE_BYTES + 1), "larger than 1 MiB", None),
        ("yaml", "a: 1\na: 2\n", "duplicate key 'a'", 2),
        ("yaml", "a: [\n", "end of file", 2),
        ("yaml", "a: }\n", "invalid YAML: expected a value, but got '}'", 1),
        ("yaml", "a: 1\nb: [1\n", "invalid YAML: missing closing ']'", 2),
        ("yaml", "a: [1, 2\nb: 3\n", "opened on line 1", 2),
        ("yaml", 'a: 1\nb: "x\nc: 2\n', "invalid YAML: unterminated quoted string", 2),
        ("yaml", "a: {b: > 5}\n", "'>' must be quoted", 1),
        ("yaml", "a: 1\nb: *\n", "'*' must be quoted", 2),
        ("yaml", "a: > 5\n", "'>' or '|' must be quoted", 1),
        ("yaml", "a: b: c\n", "': ' must be quoted", 1),
        ("yaml", "a:1\nb: 2\n", "part of the previous", 2),
        ("yaml", "a: 1\nb\nc: 2\n", "colon", 2),
        ("yaml", "a:\n  b: 1\n c: 2\n", "indentation", 3),
        ("yaml", "a:\n  - b\n  c: 1\n", "list that starts on line 2", 3),
        (
            "yaml",
            "a: 1\n- b\n",
            "mapping that starts on line 1",
            2,
        ),
        ("yaml", 'a: "b" c\n', "invalid YAML: unexpected text", 1),
        ("yaml", "a: [1], [2]\n", "invalid YAML: unexpected ','", 1),
        ("yaml", "a: &x 1\nb: *x\n", "aliases", 2),
        ("yaml", "[" * 30 + "]" * 30, "nested more than 20 levels deep", 1),
        ("yaml", "%YAML 1.3\n---\na: 1\n", "unsupported YAML version 1.3", 1),
        ("yaml", "# a\n%YAML 1.0\n---\na: 1\n", "unsupported YAML version 1.0", 2),
        ("yaml", "%YAML 2.0\n---\na: 1\n", "unsupported YAML version 2.0", 1),
        ("yaml", "a: 1\n...\n%YAML 1.3\n---\nb: 1\n", "unsupported YAML version 1.3", 3),
        ("yaml", 'a: 1\nb: "C:\\U00110000"\n', "out of range", 2),
        ("yaml", 'a: 1\nb: "\\UFFFFFFFF"\n', "out of range", 2),
        ("yaml", "- a\n", "must be a mapping", None),
        ("yaml", "? [a]\n: b\n", "a key must be a string", 1),
        ("yaml", "a: !!int x\n", "'x' isn't a number", 1),
        ("yaml", "\n\n\na: !!int x\n", "isn't a number", 4),
        ("yaml", "a: 1\r\nb: \x01\n", "non-printable character", 2),
        ("yaml", "a: 1\n---\nb: 2\n", "YAML: found another document", 2),
        ("yaml", "\n\n\na: b: c\n", "': ' must be quoted", 4),
        ("yaml", "a: }\n\tb: 1\n", "expected a value", 1),
        ("yaml", "a:\n\tb: 1\n", "tabs", 2),
        ("yaml", "a:\n- x\n- \u201cy\u201d\n", "typographic quote", 3),
        ("json", b"\n\n\n\xff\n", "UTF-8", 4),
        ("hcl", "a {\n}\na = 1\n", "both a block and a value", 3),
        ("toml", "a = [", "invalid TOML", None),
        ("toml", "a = " + "[" * 2000, "invalid TOML: nested more than 20 levels deep", 1),
        ("toml", "\n\n\nb = \u201cx\u201d\nc = 1\n", "typographic quote", 4),
        ("toml", "a = 1\nb = \n", "invalid TOML: Invalid value", 2),
        ("toml", "a = 1\na = 2\n", "invalid TOML: Cannot overwrite a value", 2),
        (
            "hcl",
            "a = 1\nb = = 2\n",
            "invalid HCL: expected a quoted string",
            2,
        ),
        ("hcl", "a = 1\nb = upper(c)\n", "invalid HCL: expected a quoted string", 2),
        ("hcl", "a = 1\na {\n}\n", "both a block and a value", 2),
        ("hcl", "a = 1\nb = 100ms\n", "must be quoted", 2),
        ("hcl", "a = 1\nb = 127.0.0.1\n", "must be quoted", 2),
        ("hcl", "a = 1\nb = 08\n", "octal", 2),
        ("hcl", "a = 1\nb = \u201cx\u201d\nc = 2", "invalid HCL: \u201c is a typographic quote", 2),
        ("hcl", 'a = 1\nb = "x\u201d\nc = 2', "invalid HCL: \u201d is a typographic quote", 2),
        ("toml", 'a = "\u00a0"\nb =\u00a01\n', "U+00A0", 2),
        ("toml", "a = 1\nb = \u201cx\u201d\n", "invalid TOML: \u201c is a typographic quote", 2),
        ("yaml", "a: \u201cx\u201d\nb: 1\n", "\u201c is a typographic quote", 1),
        ("yaml", "a:\n  b:\u00a01\n  c: 2\n", "U+00A0", 2),
        ("yaml", "a:\n  b:\u00a01\nc: 2\n", "U+00A0", 2),
        ("yaml", "a:\n\u00a0 b: 1\nc: 2\n", "U+00A0", 2),
        ("yaml", "a:\n  b: 1\n\tc: 2\nd: 3\n", "tabs", 3),
        ("hcl", "a = " + "[" * 5000, "invalid HCL: ", 1),
        ("hcl", "a {" * 5000, "20 levels", 1),
    ],
)
def test_parse_errors_include_the_line(
    tmp_path: Path, extension: str, text: str | bytes, expected: str, line: int | None
) -> None:
    with pytest.raises(Unreadable) as caught:
        read(tmp_path, extension, text)
    assert expected in str(caught.value)
    assert "\n" not in str(caught.value)
    assert caught.value.line == line


@pytest.mark.parametrize("encoding", ["utf-16", "utf-16-le", "utf-16-be", "utf-32"])
def test_other_encodings_are_rejected(tmp_path: Path, encoding: str) -> None:
    with pytest.raises(Unreadable, match="save the file as UTF-8"):
        read(tmp_path, "hcl", "a = 1".encode(encoding))


def test_files_saved_on_windows(tmp_path: Path) -> None:
    for extension, text in (
        ("hcl", 'a = "é"\r\n'),
        ("json", '{"a": "é"}'),
        ("yaml", "a: é\r\n"),
        ("toml", 'a = "é"\r\n'),
    ):
        assert read(tmp_path, extension, text.encode("utf-8-sig")).values == {"a": "é"}


@pytest.mark.parametrize("extension", ["hcl", "toml", "yaml"])
def test_classic_mac_line_endings(tmp_path: Path, extension: str) -> None:
    text = {"yaml": "# one\ra: 1\rb: 2\r"}.get(extension, "# one\ra = 1\rb = 2\r")
    document = read(tmp_path, extension, text.encode())
    assert (document.values, document.line_of("b")) == ({"a": 1, "b": 2}, 3)


def test_yaml_is_1_2(tmp_path: Path) -> None:
    text = "a: no\nb: 012\nc: 0x10\nd: .inf\ne: 1e3\nf:\ng: True\nh: 2001-01-01\n"
    values = read(tmp_path, "yaml", text).values
    assert values["d"] != values["d"]  # infinity is read as NaN, which no key accepts
    del values["d"]
    assert values == {"a": "no", "b": 12, "c": 16, "e": 1000.0, "f": None, "g": True, "h": "2001-01-01"}


def test_hcl_blocks_are_merged_and_labels_become_blocks(tmp_path: Path) -> None:
    text = 'a {\n x = 1\n}\na {\n y = -2\n}\nplugin "docker" {\n  config { v = "q\\"\\n" }\n}\nt = <<E\nhi\nE\n'
    document = read(tmp_path, "hcl", text)
    assert document.values == {"a": {"x": 1, "y": -2}, "plugin": {"docker": {"config": {"v": 'q"\n'}}}, "t": "hi\n"}
    assert document.line_of("a.y") == 5
    assert document.line_of("plugin.docker.config.v") == 8


@pytest.mark.parametrize(
    ("text", "values"),
    [
        ('a { "b.c/d" = "x" }', {"a": {"b.c/d": "x"}}),
        ("a {\n b = 1,\n c = true,\n}", {"a": {"b": 1, "c": True}}),
        ("a\n{\n b.c = [1, 2,]\n}", {"a": {"b.c": [1, 2]}}),
        ('a = "${b["c"]}" // ${', {"a": '${b["c"]}'}),
        ("a = <<-E\n b = 1\n  E\nc = 2", {"a": " b = 1\n", "c": 2}),
        ('{"a": [{"b": 1,}], "c": "\\u00e9\\/",}', {"a": [{"b": 1}], "c": "é/"}),
        ("a = 010, b = 0x1F, c = -0x0a, d = 0", {"a": 8, "b": 31, "c": -10, "d": 0}),
        (r'a = "\x41\xc3\xa9\303\251\\x41\a\U0001F600"', {"a": "Aéé\\x41\a\U0001f600"}),
        ("a = <<E\r\n b\r\nE\r\nc = 2\r\n", {"a": " b\n", "c": 2}),
        ("", {}),
    ],
)
@pytest.mark.parametrize("name", ["a.hcl", "A.HCL", "a.json", "nomad.conf", "config"])
def test_hcl_1_and_json_are_detected_by_content(tmp_path: Path, text: str, values: object, name: str) -> None:
    file = tmp_path / name
    file.write_text(text, encoding="utf-8-sig")
    assert read_document(file, OS_FILES).values == values


def test_toml_line_numbers_ignore_multiline_strings(tmp_path: Path) -> None:
    document = read(tmp_path, "toml", 'a = """\nb = 1\n[c]\n"""\nb = 2\nx.y = 3\n[[s]]\nz = 1\n')
    assert [document.line_of(key) for key in ("a", "b", "c", "x.y", "s.z")] == [1, 5, None, 6, 8]


def test_directory_files_are_read_in_order(tmp_path: Path) -> None:
    for name in ("2.hcl", "1.json", "3.yaml", "notes.txt", ".4.json", "#5.json", "6.json~"):
        (tmp_path / name).write_text("{}")
    (tmp_path / "7.json").mkdir()
    assert [file.name for file in files_of(tmp_path, OS_FILES)] == ["1.json", "2.hcl", "3.yaml"]


FRAGMENTS = st.sampled_from([*'{}[]:=",\n\t\\# .-*&!', "a", "b = 1\n", "c: 2\n", '"x"', "<<E\n", "${", "é", "1"])


@st.composite
def edited(draw: st.DrawFn, text: str) -> str:
    """Replace a few characters of a valid file. Random text would almost always be rejected at its first token."""
    start = draw(st.sampled_from(range(len(text))))
    removed = draw(st.integers(0, 3))
    return text[:start] + "".join(draw(st.lists(FRAGMENTS, max_size=2))) + text[start + removed :]


@pytest.mark.parametrize("extension", ["hcl", "json", "toml", "yaml"])
@given(data=st.data())
def test_arbitrary_input_is_parsed_or_rejected(
    tmp_path_factory: pytest.TempPathFactory, extension: str, data: st.DataObject
) -> None:
    for text in (data.draw(edited(FORMATS[extension])), "".join(data.draw(st.lists(FRAGMENTS, min_size=1)))):
        try:
            document = read(tmp_path_factory.getbasetemp(), extension, text)
        except Unreadable as error:
            line_numbers = [error.line]
        else:
            assert isinstance(document.values, dict)
            line_numbers = [document.line_of(key) for key in document.values]
        assert all(number is None or 1 <= number <= text.count("\n") + 1 for number in line_numbers)


def test_file_at_the_size_limit_is_read_completely(tmp_path: Path) -> None:
    assert read(tmp_path, "toml", "\na = 12".rjust(1 << 20, "#")).values == {"a": 12}


def test_yaml_depth_limit_applies_to_each_branch(tmp_path: Path) -> None:
    deepest = "[" * 19 + "]" * 19
    assert list(read(tmp_path, "yaml", f"a: {deepest}\nb: {deepest}\n").values) == ["a", "b"]
    with pytest.raises(Unreadable, match="20 levels") as caught:
        read(tmp_path, "yaml", f"a: {deepest}\nb: [{deepest}]\n")
    assert (caught.value.line, caught.value.column) == (2, 23)


@pytest.mark.parametrize(
    ("extension", "text", "value"),
    [
        ("yaml", "%YAML 1.1\n---\na: 1", 1),
        ("yaml", "%YAML 1.2\n---\na: 1", 1),
        ("yaml", "a: [false, -0x1f, 0o17, 0b11, 1_000]", [False, -31, 15, 3, 1000]),
        ("yaml", "a: ['\u201cx\u201d']", ["\u201cx\u201d"]),
        ("hcl", "a = 1\na = 2", 2),
    ],
)
def test_less_common_syntax(tmp_path: Path, extension: str, text: str, value: object) -> None:
    assert read(tmp_path, extension, text).values == {"a": value}


def test_yaml_with_only_comments_is_empty(tmp_path: Path) -> None:
    assert read(tmp_path, "yaml", "# \u201cnothing\u201d\n").values == {}


@pytest.mark.parametrize("value", ['"""x"""', '["""x""", """y"""]', '["""x""", """\nb = 0"""]'])
def test_toml_line_numbers_after_several_triple_quotes(tmp_path: Path, value: str) -> None:
    text = f"a = {value}\nb = 1"
    assert read(tmp_path, "toml", text).line_of("b") == len(text.splitlines())


@pytest.mark.parametrize(
    ("text", "position"),
    [("a: 1\nb: * x\n", (2, 4)), ("a: 1\nb: > 5\n", (2, 4)), ("a: 1\nbb: c: d\n", (2, 6)), ("a:\n\tb: 1\n", (2, 1))],
)
def test_yaml_errors_include_the_column(tmp_path: Path, text: str, position: tuple[int, int]) -> None:
    with pytest.raises(Unreadable) as caught:
        read(tmp_path, "yaml", text)
    assert (caught.value.line, caught.value.column) == position
