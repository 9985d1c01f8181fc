"""A server is only electable if it would campaign."""

from raftsim.local_cluster.electability import Elector, electable


def elector(id, index, *halves, incarnation="1"):
    return Elector(id, (1, index), incarnation, [dict.fromkeys(half, "1") for half in halves])


def test_non_voter_with_the_only_copy_of_a_rollback_is_not_electable():
    assert electable([elector("a", 6, "ab"), elector("c", 7, "a")]) == set()


def test_replaced_disk_with_the_only_copy_of_a_rollback_is_not_electable():
    assert electable([elector("a", 6, "ab"), elector("b", 7, "a", incarnation="2")]) == set()


def test_server_with_the_only_copy_of_its_own_removal_is_electable():
    assert electable([elector("a", 6, "ab"), elector("b", 7, "a")]) == {"b"}


def test_outdated_log_does_not_make_a_former_voter_electable():
    assert electable([elector("a", 6, "ab"), elector("c", 7, "a"), elector("d", 2, "acd")]) == set()


def test_joint_configuration_needs_both_majorities():
    electors = [elector(id, 7, "abc", "cde") for id in "abcd"]
    assert electable(electors[:3]) == set()
    assert electable(electors) == set("abcd")
