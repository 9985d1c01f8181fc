"""`raftsim guide` shows the pages in docs/ in a terminal."""

import re
from pathlib import Path

import pytest

import raftsim
from raftsim.base import manual
from raftsim.cli.command_tree import OVERVIEW
from raftsim.cli.main import main
from raftsim.cli.printing import markdown_text
from raftsim.scenario.library import names

TOPICS = manual.topics()


def test_index_lists_every_topic_once(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["guide"]) == 0
    listed = re.findall(r"^  ([a-z0-9-]+)", capsys.readouterr().out, re.MULTILINE)
    assert sorted(listed) == sorted(TOPICS)


def test_index_starts_with_the_same_groups_as_the_help() -> None:
    assert list(manual.sections())[:4] == ["Start here:", *OVERVIEW]


def test_page_is_rendered_as_plain_text() -> None:
    text = """\
# Turn *it* on

Read [the other page](other.md#part) and [a file](../x.txt), **now**. This line is
long enough.

- one
- two, which goes
  on

1. first

| a | b |
|---|---|
| `x \\| y` | This cell is too long to fit on a single line. |

```yaml file=my.yaml
name: [x](y.md)

# no title
```

## End
"""
    assert (
        markdown_text.render(text, {"other": Path("other.md")}, 40)
        == """\
Turn it on
==========

Read the other page
(raftsim guide other#part) and a file,
now. This line is long enough.

- one
- two, which goes on

1. first

a        b
----------------------------------------
`x | y`  This cell is too long to fit on
         a single line.

my.yaml:
    name: [x](y.md)

    # no title

End
---
"""
    )


@pytest.mark.parametrize("topic", TOPICS)
def test_every_topic_renders(topic: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["guide", topic]) == 0
    title, line, *rest = capsys.readouterr().out.splitlines()
    assert line == "=" * len(title)
    assert not [part for part in rest if part.startswith("|") or "<!--" in part]
    source = " ".join(TOPICS[topic].read_text().split())
    too_wide = [" ".join(part.split()) for part in rest if len(part) > 80]
    assert not [part for part in too_wide if part not in source], "only code can be too wide"


def shown(words: str, capsys: pytest.CaptureFixture[str]) -> str:
    """Return the title of the page or section that `raftsim guide` opens, or its list of matching pages."""
    assert main(["guide", *words.split()]) == 0
    out = capsys.readouterr().out
    return out if out.startswith("Pages matching") else out.partition("\n")[0]


def test_partial_topic_name_matches(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["guide", "quorum-loss"]) == 0
    out = capsys.readouterr().out
    assert out.startswith("Recover from quorum loss\n=")
    assert out.endswith("\nTry it: raftsim run lost-quorum -watch\n")
    for topic, error in (
        ("scenario-langauge", "did you mean scenario-language?"),
        ("xyz", "no pages match 'xyz'"),
    ):
        assert main(["guide", topic]) == 1
        assert error in capsys.readouterr().err


