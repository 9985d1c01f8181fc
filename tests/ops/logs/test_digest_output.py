"""Format the digest as text and JSON."""

from raftsim.ops.logs.catalog import Role
from raftsim.ops.logs.digest import MAX_GROUPS, Digest
from raftsim.ops.logs.digest_output import digest_json, digest_text, has_problems
from raftsim.ops.logs.log_line import Level
from tests.ops.logs.digests import digest_of, line, words


def test_text_has_a_section_for_each_kind_of_line() -> None:
    digest = digest_of(
        [
            (line("no checks", level=Level.WARN), Role.NOISE),
            line("pod failed", own=False),
            line("write failed", "no space left on device"),
            line("write failed", "no space left on device", server="n2"),
        ]
    )
    assert digest_text(digest).splitlines() == [
        "Warnings and errors, most important first:",
        "  2 errors on n1, n2, 2023-11-14 22:13:23 to 22:13:24 (disk full)",
        "    n1.log:3: write failed: error=no space left on device",
        "",
        "Logged by other programs, so possibly unrelated:",
        "  1 error on n1, 2023-11-14 22:13:22",
        "    n1.log:2: pod failed",
        "",
        "Usually harmless on their own:",
        "  1 warning on n1, 2023-11-14 22:13:21",
        "    n1.log:1: no checks",
    ]


def test_omitted_groups_and_overflow_are_reported() -> None:
    digest = digest_of(line(f"{name} failed") for name in words(MAX_GROUPS + 7))
    assert "Not shown: 980 more groups with 980 lines. Use -json" in digest_text(digest)
    assert "(7 lines)" in digest_text(digest)
    document = digest_json(digest)
    assert (len(document["Groups"]), document["Overflow"]) == (MAX_GROUPS, 7)


def test_control_characters_never_reach_the_terminal() -> None:
    assert "\x1b" not in digest_text(digest_of([line("\x1b[2Jfailed", server="\x1b[2J")]))


def test_noise_alone_is_not_a_problem() -> None:
    assert digest_text(Digest()) == ""
    assert not has_problems(digest_of([(line("no checks"), Role.NOISE)]))
    assert has_problems(digest_of([line("something new")]))
