"""Read, validate, and merge the configuration sources: defaults first, then files in order, then flags.

Later sources take precedence. Nomad keys that raftsim doesn't use produce warnings. Unknown keys and invalid values are
errors.
"""

import difflib
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, Final

from raftsim.agent import ConfigError
from raftsim.agent.address_templates import AddressNotFound
from raftsim.agent.config_ignored_keys import TOLERATED, UNUSED
from raftsim.agent.config_schema import (
    ALIASES,
    APPENDED_KEYS,
    BLOCKS,
    KEYS,
    SCHEDULER_ALGORITHM,
    SCHEDULER_BLOCK,
    check_value,
)
from raftsim.agent.config_values import format_duration, show
from raftsim.agent.formats.config_files import files_of, read_document
from raftsim.agent.formats.document import MAX_DEPTH, Unreadable, joined
from raftsim.base.input.error_list import abridged, is_full
from raftsim.base.input.registry import reader
from raftsim.machine.scheduler_config import ALGORITHMS
from raftsim.network.tls.settings import OLD_VERSIONS, WEAK_SUITES
from raftsim.server.storage.file_system import OS_FILES, FileSystem

FLAGS: Final = "command line"
DEFAULT: Final = "default"
NOMAD: Final = "Nomad default"
REDACTED: Final = "<redacted>"
_EMPTY: Final = ("", ("",))  # as in Nomad, a flag with an empty value is treated as unset: -region=$REGION
_PROTOCOL_KEY: Final = "server.raft_protocol"


@dataclass(frozen=True, slots=True)
class SourcedValue:
    """A key's value and where it came from.

    `value` is what the agent uses, `written` is the raw value in the file, and `place` is its location, such as
    `n1.hcl:3`. For a secret, `written` is REDACTED so that it can't end up in any output.

    `appends` marks a list that is appended to the lists from earlier files. If the value is a template that matches no
    address on this host, `address_error` holds the error message and `value` is only a placeholder.
    """

    value: Any
    written: Any
    place: str
    appends: bool = False
    address_error: str = ""


@dataclass(frozen=True, slots=True)
class Layer:
    """The values from one source, indexed by dotted key. `problems` lists its errors, each with a location."""

    source: str
    values: Mapping[str, SourcedValue]
    warnings: list[str] = field(default_factory=list)
    problems: list[str] = field(default_factory=list)


@dataclass(frozen=True, slots=True)
class Resolved:
    """The result of merging all sources with the defaults. Each value keeps its location."""

    values: Mapping[str, SourcedValue]
    sources: tuple[str, ...]
    warnings: tuple[str, ...]


def read_all(
    paths: Sequence[Path], flags: Mapping[str, Any], files: FileSystem = OS_FILES, *, nomad: bool = False
) -> list[Layer]:
    """Return one layer for each file, followed by a layer for the flags.

    Set `nomad` if the files were written for Nomad. Raft protocol 3 then becomes the default, and unknown keys are only
    warnings. Raises ConfigError if a path can't be read or a flag is invalid.
    """
    layers = [layer for path in paths for layer in read_layers(path, files, lenient=nomad)]
    if nomad:
        layers.insert(0, Layer(NOMAD, {_PROTOCOL_KEY: SourcedValue(3, 3, NOMAD)}))
    unused = check_layer(FLAGS, {key: value for key, value in flags.items() if key not in KEYS})
    values = {key: _checked(FLAGS, key, value) for key, value in flags.items() if key in KEYS and value not in _EMPTY}
    return [*layers, Layer(FLAGS, values, unused.warnings, unused.problems)]


def _checked(place: str, key: str, value: object) -> SourcedValue:
    try:
        return SourcedValue(check_value(place, key, value), REDACTED if KEYS[key].secret else value, place)
    except ConfigError as error:
        if not isinstance(error.__cause__, AddressNotFound):
            raise
        return SourcedValue(check_value(place, key, value, anywhere=True), value, place, address_error=str(error))


