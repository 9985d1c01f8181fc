"""Templates passed to `-t` produce the same output as Go's text/template."""

from contextlib import suppress
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from raftsim.cli.printing import go_template_budget
from raftsim.cli.printing.go_structs import with_structs
from raftsim.cli.printing.go_template import TemplateError, render
from raftsim.cli.printing.go_template_functions import FUNCTIONS
from tests.depth import scaled

DOCUMENT: dict[str, Any] = {
    "Index": 4,
    "Rate": 1.5,
    "Whole": 3.0,
    "Name": "n1",
    "Empty": [],
    "Servers": [
        {"ID": "a", "Leader": True},
        {"ID": "b", "Leader": False, "Tags": {"x": "1", "w": [1, True, None]}},
    ],
}
LEADER = "{{range .Servers}}{{if .Leader}}{{.ID}}{{end}}{{end}}"


@pytest.mark.parametrize(
    ("template", "printed"),
    [
        (LEADER, "a"),
        ("plain", "plain"),
        ("{{.Whole}} {{.Rate}} {{.Index}} {{.Nope}} {{.Empty}}", "3 1.5 4 <no value> []"),
        ("{{index .Servers 1}}", "map[ID:b Leader:false Tags:map[w:[1 true <nil>] x:1]]"),
        ("{{(index .Servers 1).Tags.x}}{{index .Servers 1 `Tags` `x`}}", "11"),
        ("{{range $i, $s := .Servers}}{{$i}}={{$s.ID}} {{else}}none{{end}}", "0=a 1=b "),
        ("{{range .Empty}}x{{else}}none{{end}}{{range .Nope}}x{{end}}", "none"),
        ("{{range $k, $v := (index .Servers 1).Tags}}{{$k}}:{{$v}};{{end}}", "w:[1 true <nil>];x:1;"),
        ("{{range .Servers}}{{if .Leader}}{{continue}}{{end}}{{.ID}}{{break}}{{end}}", "b"),
        ("{{with .Name}}{{.}}{{end}}{{with .Empty}}x{{else with $.Name}}!{{.}}{{end}}", "n1!n1"),
        ("{{if eq .Index 3}}3{{else if gt .Index 3}}more{{else}}less{{end}}.", "more."),
        ("{{if .Empty}}a{{else if .Nope}}b{{else if .Name}}c{{else}}d{{end}}.", "c."),
        ("{{$n := 0}}{{range .Servers}}{{$n = len .ID}}{{end}}{{$n}}", "1"),
        ("{{with $x := .Name}}{{$x}}{{end}}", "n1"),
        ("{{and .Index .Empty}} {{or .Empty `d`}} {{not .Empty}} {{or .Name .Nope.x.y}}", "[] d true n1"),
        ("{{eq .Name `a` `n1`}} {{ne 1 2}} {{lt 1 1.5}} {{le 2 2}} {{ge `b` `a`}}", "true true true true true"),
        ("{{eq .Nope .Name}}{{eq .Nope nil}}", "falsetrue"),
        ('{{.Index | printf "%d %v" 3 | print "!"}}', "!3 4"),
        ('{{printf "%05d|%v|%-3s|%3s|" .Index true "a" "b"}}', "00004|true|a  |  b|"),
        ('{{printf "%q %t %x %X %.2f %g %+d%% %.1s" "q\\n" false 255 "hi" 1.5 0.25 3 "xyz"}}',
         '"q\\n" false ff 6869 1.50 0.25 +3% x'),
        ('{{printf "%d" "a"}} {{printf "%s"}} {{printf "" 1}} {{printf "%"}}',
         "%!d(string=a) %!s(MISSING) %!(EXTRA int=1) %!(NOVERB)"),
        ('{{printf "%.f %.e %.g" 1.75 1.75 1.75}}', "2 2e+00 2"),
        ("{{print 1 2 `a` `b` 3}}{{println `a` 1 true}}", "1 2ab3a 1 true\n"),
        ("{{len `hé`}} {{slice .Name 1}} {{slice `abcd` 1 3}} {{len .Servers}}", "3 1 bc 2"),
        ("{{(index .Servers 1).Tags | json}}", '{"x":"1","w":[1,true,null]}'),
        ("a {{- `b` -}}  c {{- /* said */ -}}  d{{/* more */}}", "abcd"),
        ("{{-1}} {{0x10}} {{1e3}} {{ -3}} {{- -3 -}} ", "-1 16 1000 -3-3"),
        ("{{$.Index}}{{ . | json | len | lt 10 }}", "4true"),
        ('{{"}}"}}{{`{{`}}', "}}{{"),
    ],
)  # fmt: skip
def test_output(template: str, printed: str) -> None:
    assert render(template, DOCUMENT) == printed


