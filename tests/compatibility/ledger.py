"""The plain class whose commands, results, and snapshots are stored. Changing it would invalidate the recordings."""

from dataclasses import dataclass, field
from datetime import UTC, datetime
from decimal import Decimal
from uuid import UUID

from raftsim.replicated import Replicated, command, query


class Declined(Exception):
    pass


@dataclass(frozen=True)
class Payment:
    id: UUID
    amount: Decimal
    time: datetime
    receipt: bytes
    tags: frozenset[str]


def payment(number: int) -> Payment:
    time = datetime.fromtimestamp(number, UTC)
    return Payment(UUID(int=number), Decimal(number) / 4, time, bytes([255, number]), frozenset({"café", str(number)}))


# The snapshot's payments are too many for one record.
IN_SNAPSHOT = [payment(number) for number in range(100)]
IN_LOG = [payment(100)]


@dataclass
class Ledger(Replicated):
    accounts: dict[str, list[Payment]] = field(default_factory=dict)

    @command(raises=Declined)
    def pay(self, account: str, payments: list[Payment]) -> Payment:
        if not payments:
            raise Declined("nothing to pay")
        self.accounts.setdefault(account, []).extend(payments)
        return payments[-1]

    @command
    def lose_result(self) -> int:
        return object()  # A session stores a marker for such a result.

    @query
    def payments(self, account: str) -> list[Payment]:
        return self.accounts[account]
