"""Two versions of a plain class, whose snapshot is stored. Changing either would invalidate the recordings."""

from dataclasses import dataclass, field

from raftsim.replicated import Replicated, command


@dataclass
class EarlierOrder:
    number: int


@dataclass
class Order:
    number: int
    note: str = ""


@dataclass
class EarlierShop(Replicated):
    orders: list[EarlierOrder] = field(default_factory=list)

    @command
    def order(self, number: int) -> None:
        self.orders.append(EarlierOrder(number))


@dataclass
class Shop(Replicated):
    orders: list[Order] = field(default_factory=list)
    is_paused: bool = False

    @command
    def order(self, number: int) -> None:
        self.orders.append(Order(number))


NUMBERS = range(100)  # too many orders for one record
