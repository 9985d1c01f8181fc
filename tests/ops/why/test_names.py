"""Display names are short but distinct."""

import pytest

from raftsim.ops.why.names import display_names
from raftsim.ops.why.roster import Server
from raftsim.products.observation import Member


@pytest.mark.parametrize(
    ("names", "expected"),
    [
        (["n1.global", "n2.global"], ["n1", "n2"]),
        (["a.dc1.example.com", "a.dc2.example.com"], ["a.dc1", "a.dc2"]),
        (["10.0.1.5", "10.0.2.5"], ["10.0.1.5", "10.0.2.5"]),
        (["10.0.0.1.global"], ["10.0.0.1"]),
        (["web", "web", ""], ["web (id0)", "web (id1)", "host2:1"]),
    ],
)
def test_display_names(names: list[str], expected: list[str]) -> None:
    members = [Member(id=f"id{n}", name=name, address=f"host{n}:1") for n, name in enumerate(names)]
    assert list(display_names([Server(member=member, listed=True) for member in members]).values()) == expected
