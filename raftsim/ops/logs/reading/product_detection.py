"""Decide which product wrote each line, and whether the server itself wrote it.

Many lines could come from any product, so evidence is collected for each *origin*: one program's output on one host in
one file. The patterns are in each product's `logs.toml`.
"""

import re
from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass, field
from enum import Enum, auto
from functools import lru_cache
from pathlib import PurePath
from typing import Final, NamedTuple

from raftsim.ops.logs.message_table import TABLE
from raftsim.ops.logs.reading.formats import STARTUP_ERROR
from raftsim.ops.logs.reading.parsed_line import Format, ParsedLine
from raftsim.products.registry import PRODUCTS, REAL_PRODUCTS

_SEARCHED_LINES: Final = 2000  # for each origin
_NEIGHBORS: Final = re.compile(r"kernel|systemd|kube|containerd|crio|dockerd|sshd|sudo|cron|audit", re.IGNORECASE)
_SHARED_LOGGERS: Final = re.compile(r"(?:raft(?:-net)?|agent|memberlist|serf|snapshot|autopilot|yamux)\b")


def _patterns(name: str) -> dict[str, re.Pattern[str]]:
    return {product: re.compile(signs[name]) for product, signs in TABLE["detection"].items() if name in signs}


_LOGGERS: Final = _patterns("loggers")
_OTHER_LOGGERS: Final = _patterns("other_loggers")
_CLIENT_LOGGERS: Final = _patterns("client_loggers")
_SIGNATURES: Final = _patterns("signature")
_HINTS: Final = _patterns("hints")
_DISTRIBUTIONS: Final = {
    name: (product, re.compile(pattern))
    for product, signs in TABLE["detection"].items()
    for name, pattern in signs.get("distributions", {}).items()
}
_INSTALLATIONS: Final = {
    name: re.compile(pattern)
    for signs in TABLE["detection"].values()
    for name, pattern in signs.get("installations", {}).items()
}
PRODUCT_CHOICES: Final = (*REAL_PRODUCTS, *sorted(_DISTRIBUTIONS))


class Writer(Enum):
    """Who wrote a line, based on that line alone."""

    SERVER = auto()
    SERVER_IF_ORIGIN_IS = auto()  # The line has a server's format, which other programs also use.
    UNKNOWN = auto()
    NEIGHBOR = auto()


@dataclass(slots=True, eq=False)
class Origin:
    """One program's output on one host in one file, and the evidence for its product."""

    file: str
    host: str
    program: str
    is_discovered: bool
    signs: Counter[str] = field(default_factory=Counter)
    hints: Counter[str] = field(default_factory=Counter)
    distributions: set[str] = field(default_factory=set)
    installations: set[str] = field(default_factory=set)
    has_server_lines: bool = False
    _searched_lines: int = 0

    def observe(self, line: ParsedLine) -> Attribution:
        """Collect a line's evidence, and return what the line says about its own source."""
        product = _product_named(self.program) or _product_of_logger(line.logger)
        writer = _writer(line)
        if writer is Writer.NEIGHBOR:
            product = ""
        self.has_server_lines = self.has_server_lines or writer is Writer.SERVER
        if product:
            self.signs[product] += 1
        if self._searched_lines < _SEARCHED_LINES:
            self._searched_lines += 1
            self._search(line.text, is_from_neighbor=writer is Writer.NEIGHBOR)
        return Attribution(self, product, writer)

    def _search(self, text: str, *, is_from_neighbor: bool) -> None:
        (self.hints if is_from_neighbor else self.signs).update(_matching(_SIGNATURES, text))
        self.hints.update(_matching(_HINTS, text))
        self.distributions.update(_distributions_in(text))
        self.installations.update(_matching(_INSTALLATIONS, text))


class Attribution(NamedTuple):
    """A line's origin and writer. `product` is set only if the line itself identifies it."""

    origin: Origin
    product: str
    writer: Writer