MEMBER = {"Name": "n1.global", "Tags": {"dc": "dc1"}}
AGENT = {"member": MEMBER, "stats": {"raft": {"term": "3"}}, "config": {"Region": "global"}}


@pytest.mark.parametrize(
    ("template", "printed"),
    [
        ("{{.Member.Name}} {{.member.Name}}", "n1.global n1.global"),
        ("{{.Stats.raft.term}} {{.Config.Region}} {{.Member.Tags.dc}}", "3 global dc1"),
        ("{{.Stats.raft.nope}} {{.Config.Nope}} {{.Member.Tags.nope}}", "<no value> <no value> <no value>"),
        ("{{if .Lock}}locked{{else}}free{{end}}", "free"),
        ("{{with .Member}}{{json .Tags}}{{end}}", '{"dc":"dc1"}'),
    ],
)
def test_field_names_match_nomad_templates(template: str, printed: str) -> None:
    assert render(template, with_structs(AGENT)) == printed


@pytest.mark.parametrize("template", ["{{.Member.Nope}}", "{{range .All}}{{.Nope}}{{end}}"])
def test_unknown_field_error_lists_the_available_fields(template: str) -> None:
    with pytest.raises(TemplateError, match=r"^template line 1: unknown field Nope \(available fields: Name, Tags\)$"):
        render(template, with_structs({**AGENT, "All": [MEMBER]}))


@pytest.mark.parametrize(
    ("template", "message"),
    [
        ("a\n{{", "line 2: unclosed action: expected }}"),
        ("{{/* x }}", "line 1: unclosed comment: expected */}}"),
        ("{{if}}", "line 1: missing value"),
        ("{{range .X}}", "line 1: {{range}} has no matching {{end}}"),
        ("{{if .X}}{{else}}{{else}}{{end}}", "line 1: {{if}} has no matching {{end}}"),
        ("{{with .X}}{{else if .Y}}{{end}}", "line 1: unexpected {{else if}} in {{with}}"),
        ("{{end}}", "line 1: unexpected {{end}}"),
        ("{{foo}}", 'line 1: function "foo" not defined'),
        ("{{sprig_upper `a`}}", 'line 1: function "sprig_upper" not defined'),
        ("{{$y}}", 'line 1: undefined variable "$y"'),
        ("{{if $x := 1}}{{end}}{{$x}}", 'line 1: undefined variable "$x"'),
        ("{{.Index.Foo}}", "line 1: can't evaluate field Foo in type int"),
        ("{{.Nope.Foo}}", "line 1: can't evaluate field Foo in type nil"),
        ("{{index .Servers 9}}", "line 1: error calling index: index out of range: 9"),
        ("{{index .Index 1}}", "line 1: error calling index: can't index int with 1"),
        ("{{slice .Name 3 2}}", "line 1: error calling slice: index out of range: 3 2"),
        ("{{eq 1 `a`}}", "line 1: error calling eq: incompatible types for comparison"),
        ("{{lt true false}}", "line 1: error calling lt: incompatible types for comparison"),
        ("{{len 3}}", "line 1: error calling len: len of int"),
        ("{{printf 3}}", "line 1: error calling printf: the first argument must be a format string, got 3"),
        ("{{not}}", "line 1: wrong number of args for not"),
        ("{{and}}", "line 1: wrong number of args for and"),
        ("{{break}}", "line 1: {{break}} outside {{range}}"),
        ("{{range .X}}{{else}}{{break}}{{end}}", "line 1: {{break}} outside {{range}}"),
        ("{{1 2}}", "line 1: can't give argument to non-function"),
        ("{{1 | .Name}}", "line 1: can't give argument to non-function"),
        ("{{`a` | `b`}}", "line 1: can't pipe a value into a non-function"),
        ('{{"\\z"}}', 'line 1: invalid string "\\z"'),
        ("{{(.Index}}", "line 1: unclosed parenthesis"),
        ("{{.Index)}}", "line 1: unexpected ')'"),
        ("{{?}}", "line 1: unexpected '?' in an action"),
        ("{{range 3}}{{end}}", "line 1: range can't iterate over int"),
        ("{{define `x`}}{{end}}", "line 1: {{define}} is not supported"),
        ("{{" + "(" * 60 + "1" + ")" * 60 + "}}", "line 1: parentheses are nested more than 50 deep"),
        ("{{if 1}}" * 60 + "{{end}}" * 60, "line 1: actions are nested more than 50 deep"),
    ],
)
def test_errors(template: str, message: str) -> None:
    with pytest.raises(TemplateError) as caught:
        render(template, DOCUMENT)
    assert str(caught.value) == f"template {message}"


