"""Parse final checks such as `linearizable`, which are only allowed in `check` and `expect`."""

from collections.abc import Callable
from typing import Final

from raftsim.scenario.language import schema as schemas
from raftsim.scenario.language.bound_names import Names
from raftsim.scenario.language.read_operator_steps import request
from raftsim.scenario.language.schema import Schema, enum_of, object_with, one_of
from raftsim.scenario.language.yaml_fields import Block, Field
from raftsim.scenario.model import conditions as model
from raftsim.scenario.model.selectors import Selector
from raftsim.scenario.model.target import Action
from raftsim.scenario.steps import final_checks as at_end

_ENABLED: Final[Schema] = {"enum": [True, "ok"]}
FINAL_CHECK_KEYS: Final = {
    "linearizable": one_of(_ENABLED, object_with({"since": schemas.NAME}, required=("since",))),
    "exactly_once": _ENABLED,
    "committed_survives": one_of(_ENABLED, object_with({"on": schemas.SELECTOR}, required=("on",))),
    "fresh_write": _ENABLED,
    "fresh_read": _ENABLED,
    "disturbs": enum_of(("none",)),
    "config_overlap": _ENABLED,
    "peers_json": enum_of(("consumed",)),
    "operator": schemas.reference("request"),
    "status": schemas.STATUS,
    "body": schemas.BODY,
}


def final_checks_of(block: Block, server: Selector | None, names: Names) -> list[Action]:
    """Parse the final checks in a condition."""
    readers: dict[str, Callable[[Field], Action]] = {
        "linearizable": lambda value: _linearizable(value, names),
        "exactly_once": _flag(at_end.ExactlyOnce()),
        "committed_survives": lambda value: _survives(value, names),
        "fresh_write": _flag(at_end.FreshWrite()),
        "fresh_read": _flag(at_end.FreshRead()),
        "disturbs": lambda value: _disturbs(value, server),
        "config_overlap": _flag(at_end.Watched("configuration safety")),
        "peers_json": _consumed,
        "operator": lambda value: model.OperatorResponseCheck(request(block, value, names)),
    }
    if "client" not in block:  # With `client`, `acked` counts acknowledged operations instead.
        readers["acked"] = _present
    for key in {"status", "body"} & set(block.entries):
        if "operator" not in block:
            block.entries[key][0].note(
                f"{key!r} is only allowed with 'operator', because it checks the response to that request"
            )
    checks = [block.get(key, read, None) for key, read in readers.items()]
    return [final_check for final_check in checks if final_check is not None]


def _present(field: Field) -> Action:
    field.choice(("present",))
    return at_end.Durable()


def _consumed(field: Field) -> Action:
    field.choice(("consumed",))
    return at_end.Consumed()


def _flag(final_check: Action) -> Callable[[Field], Action]:
    """Return a parser for a key that only accepts `true` or `ok`."""

    def read(field: Field) -> Action:
        if field.node.value != "ok" and not field.boolean():
            raise field.problem("this key only accepts true")
        return final_check

    return read


def _linearizable(field: Field, names: Names) -> Action:
    if not field.is_mapping:
        return _flag(at_end.Linearizable())(field)
    return at_end.Linearizable(field.block("'linearizable'", ("since",)).require("since", names.mark, None))


def _survives(field: Field, names: Names) -> Action:
    if not field.is_mapping:
        return _flag(at_end.Durable())(field)
    return at_end.Durable(field.block("'committed_survives'", ("on",)).require("on", names.stable_selector, None))


def _disturbs(field: Field, server: Selector | None) -> Action:
    field.choice(("none",))
    if server is None:
        raise field.problem("'disturbs' requires 'node' to specify a server")
    return at_end.Undisturbed(server, field.problems.election_s * 3)
