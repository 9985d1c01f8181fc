"""Parses YAML text into nodes that keep their lines and columns."""

from __future__ import annotations

import re
from typing import Any, Final

from raftsim.agent.formats.document import Unreadable
from raftsim.agent.formats.yaml import compose_yaml
from raftsim.scenario.language.problems import Mistake, Problem

MAX_DEPTH: Final = 16
_PAIR: Final = re.compile("[\ud800-\udbff][\udc00-\udfff]")


def compose(text: str) -> Any:
    """The root node of the one YAML document in `text`, None for empty text. Raises Mistake."""
    try:
        root = compose_yaml(text, "a scenario", MAX_DEPTH)
    except Unreadable as error:
        raise Mistake(Problem(error.line or 1, error.column, str(error))) from None
    if root is not None:
        _mend(root)
    return root


def _mend(node: Any) -> None:
    """Mend two results of the parser in this node and all below it."""
    if node.id == "scalar":
        # Decode `\ud83d\ude00` to one character, as in JSON. YAML reads it as two.
        node.value = _PAIR.sub(lambda pair: pair[0].encode("utf-16", "surrogatepass").decode("utf-16"), node.value)
    elif node.id == "sequence":
        for item in node.value:
            _mend(item)
    else:
        for key, value in node.value:
            if value.id == "scalar" and not value.value and value.style is None:
                value.start_mark = key.end_mark  # the parser places it at the next token, often in another line
            _mend(key)
            _mend(value)