OPERANDS = st.sampled_from(
    [
        ".",
        "$",
        "$.Index",
        "$.Rate",
        "$.Name",
        "$.Servers",
        "$.Empty",
        ".ID",
        "0",
        "1",
        "-1",
        "1e999",
        "`a`",
        "true",
        "nil",
    ]
)
FORMATS = st.builds(
    "`%{}{}`".format, st.sampled_from(["", "-3", "05", "+", "#", ".", ".2"]), st.sampled_from("vdsqtxXfgec%")
)


def calls(arguments: st.SearchStrategy[str]) -> st.SearchStrategy[str]:
    functions = st.sampled_from(sorted(FUNCTIONS))
    return st.one_of(
        st.builds("({} {})".format, functions, st.lists(arguments, min_size=1, max_size=3).map(" ".join)),
        st.builds("({} | printf {})".format, arguments, FORMATS),
    )


VALUES = st.recursive(OPERANDS, calls, max_leaves=3)


def branches(bodies: st.SearchStrategy[str]) -> st.SearchStrategy[str]:
    heads = st.sampled_from(["range $.Servers", "range $key, $value := $"]) | st.builds(
        "{} {}".format, st.sampled_from(["if", "with", "range"]), VALUES
    )
    return st.builds(
        lambda head, body, other: action(head) + body + "{{else}}" + other + "{{end}}", heads, bodies, bodies
    )


def action(text: str) -> str:
    return "{{" + text + "}}"


TEMPLATES = st.recursive(VALUES.map(action), branches, max_leaves=3)
STRAY_TOKENS = st.sampled_from(
    ["", " ", "{{", "}}", "range", "if", "else", "end", "break", ".", "$x", ":=", "|", "(", ")", "-", '"', "`", "x"]
)


@settings(max_examples=scaled(200))
@given(TEMPLATES)
def test_well_formed_template_renders_or_raises_an_evaluation_error(template: str) -> None:
    assert render("{{if false}}" + template + "{{end}}", DOCUMENT) == "", "the template must parse"
    with suppress(TemplateError):
        assert "{{" not in render(template, DOCUMENT)


@given(TEMPLATES, STRAY_TOKENS, st.sampled_from([DOCUMENT, [], None, 1]), st.data())
def test_corrupted_template_raises_only_template_error(
    template: str, token: str, document: Any, data: st.DataObject
) -> None:
    position = data.draw(st.integers(0, len(template) - 1))
    with suppress(TemplateError):
        render(template[:position] + token + template[position + 1 :], document)


@pytest.mark.parametrize(
    ("template", "message"),
    [
        pytest.param("{{range $.Servers}}" * 12 + "{{end}}" * 12, "more than 1,000 steps", id="nested loops"),
        pytest.param('{{$a := "a"}}' + "{{$a = print $a $a}}" * 12, "more than 1,000 characters", id="doubling"),
        pytest.param('{{printf "%2000d" 1 | not}}', "more than 1,000 characters", id="padding"),
        pytest.param("{{.}}" * 20, "more than 1,000 characters", id="output"),
        pytest.param("{{0x" + "f" * 5000 + "}}", "a number is longer", id="long number"),
        pytest.param(r'{{len "\ud800"}}', "error calling len", id="surrogate"),
    ],
)
def test_limits(template: str, message: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(go_template_budget, "MAX_STEPS", 1000)
    monkeypatch.setattr(go_template_budget, "MAX_CHARS", 1000)
    with pytest.raises(TemplateError, match=message):
        render(template, DOCUMENT)


def test_long_pipeline_does_not_overflow_the_stack() -> None:
    assert render("{{true" + " | not" * 2000 + "}}", DOCUMENT) == "true"
