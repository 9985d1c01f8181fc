"""Tests of cluster IDs, which every release must compute in the same way."""

from hashlib import sha256

from raftsim.raft.config import Server
from raftsim.server.cluster_id import cluster_conflict, legacy_cluster_id, printable


def test_legacy_id_is_a_digest_of_the_servers_in_id_order() -> None:
    servers = [Server("b", "host:1"), Server("a", "host:2")]
    assert legacy_cluster_id(servers) == sha256(b"a host:2\nb host:1\n").hexdigest()[:16]


def test_only_different_ids_conflict() -> None:
    assert [id for id in "xyz" if cluster_conflict("n1", id, "y")] == ["x", "z"]


def test_only_unprintable_names_are_quoted() -> None:
    assert (printable("n1"), printable("n1\n")) == ("n1", "'n1\\n'")
