"""Parse YAML text into nodes that retain their line and column numbers."""

import re
from typing import Any, Final

from raftsim.agent.formats.document import Unreadable
from raftsim.agent.formats.yaml import compose_yaml
from raftsim.base.input.yaml_values import position_beyond
from raftsim.scenario.language.problems import FieldError, Problem

MAX_DEPTH: Final = 16
MAX_VALUES: Final = 1_500_000  # The longest swarm plans have about a third of this. Scenario files are smaller.
_PAIR: Final = re.compile("[\ud800-\udbff][\udc00-\udfff]")


def compose(text: str) -> Any:
    """Return the root node of the single YAML document in `text`, or None if it's empty.

    Raises FieldError if the YAML is malformed.
    """
    if len(text) > MAX_VALUES // 2 and (position := position_beyond(text, MAX_VALUES)) is not None:
        raise FieldError(Problem.after(text[:position], f"more than {MAX_VALUES:,} keys and values"))
    try:
        root = compose_yaml(text, "a scenario", MAX_DEPTH, MAX_VALUES)
    except Unreadable as error:
        raise FieldError(Problem(error.line or 1, error.column, str(error))) from None
    if root is not None:
        _fix_up(root)
    return root


def _fix_up(node: Any) -> None:
    """Work around two parser quirks in this node and its descendants."""
    if node.id == "scalar":
        # Decode `\ud83d\ude00` as a single character, as JSON does. YAML reads it as two.
        node.value = _PAIR.sub(lambda pair: pair[0].encode("utf-16", "surrogatepass").decode("utf-16"), node.value)
    elif node.id == "sequence":
        for item in node.value:
            _fix_up(item)
    else:
        for key, value in node.value:
            if value.id == "scalar" and not value.value and value.style is None:
                # The parser positions an empty value at the next token, which is often on another line.
                value.start_mark = key.end_mark
            _fix_up(key)
            _fix_up(value)
