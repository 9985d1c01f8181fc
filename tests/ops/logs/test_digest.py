"""Group warnings and errors by template, in bounded memory."""

from pathlib import Path

from raftsim.ops.logs.catalog import Role
from raftsim.ops.logs.digest import MAX_GROUPS, MAX_SOURCES, MAX_VARIANTS
from raftsim.ops.logs.log_line import Level
from raftsim.ops.logs.read_logs import read_logs
from tests.ops.logs.digests import START, digest_of, line, words


def test_lines_that_differ_in_addresses_and_ids_form_one_group() -> None:
    (group,) = digest_of(
        [
            line("can't reach 8e9e05c52164694d", "dial tcp 10.0.0.1:2380: connection refused"),
            line("can't reach a1f3", "dial tcp 10.0.0.22:2380: connection refused", server="n2"),
        ]
    ).groups
    assert (group.count, group.servers, group.error_class) == (2, ["n1", "n2"], "refused")
    assert (group.first_time, group.last_time, group.example.number) == (START + 1, START + 2, 1)


def test_different_inner_errors_form_different_groups() -> None:
    errors = ["EOF", "something new", "Code: 403", "Code: 500"]
    assert len(digest_of(line("request failed", error) for error in errors).groups) == len(errors)


def test_another_program_never_joins_a_server_group() -> None:
    assert len(digest_of([line("write failed"), line("write failed", own=False)]).groups) == 2


def test_info_lines_count_only_if_they_report_a_problem() -> None:
    digest = digest_of(
        [
            line("joined", "n2", Level.INFO),
            (line("compacted", "", Level.INFO), Role.NOISE),
            line("TLS handshake error", "tls: bad certificate", Level.INFO),
            (line("removed from the cluster", "", Level.INFO), Role.CAUSE),
            line("Failed to test the data store", "something new", Level.INFO),
        ]
    )
    assert [group.example.number for group in digest.groups] == [3, 4, 5]


def test_corrections_to_retained_lines_apply_to_the_group() -> None:
    digest = digest_of(line("failed") for _ in range(5))
    for retained in digest.lines():
        retained.server, retained.time = "renamed", retained.time + 100
    (group,) = digest.groups
    assert (group.servers, group.first_time, group.last_time) == (["renamed"], START + 101, START + 105)


def test_message_variants_do_not_crowd_out_new_error() -> None:
    flood = [line(f"failed to sync service {name}", "EOF") for name in words(2 * MAX_GROUPS)]
    digest = digest_of([*flood, line("failed to sync service web", "no space left on device")])
    assert len(digest.groups) == MAX_VARIANTS + 2
    assert (digest.groups[-1].error_class, digest.overflow) == ("disk-full", 0)


def test_full_digest_keeps_a_fatal_line_and_counts_the_rest() -> None:
    warnings = [line(f"{name} is slow", level=Level.WARN) for name in words(MAX_GROUPS + 50)] * 2
    digest = digest_of([*warnings, line("giving up", level=Level.FATAL)])
    assert len(digest.groups) == MAX_GROUPS
    assert digest.groups[-1].example.message == "giving up"
    assert sum(group.count for group in digest.groups) + digest.overflow == len(warnings) + 1


def test_servers_per_group_are_limited() -> None:
    (group,) = digest_of(line("failed", server=name) for name in words(100)).groups
    assert (group.count, len(group.servers), group.has_more_servers) == (100, MAX_SOURCES, True)


def test_startup_banner_is_not_an_error(tmp_path: Path) -> None:
    log = tmp_path / "vault.log"
    log.write_text(
        '   Listener 1: tcp (addr: "10.0.0.1:8200", tls: "disabled")\n'
        "2024-03-20T10:00:00.000Z [ERROR] core: something new\n"
    )
    assert [group.example.number for group in read_logs([str(log)]).digest.groups] == [2]
