"""A correct bank, and variants with one bug each."""

import time
import uuid
from dataclasses import dataclass, field
from datetime import UTC, date, datetime

from raftsim.replicated import Replicated, command, query


class Declined(Exception):
    pass


@dataclass
class Bank(Replicated):
    balances: dict[str, int] = field(default_factory=lambda: {"alice": 100, "bob": 100})

    @command(raises=Declined)
    def transfer(self, source: str, target: str, amount: int) -> int:
        self.check(source, amount)
        self.balances[source] -= amount
        self.balances[target] = self.balances.get(target, 0) + amount
        return self.balances[source]

    @query
    def balance(self, name: str) -> int:
        return self.balances[name]

    def check(self, source: str, amount: int) -> None:
        if not 0 < amount <= self.balances.get(source, 0):
            raise Declined(source, amount)


@dataclass
class ReadsClock(Bank):
    audits: list[float] = field(default_factory=list)

    @command
    def audit(self) -> None:
        self.audits.append(time.time())


@dataclass
class ReadsYear(Bank):
    @command
    def year(self, clock: int) -> int:
        today = date.today()  # noqa: DTZ011
        return (int(time.time() / 3e7), datetime.now(UTC).year, today.year, int(time.strftime("%Y")))[clock]


@dataclass
class IntegerRate(Bank):
    rate: float = 0

    @command
    def quote(self) -> str:
        return f"{self.rate}%"


@dataclass
class RandomId(Bank):
    @command
    def open_account(self) -> str:
        name = str(uuid.uuid4())
        self.balances[name] = 0
        return name


@dataclass
class SetOrder(Bank):
    entrants: set[str] = field(default_factory=set)

    @command
    def enter(self, name: str) -> None:
        self.entrants.add(name)

    @command
    def draw(self) -> str | None:
        return next(iter(self.entrants), None)


@dataclass
class RejectsLate(Bank):
    @command(raises=Declined)
    def transfer(self, source: str, target: str, amount: int) -> int:
        self.check(source, amount)
        self.balances[source] -= amount
        if target not in self.balances:
            raise Declined(target)
        self.balances[target] += amount
        return self.balances[source]


@dataclass
class Undeclared(Bank):
    @command(raises=Declined)
    def transfer(self, source: str, target: str, amount: int) -> int:
        self.check(source, amount)
        self.balances[source] -= amount
        self.balances[target] += amount
        return self.balances[source]


@dataclass
class WritingQuery(Bank):
    @query
    def balance(self, name: str) -> int:
        return self.balances.setdefault(name, 0)


@dataclass
class HiddenState(Bank):
    def __post_init__(self) -> None:
        self.receipts = 0

    @command
    def receipt(self) -> int:
        self.receipts += 1
        return self.receipts


@dataclass
class SharedAttribute(Bank):
    notes = []  # noqa: RUF012 - the bug

    @command
    def note(self, text: str) -> None:
        self.notes.append(text)


@dataclass
class SelfTransfer(Bank):
    @command(raises=Declined)
    def transfer(self, source: str, target: str, amount: int) -> int:
        self.check(source, amount)
        remaining, received = self.balances[source] - amount, self.balances.get(target, 0) + amount
        self.balances[source] = remaining
        self.balances[target] = received
        return remaining


@dataclass
class WrongType(Bank):
    @command(raises=Declined)
    def share(self, source: str, target: str) -> None:
        self.check(source, 2)
        half = self.balances[source] / 2
        self.balances[source] -= half
        self.balances[target] = self.balances.get(target, 0) + half
