"""Check `raftsim why` and `raftsim plan` against real servers."""

import pytest

from tests.acceptance.products.table import COMPARISONS, rows_of
from tests.http.acl.nomad import obstacle

pytestmark = [pytest.mark.products, pytest.mark.live, pytest.mark.timeout(1200)]

SAMPLE = "nomad why: majority"  # its results don't depend on the machine's load


@pytest.mark.parametrize(
    "name",
    [pytest.param(name, marks=() if name == SAMPLE else pytest.mark.soak) for name in COMPARISONS],
)
def test_output_matches_real_servers(name: str) -> None:
    program, _, _ = name.partition(" ")
    if reason := obstacle(program) or (name.endswith("requests") and obstacle("strace")):
        pytest.skip(reason)
    rows = rows_of(name)
    assert rows
    mismatches = [f"{row.case} (actual: {row.real}):\n{row.said}" for row in rows if not row.right]
    assert not mismatches, "\n\n".join(mismatches)