def resolve(layers: Sequence[Layer]) -> Resolved:
    """Merge `layers` with the defaults.

    Later values override earlier ones, except that maps are merged and the lists in `APPENDED_KEYS` are concatenated.
    Raises ConfigError.
    """
    problems = [problem for layer in layers for problem in layer.problems]
    if problems:
        raise ConfigError(problems[0])
    merged: dict[str, SourcedValue] = {}
    for layer in layers:
        if SCHEDULER_ALGORITHM in layer.values:  # as in Nomad, this block replaces an earlier one as a whole
            merged = {key: setting for key, setting in merged.items() if not key.startswith(SCHEDULER_BLOCK)}
        for key, setting in layer.values.items():
            previous = merged.get(key)
            if previous is not None and isinstance(setting.value, dict):
                value = previous.value | setting.value
                setting = SourcedValue(value, value, f"{previous.place}, {setting.place}")
            elif previous is not None and setting.appends:
                place = f"{previous.place}, {setting.place}"
                written = [*dict.fromkeys([*previous.written, *setting.written])]
                setting = SourcedValue(check_value(place, key, written), written, place)
            merged[key] = setting
    warnings = [warning for layer in layers for warning in layer.warnings]
    if "client.enabled" in merged and merged["client.enabled"].value:
        warnings.append("client.enabled: raftsim doesn't support client nodes, so only the server will start")
    warnings += _no_effect_warnings(merged)
    warnings += _weak_tls_warnings(merged)
    return Resolved(
        _defaults(merged) | merged,
        tuple(layer.source for layer in layers if layer.source not in {FLAGS, NOMAD}),
        tuple(abridged(warnings, "warning")),
    )


def _no_effect_warnings(merged: Mapping[str, SourcedValue]) -> Iterator[str]:
    for key, setting in merged.items():
        if KEYS[key].no_effect and setting.value != KEYS[key].default:
            yield f"{setting.place}: {key} is not used by raftsim: {KEYS[key].no_effect}"


def _weak_tls_warnings(merged: Mapping[str, SourcedValue]) -> Iterator[str]:
    """Yield warnings about weak TLS versions and cipher suites that Nomad would accept."""
    version = merged.get("tls.tls_min_version")
    suites = merged.get("tls.tls_cipher_suites")
    if version and version.written in OLD_VERSIONS:
        yield f"{version.place}: tls.tls_min_version: {version.written} is too old; using {version.value} instead"
    if suites:
        for name in str(suites.written).split(","):
            if name.strip() in WEAK_SUITES:
                yield f"{suites.place}: tls.tls_cipher_suites: ignoring weak cipher suite {name.strip()}"


def _defaults(merged: Mapping[str, SourcedValue]) -> dict[str, SourcedValue]:
    defaults = {
        key: SourcedValue(entry.check(entry.default), entry.default, DEFAULT)
        for key, entry in KEYS.items()
        if entry.default is not None
    }
    timeout_min = merged.get("raftsim.election_timeout_min")
    if timeout_min is not None:
        place = "twice raftsim.election_timeout_min"
        timeout_max = format_duration(2 * timeout_min.value)
        defaults["raftsim.election_timeout_max"] = SourcedValue(2 * timeout_min.value, timeout_max, place)
    return defaults


@reader(ConfigError, example='name = "a"\nserver { retry_join = ["b:1"] }\nports { http = 1 }', filename="a.hcl")
@reader(ConfigError, example='{"bind_addr": "::1", "server": [{"retry_interval": "1s"}]}', filename="a.json")
@reader(ConfigError, example='log_level = "info"\nports = {rpc = 1}\n[server]\nenabled = true', filename="a.toml")
@reader(ConfigError, example="data_dir: /a\nserver:\n  bootstrap_expect: 3\n  retry_join: [b]", filename="a.yaml")
def read_layers(path: Path, files: FileSystem = OS_FILES, *, lenient: bool = False) -> list[Layer]:
    """Return the layer for a file, or a layer for each file in a directory, sorted by name.

    With `lenient`, unknown keys are only warnings. Raises ConfigError.
    """
    try:
        return [_read_file(file, files, lenient=lenient) for file in files_of(path, files)]
    except OSError as error:
        raise ConfigError(f"{path}: {error.strerror}") from None


def check_layer(
    source: str, document: Mapping[str, Any], place: Callable[[str], str] | None = None, *, lenient: bool = False
) -> Layer:
    """Validate a nested `document` and flatten it to dotted keys.

    `place` returns a key's location, which defaults to `source`. See `read_layers` for `lenient`.
    """
    reader = _Reader(place or (lambda _key: source), lenient=lenient)
    reader.block("", "", document)
    return Layer(source, reader.values, reader.warnings, reader.problems)


def _read_file(path: Path, files: FileSystem, *, lenient: bool) -> Layer:
    try:
        document = read_document(path, files)
        values = _without_nulls(document.values, "") if document.is_json else document.values
    except Unreadable as error:
        where = f"{path}:{error.line}" if error.line else f"{path}"
        return Layer(str(path), {}, problems=[f"{where}: {error}"])

    def place(key: str) -> str:
        line = document.line_of(key)
        return f"{path}:{line}" if line else str(path)

    return check_layer(str(path), values, place, lenient=lenient)


