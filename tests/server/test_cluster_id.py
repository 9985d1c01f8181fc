"""Tests of cluster IDs."""

from raftsim.server.cluster_id import cluster_conflict, printable


def test_only_different_ids_conflict() -> None:
    assert [id for id in "xyz" if cluster_conflict("n1", id, "y")] == ["x", "z"]


def test_only_unprintable_names_are_quoted() -> None:
    assert (printable("n1"), printable("n1\n")) == ("n1", "'n1\\n'")
