"""Turns the keys of a scenario's fault steps into options, and parses their values as a scenario file would."""

from collections.abc import Callable, Mapping
from typing import Any, Final

import click

from raftsim.base.errors import Failure
from raftsim.base.quoting import quoted
from raftsim.cli.arguments.go_style_options import option
from raftsim.faults.parameters import Choice, Duration, Integer, Number, Parameter
from raftsim.local_cluster.cluster import FOLLOWER, LocalCluster
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.membership import selectable
from raftsim.scenario.language.fault_parameters import FOREVER
from raftsim.scenario.language.problems import FieldError
from raftsim.scenario.language.yaml_fields import Field, Notes
from raftsim.scenario.language.yaml_parser import compose

Decorator = Callable[[Any], Any]

ALL: Final = "all"
SERVERS_HELP: Final = "a server name, 'leader', 'follower', 'followers', 'all', or a comma-separated list"


def flag(key: str) -> str:
    return f"-{key.replace('_', '-')}"


def key_option(key: str, value: str, help: str) -> Decorator:
    """Declare the option for a step's key. Without a placeholder in `value`, the option is a boolean."""
    return option(flag(key).removeprefix("-"), value=value, help=help)


def parameter_option(parameter: Parameter, summary: str) -> Decorator:
    text = parameter.help or summary
    match parameter:
        case Duration(may_be_infinite=True):
            return key_option(parameter.key, f"TIME|{FOREVER}", text)
        case Duration():
            return key_option(parameter.key, "TIME", text)
        case Integer() | Number():
            return key_option(parameter.key, "N", text)
        case Choice():
            return key_option(parameter.key, "|".join(parameter.options), text)
    return key_option(parameter.key, "VALUE", text)


def given_options(options: Mapping[str, str | bool | None]) -> dict[str, str]:
    """Return the text of the options that are set, or "" for a boolean. Raises UsageError if there are none."""
    given = {key: text if isinstance(text, str) else "" for key, text in options.items() if text not in (None, False)}
    if options and not given:
        click.get_current_context().fail(f"Specify at least one of {', '.join(map(flag, sorted(options)))}")
    return given


def parse_value[T](cluster: LocalCluster, key: str, text: str, read: Callable[[Field], T]) -> T:
    """Parse an option's value with one of the scenario language's parsers. Raises Failure."""
    problems = Notes()
    problems.election_s = cluster.plan.spec.election_timeout_min_s
    try:
        value = read(Field(compose(text) or compose('""'), problems))
    except FieldError as error:
        problems.append(error.problem)
    if problems:
        raise Failure(f"invalid value {quoted(text)} for {flag(key)}: {problems[0].text}")
    return value


def select_servers(cluster: LocalCluster, text: str) -> tuple[str, ...]:
    """Return the names of the servers that an argument selects. Raises ClusterError."""
    return tuple(dict.fromkeys(name for word in text.split(",") for name in _select(cluster, word.strip())))


def _select(cluster: LocalCluster, word: str) -> list[str]:
    if word == ALL:
        return list(cluster.nodes)
    if word != "followers":
        return [cluster.select(word).plan.name]
    if followers := [status.name for status in selectable(cluster.status()) if status.role == FOLLOWER]:
        return followers
    raise ClusterError("the cluster currently has no followers")
