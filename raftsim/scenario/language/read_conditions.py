"""Parse conditions from YAML."""

from collections.abc import Callable

from raftsim.raft.roles import CANDIDATE, FOLLOWER, LEADER, PRE_CANDIDATE
from raftsim.scenario.language import schema as schemas
from raftsim.scenario.language.bound_names import Names
from raftsim.scenario.language.problems import FieldError
from raftsim.scenario.language.read_clients import CLAUSE_KEYS, client_clauses
from raftsim.scenario.language.read_comparisons import comparison, number
from raftsim.scenario.language.read_final_checks import FINAL_CHECK_KEYS, final_checks_of
from raftsim.scenario.language.schema import ALIASES, Schema, enum_of, object_with, one_of, one_or_list
from raftsim.scenario.language.yaml_fields import Block, Field
from raftsim.scenario.model import conditions as model
from raftsim.scenario.model.conditions import NUMBERS, Clause, Condition, Number, Unchanged
from raftsim.scenario.model.selectors import Selector
from raftsim.server.faults.message_match import Comparison

ROLES = (FOLLOWER, PRE_CANDIDATE, CANDIDATE, LEADER)
KEYS = {
    "leader": schemas.SELECTOR,
    "not": schemas.SELECTORS,
    "node": schemas.SELECTOR,
    "role": one_or_list(enum_of(ROLES)),
    "converged": schemas.TRUE,
    "held": one_of(schemas.TEXT, {"type": "object", "additionalProperties": schemas.COMPARISON}),
    "exited": schemas.NAME,
    **dict.fromkeys(NUMBERS, schemas.COMPARISON),
    **CLAUSE_KEYS,
}
MAX_CONDITIONS = 32


def conditions(field: Field, names: Names, *, final: bool = False, unchanged: bool = False) -> tuple[Condition, ...]:
    """Parse a condition or a list of conditions.

    `final` allows final checks, and `unchanged` allows the keyword `unchanged` as the value of a numeric field.
    """
    if not field.is_sequence:
        return (condition(field, names, final=final, unchanged=unchanged),)
    parsed = []
    for item in field.items("conditions"):
        try:
            parsed.append(condition(item, names, final=final, unchanged=unchanged))
        except FieldError as error:
            field.problems.append(error.problem)
    if not 0 < len(parsed) <= MAX_CONDITIONS and not field.problems:
        raise field.problem(f"expected 1 to {MAX_CONDITIONS} conditions, got {len(parsed)}")
    return tuple(parsed)


def condition(field: Field, names: Names, *, final: bool = False, unchanged: bool = False) -> Condition:
    """Parse a single condition, which is a mapping whose keys must all hold."""
    block = field.block("a condition", (*KEYS, *FINAL_CHECK_KEYS), ALIASES)
    if not final:
        for key in sorted(set(FINAL_CHECK_KEYS) & set(block.entries)):
            block.entries[key][0].note(f"{key!r} is only allowed in 'check' and 'expect'")
    server = block.get("node", names.stable_selector, None)
    clauses = [*_leader(block, names), *_role(block, server), *_converged(block), *_held(block, names)]
    clauses += block.get("exited", lambda value: [model.Exited(names.command(value))], [])
    clauses += client_clauses(block, names)
    if "acked" in block and "client" not in block and not final:
        block.entries["acked"][0].note("'acked' requires 'client' in this step, to specify a client group")
    unchanged_clauses = []
    for name in NUMBERS:
        clause = block.get(name, _number(name, server, names, unchanged=unchanged), None)
        if isinstance(clause, Unchanged):
            unchanged_clauses.append(clause)
        elif clause is not None:
            clauses.append(clause)
    final_checks = final_checks_of(block, server, names) if final else []
    if not (clauses or unchanged_clauses or final_checks or field.problems):
        raise field.problem("a condition must have something to check")
    return Condition(field.render(), field.line, tuple(clauses), tuple(unchanged_clauses), tuple(final_checks))


def _leader(block: Block, names: Names) -> list[Clause]:
    excluded = block.get("not", lambda field: tuple(names.stable_selector(item) for item in field.items("'not'")), ())
    word = block.get("leader", Field.text, None)
    if excluded and word != "one":
        block.entries["not"][0].note("'not' is only allowed with 'leader: one'")
    if word == "one":
        return [model.OneLeader(excluded)]
    if word == "none":
        return [model.NoLeader()]
    selector = None if word is None else block.get("leader", names.stable_selector, None)
    return [] if selector is None else [model.LeaderIs(selector)]


def _role(block: Block, server: Selector | None) -> list[Clause]:
    roles = block.get("role", lambda field: tuple(item.choice(ROLES) for item in field.one_or_more()), None)
    if roles is None:
        return []
    if server is None:
        if "node" not in block:
            block.entries["role"][0].note("'role' requires 'node' to specify a server")
        return []
    return [model.Role(server, roles)]


def _converged(block: Block) -> list[Clause]:
    converged = block.get("converged", Field.boolean, None)
    if converged is False:
        block.entries["converged"][1].note("'converged' only accepts true")
    return [model.Converged()] if converged else []


def _held(block: Block, names: Names) -> list[Clause]:
    """Parse `held: {stale: ">= 3"}`, or `held: stale`, which means at least one message."""

    def read(field: Field) -> list[Clause]:
        if not field.is_mapping:
            return [model.Held(names.hold(field), Comparison(">=", 1))]
        pairs = field.pairs("'held'", '{stale: ">= 2"}')
        return [model.Held(names.hold(key), comparison(value)) for key, value in pairs]

    return block.get("held", read, [])


def _number(
    name: str, server: Selector | None, names: Names, *, unchanged: bool
) -> Callable[[Field], Number | Unchanged]:
    def read(field: Field) -> Number | Unchanged:
        if field.node.value != "unchanged":
            return Number(server, name, number(field, names))
        if not unchanged:
            raise field.problem(
                "'unchanged' is only allowed in 'throughout', where it refers to the value at the start of the step"
            )
        return Unchanged(server, name)

    return read


def condition_schema(*, final: bool) -> Schema:
    keys = {**KEYS, "acked": one_of(schemas.COMPARISON, {"const": "present"}), **FINAL_CHECK_KEYS} if final else KEYS
    return {**object_with(keys | {alias: keys[key] for alias, key in ALIASES.items()}), "minProperties": 1}
