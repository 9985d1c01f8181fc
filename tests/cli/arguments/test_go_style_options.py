"""Go-style option parsing, and help layout."""

from pathlib import Path
from typing import Any

import click
import pytest
from click.testing import CliRunner

from raftsim.cli.arguments.go_style_options import GoCommand, GoGroup, Lazy, UnknownCommand, option
from raftsim.cli.printing import help_text


@click.command("probe", cls=GoCommand)
@option("json", dest="as_json", help="Boolean.")
@option("peer-id", "id", value="<id>", help="Text.")
@option("count", value="N", type=int, envvar="PROBE_COUNT", help="Number.")
@option("set", value="k=v", dest="settings", multiple=True, help="Repeated.")
@option("out", value="<path>", help="Path.")
@click.argument("words", metavar="<word>...", nargs=-1)
def probe(**found: Any) -> Any:
    return found


def read(*args: str) -> dict[str, Any]:
    with probe.make_context("probe", list(args)) as ctx:
        found = probe.invoke(ctx)
        assert isinstance(found, dict)
        return found


def usage_error(*args: str) -> str:
    with pytest.raises(click.UsageError) as caught:
        read(*args)
    return caught.value.format_message()


def test_defaults() -> None:
    assert read() == {"as_json": False, "peer_id": None, "count": None, "settings": (), "out": None, "words": ()}


@pytest.mark.parametrize("word", ["-json", "--json", "-json=1", "-json=t", "--json=TRUE", "-json=True", "-json=T"])
def test_boolean_true_forms(word: str) -> None:
    assert read(word)["as_json"] is True


@pytest.mark.parametrize("word", ["-json=0", "-json=f", "--json=false", "-json=FALSE", "-json=False", "-json=F"])
def test_boolean_false_forms(word: str) -> None:
    assert read("-json", word)["as_json"] is False


def test_boolean_does_not_consume_the_next_argument() -> None:
    assert read("-json", "false") == {**read("-json"), "words": ("false",)}


@pytest.mark.parametrize("args", [["-peer-id=a=b"], ["--peer-id=a=b"], ["-peer-id", "a=b"], ["--id", "a=b"]])
def test_option_value_forms(args: list[str]) -> None:
    assert read(*args)["peer_id"] == "a=b"


def test_value_may_look_like_an_option() -> None:
    assert read("-peer-id", "-json") == {**read(), "peer_id": "-json"}
    assert read("-peer-id", "-help")["peer_id"] == "-help"


def test_empty_value_is_preserved() -> None:
    assert read("-peer-id=")["peer_id"] == ""


def test_empty_value_uses_the_default_except_for_name() -> None:
    @click.command("settings", cls=GoCommand)
    @option("region", value="R", envvar="PROBE_REGION", default="", help="")
    @option("config", value="PATH", multiple=True, help="")
    @option("level", value="L", default="INFO", help="")
    @option("out", value="O", type=click.Choice(["hcl"]), help="")
    @option("name", value="N", default="default", help="")
    def settings(**found: Any) -> None:
        assert found == {"region": "eu", "config": ("a",), "level": "INFO", "out": None, "name": ""}

    args = ["-region=", "-config=", "-config=a", "-level", "", "-out=", "-name="]
    assert CliRunner().invoke(settings, args, env={"PROBE_REGION": "eu"}, catch_exceptions=False).exit_code == 0


