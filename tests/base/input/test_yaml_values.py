"""The quick count of YAML values agrees with the parser."""

import pytest

from raftsim.base.input.yaml_values import position_beyond
from raftsim.scenario.language import yaml_parser
from raftsim.scenario.language.problems import FieldError


def count_nodes(node):
    if node.id == "scalar":
        return 1
    children = node.value if node.id == "sequence" else [child for pair in node.value for child in pair]
    return 1 + sum(map(count_nodes, children))


@pytest.mark.parametrize(
    "text",
    [
        "steps:\n  - {step: 1, at_s: -2.5, crash: {server: n1}}\n  - {repair: {}}\n",
        "[1,1,[],[ ],1, ]",
        "{a,b,c}",
        "[a: 1, b: 2]",
        "-\n-\n- - a\n  - b: c\n    d:\n",
        '{"a":[1,2],\n "b": "x, \\" [y]: z"}',
        "# a, [b]: c\na: 'it''s, [x'  # - d\nb: it's, 127.0.0.1:80\nc: [x]\n",
    ],
)
def test_count_agrees_with_the_parser(text):
    values = count_nodes(yaml_parser.compose(text))
    assert position_beyond(text, values) is None
    assert position_beyond(text, values - 1) is not None


def test_too_many_values_are_rejected_before_parsing(monkeypatch):
    monkeypatch.setattr(yaml_parser, "MAX_VALUES", 100)
    monkeypatch.delattr(yaml_parser, "compose_yaml")
    with pytest.raises(FieldError, match="more than 100 keys and values") as raised:
        yaml_parser.compose("- 1\n" * 200)
    assert raised.value.problem.line == 100
