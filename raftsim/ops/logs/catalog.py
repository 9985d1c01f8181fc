"""The catalog of known log messages, their causes, and the repairs. Each product has its own files.

A `[[message]]` has these keys. The first message that applies to a line wins.

- `pattern` is a case-insensitive regular expression. It's searched in the message, its `key=value` fields, and the
  inner error. It needs at least eight literal characters in a row. Its named groups become template values, and the
  group `peer` identifies the server that the line is about. A value that starts or ends inside a token is ignored.
- `role` is "cause", "symptom" (a real problem whose cause is elsewhere or in the inner error), or "noise".
- `cause` and `confidence` are for the role "cause". Use "proven" only if no other situation writes this line.
  With the confidence "symptom", the inner error can replace the cause. The cause "fatal" means that the server exits,
  even if another message wins.
- `activity` completes "SERVER can't ..." for a symptom. `class` optionally classifies the symptom.
- `note` explains why noise is harmless.
- `errors` limits the message to lines whose inner error has one of these classes. Without it, a likely cause doesn't
  apply to a line whose inner error has its own explanation, such as a full disk or a lost leader.
- `subject` is whose problem it is: "self" (the default), "peer", or "cluster".
- `ended_by` matches a later line from the same server that shows that the problem has ended.

A `[cause.ID]` has these keys. A product can redefine a cause from causes.toml.

- `class` is a value of `Cause` in ops/why/findings.py.
- `peripheral` marks a problem that clusters live with, such as a client's bad token. It never explains an outage.
- `summary` is a template that can use `{server}`, `{peer}`, and the named groups.
- `details` lists more sentences. Each one is shown only if all of its placeholders have values.
- `steps` lists the repair steps. An item can also be the name of a `[repair.NAME]`, which has only `steps`.
- `scenario` has the steps that reproduce the cause when the leader is named `old`, and `cluster` has their settings.

A step has a `description` and optionally a `command`, a `condition` that completes "Only if ...", and `destructive`.
Its templates can also use the product's commands, which diagnosis/advice.py lists. `distributions` limits a step to
servers that run in one of those distributions, where "" means none. Without that key, the step's command is only for
servers outside any distribution, and the others get just the description. `procedure` lists operations from the
product's facts whose instructions follow the step.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Final

from raftsim.ops.logs.inner_errors import ErrorClass
from raftsim.ops.why.findings import Cause, Confidence, Step
from raftsim.products.procedures import Operation

FATAL_CAUSE: Final = "fatal"


class Role(StrEnum):
    CAUSE = "cause"
    SYMPTOM = "symptom"
    NOISE = "noise"


class Subject(StrEnum):
    SELF = "self"
    PEER = "peer"
    CLUSTER = "cluster"


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class Message:
    """A known log message. `literal` is lowercase text that every matching line contains."""

    pattern: re.Pattern[str]
    literal: str
    role: Role
    cause: str = ""
    confidence: Confidence = Confidence.SYMPTOM
    errors: frozenset[ErrorClass] = frozenset()
    subject: Subject = Subject.SELF
    activity: str = ""
    category: Cause | None = None
    note: str = ""
    ended_by: re.Pattern[str] | None = None


@dataclass(frozen=True, slots=True)
class StepTemplate:
    """A repair step with placeholders. `distributions` is None if the step doesn't list any.

    `is_generic` is true if the step doesn't come from a product's catalog.
    """

    step: Step
    distributions: tuple[str, ...] | None = None
    procedure: tuple[Operation, ...] = ()
    is_generic: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class KnownCause:
    """A cause's description and repair. A string in `steps` is the name of a shared repair."""

    id: str
    category: Cause
    summary: str
    is_peripheral: bool = False
    details: tuple[str, ...] = ()
    steps: tuple[StepTemplate | str, ...] = ()
    scenario: str = ""
    cluster: Mapping[str, object] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Catalog:
    """Everything that's known about one product's logs."""

    messages: tuple[Message, ...]
    causes: Mapping[str, KnownCause]
    repairs: Mapping[str, tuple[StepTemplate, ...]]
