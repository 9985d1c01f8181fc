"""Values from named groups are whole names, addresses, and numbers."""

import re

import pytest

from raftsim.ops.logs.captures import whole_values
from raftsim.ops.logs.classify_lines import MESSAGES
from raftsim.ops.logs.diagnosis.wording import summary
from raftsim.ops.logs.load_catalog import catalog_for
from tests.ops.logs.logs import RECORDED, explained
from tests.products.test_etcd_catalog import EXAMPLES
from tests.products.test_hashicorp_catalog import CASES

UNCOVERED = r'"tls: \"192.0.2.7\" does not match any of DNSNames [\"a\"]"'


@pytest.mark.parametrize("pattern", [r"from .(?P<x>[\d.]+)", r"from (?P<x>\d+)", r"\.(?P<x>\d+) ", r"as (?P<x>\w+)"])
def test_partial_token_is_dropped(pattern):
    assert whole_values(re.search(pattern, "from 192.0.2.7 as web-1.")) == {}


def test_punctuation_ends_a_token():
    assert whole_values(re.search(r"as (?P<x>[\w-]+)", "as web-1. Done")) == {"x": "web-1"}


def test_no_pattern_captures_a_partial_token():
    lines = [line for *_, line in (*EXAMPLES, *CASES)]
    lines += [line for path in RECORDED.glob("*.log") for line in path.read_text().splitlines()]
    patterns = {message.pattern for message in (*catalog_for("").messages, *MESSAGES) if message.pattern.groupindex}
    for match in filter(None, (pattern.search(line) for pattern in patterns for line in lines)):
        assert whole_values(match) == {name: value for name, value in match.groupdict().items() if value}, match.re


@pytest.mark.parametrize(
    ("line", "detail"),
    [
        (
            f"2024-03-01 10:00:00.000000 I | embed: rejected connection (error {UNCOVERED})",
            "from 192.0.2.7.",
        ),
        ('level=warning msg="critical configuration mismatched: disable helm controller"', "`disable helm controller`"),
    ],
)
def test_captured_detail_is_not_truncated(tmp_path, line, detail):
    assert detail in summary(explained(tmp_path, {"n1": [line]})[0])
