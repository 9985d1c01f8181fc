"""Parse the step that runs a user's command."""

from collections.abc import Sequence
from typing import Final

from raftsim.scenario.language import schema as schemas
from raftsim.scenario.language.argument_types import Duration, Servers
from raftsim.scenario.language.bound_names import Names
from raftsim.scenario.language.read_comparisons import comparison
from raftsim.scenario.language.step_table import StepMethods, waiting_step, within
from raftsim.scenario.language.yaml_fields import Block, Field
from raftsim.scenario.model.operator_calls import REFERENCE
from raftsim.scenario.steps.exec_command import Exec
from raftsim.server.faults.message_match import Comparison

_ARGUMENT: Final = {"type": ["string", "number", "boolean"]}


def _exec(block: Block, field: Field, names: Names) -> Exec:
    words = tuple(_word(item, names) for item in field.one_or_more())
    if not words or not words[0].strip():
        raise field.problem("'exec' requires a command")
    return Exec(
        command=words if field.is_sequence else words[0],
        exit_code=block.get("exit_code", comparison, Comparison("==", 0)),
        via=block.get("via", names.selector, None),
        wait=block.get("wait", Field.boolean, default=True),
        within_s=within(block),
        name=block.get("as", names.new_command, None),
    )


def _word(field: Field, names: Names) -> str:
    """Parse a command line or one argument. A number or a keyword such as `true` is taken as it's written."""
    if field.is_mapping or field.is_sequence:
        raise field.problem(f"expected a command in quotes, or a list of its arguments, got {field.show()}")
    for reference in REFERENCE.finditer(field.word):
        if not names.is_kept(reference[1]):
            names.require_known(field, reference[1])
    return field.word


class CommandSteps(StepMethods):
    """Steps that run a user's programs."""

    @waiting_step(_exec, schemas.one_of(schemas.TEXT, schemas.list_of(_ARGUMENT)))
    def exec(
        self,
        command: str | Sequence[str],
        *,
        exit_code: int | str = 0,
        via: Servers | None = None,
        wait: bool = True,
        within: Duration | None = None,
        as_: str | None = None,
    ) -> None:
        """Run a command with the cluster's environment, and check its exit code. Requires live servers."""