@pytest.mark.parametrize(
    ("words", "title"),
    [
        # an operator
        ("something is wrong", "Troubleshoot a cluster"),
        ("disk full", "Disk full"),
        ("no leader", "No leader"),
        ("replace a server", "Replace a server"),
        ("upgrade", "Restart or upgrade every server"),
        ("backup", "Back up and restore"),
        # a teacher, a student
        ("lecture", "Teach Raft"),
        ("figure 8", "Learn Raft by breaking it"),
        ("write raft", "Write your own Raft"),
        # an engineer who tests a program
        ("pytest", "Test your client"),
        ("virtual time", "Test a program in virtual time"),
        # a protocol engineer
        ("shrink", "Sweep seeds and shrink failures"),
        ("linearizability", "Check a history for linearizability"),
    ],
)
def test_search_terms_open_the_matching_page(words: str, title: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert shown(words, capsys) == title


@pytest.mark.parametrize(
    ("words", "title"),
    [
        ("turn-on-tls#replace-a-certificate", "Replace a certificate"),
        ("extensions-api#Server status", "Server status"),
        ("configuration#introduce-a-key", "Introduce a key"),  # on another page
    ],
)
def test_link_opens_its_section(words, title, capsys) -> None:
    assert shown(words, capsys) == title


def test_multiple_matches_are_listed(capsys: pytest.CaptureFixture[str]) -> None:
    assert "\n  script-a-failover-in-shell " in shown("script failover", capsys)


def test_single_section_is_shown(capsys: pytest.CaptureFixture[str]) -> None:
    for words in ("templates", "commands#templates"):
        assert main(["guide", words]) == 0
        out = capsys.readouterr().out
        assert out.startswith("Templates\n---------\n")
        assert "General options" not in out


def test_guides_and_scenarios_refer_to_each_other(capsys: pytest.CaptureFixture[str]) -> None:
    """Pages that include a test refer to bundled scenarios. tests/docs runs the commands on each page."""
    linked = {topic: manual.scenarios_of(path) for topic, path in TOPICS.items()}
    assert {name for found in linked.values() for name in found} <= set(names())
    with_a_test = [topic for topic, path in TOPICS.items() if "\n## Rehearse it\n" in path.read_text()]
    assert with_a_test == [topic for topic, found in linked.items() if found]
    assert main(["show", "remove-dead-peer"]) == 0
    assert capsys.readouterr().out.endswith("\nRead more: raftsim guide change-membership\n")


def test_hints_refer_to_existing_topics() -> None:
    sources = Path(raftsim.__path__[0]).rglob("*.py")
    named = {name for path in sources for name in re.findall(r"raftsim guide ([a-z][a-z-]+)", path.read_text())}
    assert "recover-from-quorum-loss" in named
    assert named - TOPICS.keys() == {"disk"}  # the example of a search


def test_indented_code_keeps_its_lines() -> None:
    page = "Options:\n\n    -a=N  One.\n    -b    Two.\n"
    assert markdown_text.render(page, {}, 80) == page


def test_block_quote_keeps_its_marker_on_every_line() -> None:
    page = "> **Careful.** This note is\n> longer than one line.\n"
    assert markdown_text.render(page, {}, 30) == "> Careful. This note is longer\n> than one line.\n"


def test_hidden_setup_is_not_shown(capsys: pytest.CaptureFixture[str]) -> None:
    assert "cluster node kill" in TOPICS["recover-from-quorum-loss"].read_text()
    assert main(["guide", "recover-from-quorum-loss"]) == 0
    assert not re.search(r"<!--|-->|wait_for_catch_up|node wipe \$name", capsys.readouterr().out)


def test_repair_guide_starts_with_the_repair(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["guide", "recover-from-quorum-loss"]) == 0
    assert "    raftsim cluster recover" in capsys.readouterr().out.splitlines()[:12]


def test_commands_and_python_can_be_copied() -> None:
    command = "raftsim run leader-crash -seed=1 -trace=a-long-name.jsonl \\"
    page = f"```console\n$ {command}\n>   -json\n```\n\n```python\nif x:\n    y()\n```\n"
    rule = "-" * 40
    assert markdown_text.render(f"Run:\n{page}", {}, 40).splitlines() == [
        "Run:",
        f"    $ {command}",
        "        -json",
        "",
        rule,
        "if x:",
        "    y()",
        rule,
    ]


def test_color_keeps_the_code_intact(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["guide", "write-your-own-raft", "-force-color"]) == 0
    colored = capsys.readouterr().out
    assert "\x1b[35mclass\x1b[0m" in colored
    plain = re.sub(r"\x1b\[[\d;]*m", "", colored)
    blocks = re.findall(r"```python.*?\n(.*?)```", manual.visible_text(TOPICS["write-your-own-raft"]), re.DOTALL)
    assert blocks
    assert all(block in plain for block in blocks)
