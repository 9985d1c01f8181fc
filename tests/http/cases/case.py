"""Reads the contract cases in `*.yaml`: requests to a server in a given state, and the expected responses.

A file is a mapping of names to cases. `<word>` in a request or an expectation is replaced by `Lookup`.

    ask: GET /v1/vars       the request; its body is `send`, or a changed snapshot as `archive` names it (archives.py),
                            or a variable of one item of `long` bytes
    at, to, dialect         the state (states.py; `single`), any | leader | follower, the raft_protocol (3; or [2, 3])
    first                   earlier requests, each with `ask`, and `as`: a name for its response
    meanwhile               requests during the main one; `in` seconds after it starts
    status, has             the status code; headers, `~` for one that must be missing
    text, like, json, part  the body: exact, a regular expression to find, a JSON value, a subset of one (match.py)
    holds                   Python expressions over `body`, `headers` and the names of `first`
    stream                  the body has no end: check the part that arrives within `s` seconds (streams.py)
    within, after           maximum and minimum seconds until the response is complete. Load can delay a live response,
                            so test_response_times.py checks `within` in virtual time, for the state `no-leader`.
                            To show that a query doesn't block, give it a `wait` that's longer than the client's timeout
    eventually              repeat the request until the response is right
    rest_s                  seconds to wait before the request
    waits                   the case takes seconds: it runs in parallel with all others of this kind
    breaks                  the case damages the cluster, which is repaired afterwards
    unasked                 send nothing; the server responds anyway
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, fields, replace
from pathlib import Path
from typing import Any, Final

from ruamel.yaml import YAML

from tests.http.cases.match import TAGS

HERE: Final = Path(__file__).parent
ABSENT: Final = None  # in `has`


@dataclass(frozen=True)
class Step:
    """One request."""

    ask: str
    to: str = "any"
    headers: Mapping[str, str] = field(default_factory=dict)
    send: str | None = None
    archive: str = ""
    long: int | None = None
    status: int | None = None  # expected; None: any
    name: str = ""  # of the response
    in_s: float = 0.0


@dataclass(frozen=True)
class Case:
    id: str
    step: Step
    status: int
    at: str = "single"
    dialect: int = 3
    first: tuple[Step, ...] = ()
    meanwhile: tuple[Step, ...] = ()
    has: Mapping[str, Any] = field(default_factory=dict)
    text: str | None = None
    like: str | None = None
    json: Any = ...
    part: Any = ...
    holds: tuple[str, ...] = ()
    stream: Mapping[str, Any] | None = None
    within: float | None = None
    after: float | None = None
    eventually: bool = False
    waits: bool = False
    rest_s: float = 0
    breaks: bool = False
    unasked: bool = False


_STEP_KEYS: Final = {item.name for item in fields(Step)} - {"name", "in_s"}
_CASE_KEYS: Final = {item.name for item in fields(Case)} - {"id", "step"}


def load(path: Path) -> Iterator[Case]:
    """The cases of one file, one for each raft protocol. Raises ValueError for an invalid case."""
    yaml = YAML(typ="safe", pure=True)
    for tag in TAGS:
        yaml.register_class(tag)
    for name, document in yaml.load(path).items():
        yield from case(f"{path.stem}-{name}", document)


def case(id: str, document: Mapping[str, Any]) -> Iterator[Case]:
    """The case in `document`, once for each raft protocol."""
    unknown = document.keys() - _STEP_KEYS - _CASE_KEYS
    if unknown or not {"ask", "status"} <= document.keys():
        raise ValueError(f"{id}: it has {sorted(unknown)}, which is not known, or no ask or status")
    values = {key: document[key] for key in _CASE_KEYS & document.keys()}
    values["holds"] = _listed(document.get("holds"))
    for key in ("first", "meanwhile"):
        values[key] = tuple(_step(id, item) for item in document.get(key, ()))
    dialects = values.pop("dialect", 3)
    made = Case(id, _step(id, {key: document[key] for key in _STEP_KEYS & document.keys() - {"status"}}), **values)
    for dialect in dialects if isinstance(dialects, list) else [dialects]:
        yield replace(made, id=id if dialect == 3 else f"{id}@{dialect}", dialect=dialect)


def _step(id: str, document: Mapping[str, Any]) -> Step:
    values = dict(document)
    values["name"], values["in_s"] = values.pop("as", ""), values.pop("in", 0.0)
    try:
        return Step(**values)
    except TypeError as error:
        raise ValueError(f"{id}: {document}: {error}") from None


def _listed(value: Any) -> tuple[str, ...]:
    return (value,) if isinstance(value, str) else tuple(value or ())


def all_cases() -> list[Case]:
    """The cases of all files. Slow ones come last: they run in the background and have finished by then."""
    found = [case for path in sorted(HERE.glob("*.yaml")) for case in load(path)]
    return sorted(found, key=lambda case: case.waits)