class Detection:
    """Combines the evidence from all origins. `choice` is one of PRODUCT_CHOICES to override it, or ""."""

    def __init__(self, origins: Iterable[Origin], choice: str = "") -> None:
        origins = list(origins)
        self._choice = _DISTRIBUTIONS[choice][0] if choice in _DISTRIBUTIONS else choice
        # A cluster that manages other clusters mentions their distributions, so a program's name counts for more.
        programs = {origin.program for origin in origins}
        mentioned = {name for origin in origins for name in (*origin.distributions, *_distributions_in(_label(origin)))}
        installed = {name for origin in origins for name in _installations(origin)}
        distributions = {choice} & _DISTRIBUTIONS.keys() or programs & _DISTRIBUTIONS.keys() or installed
        self._distribution = next((name for name in _DISTRIBUTIONS if name in distributions), "")

        signed = {product for origin in origins for product in origin.signs}
        named = {_product_named(_label(origin)) for origin in origins} - {""}
        # A fork's lines look like the original's, so any sign of the fork applies to all of them.
        self._forks = {original: key for key in signed | named if (original := PRODUCTS[key].fork_of)}
        self._by_origin = {origin: self._best(origin.signs) or self._best(origin.hints) for origin in origins}
        deployed = {_DISTRIBUTIONS[name][0] for name in distributions or mentioned}
        found = {self._best(origin.signs) for origin in origins} - {""} or set(self._by_origin.values()) - {""}
        found = found or {self._forks.get(product, product) for product in named} or deployed
        self.products: list[str] = (
            [self._choice] if choice else [product for product in REAL_PRODUCTS if product in found]
        )

    def product(self, line: Attribution) -> str:
        only_product = self.products[0] if len(self.products) == 1 else ""
        of_origin = self._by_origin[line.origin]
        if not (line.origin.signs or line.origin.has_server_lines) and of_origin not in self.products:
            of_origin = ""
        return self._choice or self._forks.get(line.product, line.product) or of_origin or only_product

    def distribution(self, product: str) -> str:
        return self._distribution if self._distribution and _DISTRIBUTIONS[self._distribution][0] == product else ""

    def is_own(self, line: Attribution) -> bool:
        if line.writer is not Writer.SERVER_IF_ORIGIN_IS:
            return line.writer is Writer.SERVER
        origin = line.origin
        if origin.signs or origin.has_server_lines or origin.program in _DISTRIBUTIONS:
            return True
        if origin.program or _NEIGHBORS.fullmatch(PurePath(origin.file).name.partition(".")[0]):
            return False
        return not origin.is_discovered or bool(_product_named(_label(origin)) or _distributions_in(_label(origin)))

    def _best(self, votes: Counter[str]) -> str:
        product = votes.most_common(1)[0][0] if votes else ""
        return self._forks.get(product, product)


def is_embedded_client(message: str, origin: Origin) -> bool:
    """Check for a line from the client that a distribution runs in the same program as the server."""
    return origin.program in _DISTRIBUTIONS and message.startswith("retrying of unary invoker")


def _writer(line: ParsedLine) -> Writer:
    loggers = (line.logger, line.fields.get("logger", ""))
    if line.format is Format.KLOG or any(map(_is_other_logger, loggers)):
        return Writer.NEIGHBOR
    is_neighbor = bool(_NEIGHBORS.match(line.program))
    is_server_logger = bool(_product_of_logger(line.logger) or _SHARED_LOGGERS.match(line.logger))
    # Old releases of Docker log their containers' output under their own name.
    if is_server_logger and (not is_neighbor or line.program == "dockerd"):
        return Writer.SERVER
    if is_neighbor:
        return Writer.NEIGHBOR
    if _product_named(line.program):
        return Writer.SERVER
    if line.format in (Format.PRODUCT, Format.STARTUP):
        return Writer.SERVER_IF_ORIGIN_IS
    # Command-line tools start their errors with "Error: ".
    is_startup_error = STARTUP_ERROR.match(line.body) and not line.body.startswith(("Error: ", "Error from"))
    if is_startup_error or _SHARED_LOGGERS.fullmatch(line.body.partition(": ")[0]) or _matching(_SIGNATURES, line.body):
        return Writer.SERVER_IF_ORIGIN_IS
    return Writer.NEIGHBOR if line.program and line.program not in _DISTRIBUTIONS else Writer.UNKNOWN


def _matching(patterns: dict[str, re.Pattern[str]], text: str) -> list[str]:
    return [product for product, pattern in patterns.items() if pattern.search(text)]


def _distributions_in(text: str) -> list[str]:
    return [name for name, (_, pattern) in _DISTRIBUTIONS.items() if pattern.search(text)]


def _installations(origin: Origin) -> set[str]:
    """Return the distributions that an origin runs in. A mention in a message or a host name isn't enough."""
    return origin.installations | _installations_named(origin.program, origin.file)


@lru_cache(maxsize=1024)
def _installations_named(program: str, file: str) -> frozenset[str]:
    names = " ".join((program, PurePath(file).name.partition(".")[0]))
    named = [name for name in _DISTRIBUTIONS if name in re.split("[ _-]", names)]
    return frozenset((*named, *_matching(_INSTALLATIONS, file)))


def _label(origin: Origin) -> str:
    """Return the names that can hint at an origin's product. The directory that raftsim runs in isn't one of them."""
    return " ".join((origin.program, origin.host, _file_label(origin.file)))


@lru_cache(maxsize=1024)
def _file_label(file: str) -> str:
    return " ".join((PurePath(file).name, *re.findall("kube-system_.*", file)))


@lru_cache(maxsize=1024)
def _product_named(name: str) -> str:
    """Return the product in a name such as "nomad", "vault.service", or "consul-server"."""
    words = set(re.findall("[a-z]+", name.lower()))
    if words & {"template", "exporter", "operator", "agent", "backup", "injector"}:
        return ""
    return next((key for key in reversed(REAL_PRODUCTS) if words & {key, PRODUCTS[key].program}), "")


@lru_cache(maxsize=1024)
def _product_of_logger(logger: str) -> str:
    return next((product for product, pattern in _LOGGERS.items() if pattern.match(logger)), "")


@lru_cache(maxsize=1024)
def is_client_logger(logger: str) -> bool:
    """Check whether a logger belongs to a product's client agent, which can share a process with the server."""
    return any(pattern.match(logger) for pattern in _CLIENT_LOGGERS.values())


@lru_cache(maxsize=1024)
def _is_other_logger(logger: str) -> bool:
    return is_client_logger(logger) or any(pattern.match(logger) for pattern in _OTHER_LOGGERS.values())