def _without_nulls(value: Any, key: str) -> Any:
    """Remove JSON's `null` at any depth, because it means "not set". An unknown key stays, so that it's reported."""
    if isinstance(value, list):
        return [_without_nulls(item, key) for item in value if item is not None]
    if not isinstance(value, dict):
        return value
    inner_keys = {name: joined(key, name.lower()) for name in value}
    return {
        name: _without_nulls(inner, inner_keys[name])
        for name, inner in value.items()
        if inner is not None or not _is_known(inner_keys[name])
    }


def _is_known(key: str) -> bool:
    return key in BLOCKS or any(part in KEYS or part in ALIASES or part in UNUSED for part in _enclosing(key))


def _enclosing(key: str) -> list[str]:
    """Return the dotted keys of the blocks around `key`, outermost first, followed by `key` itself."""
    parts = key.split(".", MAX_DEPTH)
    return [".".join(parts[:end]) for end in range(1, len(parts) + 1)]


class _Reader:
    """Walk a document and collect all errors instead of stopping at the first."""

    def __init__(self, place: Callable[[str], str], *, lenient: bool) -> None:
        self.values: dict[str, SourcedValue] = {}
        self.warnings: list[str] = []
        self.problems: list[str] = []
        self._place = place
        self._lenient = lenient

    def block(self, written: str, prefix: str, block: Mapping[str, Any]) -> None:
        """Read the keys in a block.

        `prefix` is the block's normalized dotted key, and `written` is that key as it's spelled in the file. As in
        Nomad, keys are case-insensitive and a block may be a list of blocks.
        """
        for name, value in block.items():
            where = self._place(written + name)
            full_name = prefix + name.lower()
            key = ALIASES.get(full_name, full_name)
            if key in KEYS:
                if value != "" or not isinstance(KEYS[key].default, str | None):  # as in Nomad, "" means unset
                    self._add_value(where, key, value, adds=full_name in APPENDED_KEYS)
            elif key not in BLOCKS:
                self._report_unknown(where, prefix + name)
            elif (blocks := _blocks(value)) is not None:
                if key == SCHEDULER_BLOCK:  # the algorithm also records that the block is present, even if it's empty
                    self.values.setdefault(SCHEDULER_ALGORITHM, _checked(where, SCHEDULER_ALGORITHM, ALGORITHMS[0]))
                for inner in blocks:
                    self.block(f"{written}{name}.", f"{key}.", inner)
            else:
                hint = "; in YAML, indent the block's keys under it" if value is None else ""
                self.problems.append(f"{where}: {key}: must be an object, got {show(value)}{hint}")

    def _add_value(self, where: str, key: str, value: object, *, adds: bool) -> None:
        try:
            self.values[key] = replace(_checked(where, key, value), appends=adds)
        except ConfigError as error:
            self.problems.append(str(error))

    def _report_unknown(self, where: str, key: str) -> None:
        reasons = [UNUSED[block] for block in _enclosing(key.lower()) if block in UNUSED]
        is_tolerated = self._lenient or not TOLERATED.isdisjoint(_enclosing(key.lower()))
        messages = self.warnings if reasons or is_tolerated else self.problems
        suggestion = "" if is_full(messages) else _suggest_key(key)
        hint = f'; did you mean "{suggestion}"?' if suggestion else ""
        if not reasons:
            messages.append(f"{where}: {key}: unknown key{hint}")
        else:
            detail = f": {reasons[-1]}" if reasons[-1] else hint
            messages.append(f"{where}: {key} is not used by raftsim{detail}")


def _blocks(value: object) -> list[dict[str, Any]] | None:
    blocks: list[Any] = value if isinstance(value, list) else [value]
    return blocks if all(isinstance(block, dict) for block in blocks) else None


def _suggest_key(key: str) -> str:
    """Return the known key or block that was most likely intended, or "" if nothing is close.

    A unique exact match on the last component is preferred. Otherwise, look for a similar name in the same block, and
    then in all blocks.
    """
    block, _, name = key.rpartition(".")
    known = {full: full.rpartition(".") for full in [*KEYS, *BLOCKS]}
    exact = [full for full, parts in known.items() if parts[2] == name]
    if len(exact) == 1:
        return exact[0]
    siblings = {parts[2]: full for full, parts in known.items() if parts[0] == block}
    all_names = {parts[2]: full for full, parts in known.items()}
    for names, cutoff in ((siblings, 0.7), (all_names, 0.85)):
        for candidate in difflib.get_close_matches(name, names, 1, cutoff):
            return names[candidate]
    return ""