def test_tilde_is_expanded_only_in_paths(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("HOME", "/home/me")
    assert read("-out=~/a/", "-peer-id=~/a", "~/a") == {
        **read(),
        "out": "/home/me/a/",
        "peer_id": "~/a",
        "words": ("~/a",),
    }
    (tmp_path / "~").mkdir()  # earlier versions made it
    assert read("-out=~")["out"] == "~"


def test_last_value_wins_unless_the_option_is_repeatable() -> None:
    assert read("-count=1", "-count", "2", "-set=a=1", "--set", "b=2") == {
        **read(),
        "count": 2,
        "settings": ("a=1", "b=2"),
    }


def test_options_can_be_interspersed_until_double_dash() -> None:
    assert read("a", "-count=3", "-", "--", "-json", "--", "b") == {
        **read(),
        "count": 3,
        "words": ("a", "-", "-json", "--", "b"),
    }


def test_option_overrides_the_environment(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PROBE_COUNT", "7")
    assert read()["count"] == 7
    assert read("-count=8")["count"] == 8


@pytest.mark.parametrize(
    ("args", "message"),
    [
        (["-jsn"], "flag provided but not defined: -jsn (did you mean -json?)"),
        (["--zzz=1"], "flag provided but not defined: -zzz"),
        (["-json=maybe"], 'invalid boolean value "maybe" for -json'),
        (["-json="], 'invalid boolean value "" for -json'),
        (["-peer-id"], "flag needs an argument: -peer-id"),
        (["-count=x"], "Invalid value for -count: 'x' is not a valid integer."),
    ],
)
def test_invalid_option_errors(args: list[str], message: str) -> None:
    assert usage_error(*args) == message


@pytest.mark.parametrize(
    ("arguments", "args", "message"),
    [
        ([], ["x"], "This command takes no arguments"),
        (["<a>"], [], "This command takes one argument: <a>"),
        (["<a>"], ["x", "y"], "This command takes one argument: <a>"),
        (["<a>", "<b>"], ["x"], "This command takes two arguments: <a> <b>"),
        (["[<a>]"], ["x", "y"], "This command takes either no arguments or one: [<a>]"),
        (["[<a>]", "[<b>]"], ["x", "y", "z"], "This command takes at most two arguments: [<a>] [<b>]"),
        (["<a>", "<b>..."], [], "This command takes at least one argument: <a> <b>..."),
    ],
)
def test_argument_count_errors(arguments: list[str], args: list[str], message: str) -> None:
    params: list[click.Parameter] = [
        click.Argument(
            [f"p{i}"],
            metavar=name,
            nargs=-1 if name.endswith("...") else 1,
            required=name[0] == "<" and "..." not in name,
        )
        for i, name in enumerate(arguments)
    ]
    command = GoCommand("probe", params=params, callback=lambda **_: None)
    with pytest.raises(click.UsageError) as caught:
        command.make_context("probe", args)
    assert caught.value.format_message() == message


def test_lazy_command_is_imported_on_its_first_use() -> None:
    group = GoGroup("top", lazy={"probe": Lazy(f"{__name__}:probe", "Probe")})
    with group.make_context("top", ["probe", "-count=1", "x"]) as ctx:
        assert group.invoke(ctx) == {**read(), "count": 1, "words": ("x",)}


def test_group_accepts_aliases_but_not_unknown_commands() -> None:
    group = GoGroup("top", commands={"probe": probe}, aliases={"poke": "probe"})
    with group.make_context("top", ["poke"]) as ctx:
        assert group.invoke(ctx) == read()
    with pytest.raises(UnknownCommand, match='Unknown command "xyz"'), group.make_context("top", ["xyz"]) as ctx:
        group.invoke(ctx)


def test_help_wraps_prose_and_preserves_indented_lines() -> None:
    text = """First line
    and second.

      kept   as
      it is
    """
    assert help_text.prose(text) == "  First line and second.\n\n    kept   as\n    it is"


def test_summary_is_the_first_sentence_without_a_period() -> None:
    assert help_text.summary("Do a\n    thing. Well.\n\nMore.") == "Do a thing"
    assert help_text.summary("Do it.\n\nMore.") == "Do it"


def test_long_summary_stays_in_its_column() -> None:
    lines = help_text.commands({"All:": {"a": "word " * 20, "bc": "short"}}).split("\n")
    assert lines[0] == "All:"
    assert lines[1].startswith("    a     word word")
    assert lines[2].startswith("          word")
    assert lines[-1] == "    bc    short"
    assert max(map(len, lines)) <= 80
