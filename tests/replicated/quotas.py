"""A released class, and next versions of it that are compatible or have one mistake each."""

from dataclasses import dataclass, field
from typing import ClassVar

from raftsim.replicated import Replicated, command, query


class Exceeded(Exception):
    pass


@dataclass
class Grant:
    amount: int


@dataclass
class Quotas(Replicated):
    LIMIT: ClassVar[int] = 30
    grants: dict[str, Grant] = field(default_factory=dict)

    @command(raises=Exceeded)
    def grant(self, name: str, amount: int) -> Grant:
        if amount <= 0:
            raise Exceeded("the amount must be positive")
        self.grants[name] = Grant(min(self.used(name) + amount, self.LIMIT))
        return self.grants[name]

    @query
    def used(self, name: str) -> int:
        return self.grants[name].amount if name in self.grants else 0


@dataclass
class NotedGrant:
    amount: int
    note: str = ""


@dataclass
class Extended(Quotas):
    """Adds a field, a nested field, a parameter, a command, and a query, and rewords a rejection."""

    grants: dict[str, NotedGrant] = field(default_factory=dict)
    is_frozen: bool = False

    @command(raises=Exceeded)
    def grant(self, name: str, amount: int, note: str = "") -> NotedGrant:
        if amount <= 0 or self.is_frozen:
            raise Exceeded(f"can't grant {amount}")
        self.grants[name] = NotedGrant(min(self.used(name) + amount, self.LIMIT), note)
        return self.grants[name]

    @command
    def freeze(self, is_frozen: bool) -> None:
        self.is_frozen = is_frozen

    @query
    def frozen(self) -> bool:
        return self.is_frozen


@dataclass
class Unconverted(Replicated):
    amounts: dict[str, int] = field(default_factory=dict)

    @command(raises=Exceeded)
    def grant(self, name: str, amount: int) -> Grant:
        if amount <= 0:
            raise Exceeded("the amount must be positive")
        self.amounts[name] = min(self.used(name) + amount, 30)
        return Grant(self.amounts[name])

    @query
    def used(self, name: str) -> int:
        return self.amounts.get(name, 0)


@dataclass
class Renamed(Unconverted):
    state_version = 2

    @classmethod
    def upgrade_state(cls, _version, fields):
        return {"amounts": {name: grant["amount"] for name, grant in fields["grants"].items()}}


@dataclass
class LosesData(Unconverted):
    state_version = 2

    @classmethod
    def upgrade_state(cls, _version, _fields):
        return {}


@dataclass
class RaisedLimit(Quotas):
    LIMIT: ClassVar[int] = 50


@dataclass
class FavorsRoot(Quotas):
    @command(raises=Exceeded)
    def grant(self, name: str, amount: int) -> Grant:
        return super().grant(name, self.LIMIT if name == "root-user" else amount)


@dataclass
class CountsCalls(Quotas):
    calls: int = 0

    @command(raises=Exceeded)
    def grant(self, name: str, amount: int) -> Grant:
        result = super().grant(name, amount)
        self.calls += 1
        return result


@dataclass
class ChangedDefault(Quotas):
    grants: dict[str, Grant] = field(default_factory=lambda: {"root": Grant(1)})


@dataclass
class RequiresReason(Quotas):
    @command(raises=Exceeded)
    def grant(self, name: str, amount: int, reason: str) -> Grant:  # noqa: ARG002
        return super().grant(name, amount)


@dataclass
class Crashes(Quotas):
    @command(raises=Exceeded)
    def grant(self, name: str, amount: int) -> Grant:
        assert amount != 0
        return super().grant(name, amount)
