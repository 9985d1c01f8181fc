"""A class whose commands depend on each other, and variants with one bug each."""

from dataclasses import dataclass, field
from enum import Enum

from raftsim.replicated import Replicated, command, query


class Refused(Exception):
    pass


class Stage(Enum):
    OPEN = 1
    PAID = 2
    REFUNDED = 3


@dataclass
class Order:
    customer: str
    quantity: int
    stage: Stage = Stage.OPEN


@dataclass
class Shop(Replicated):
    orders: dict[int, Order] = field(default_factory=dict)
    cash: int = 0

    @command(raises=Refused)
    def order(self, customer: str, quantity: int) -> int:
        if not 0 < quantity < 50:
            raise Refused("quantity")
        number = 5000 + len(self.orders)
        self.orders[number] = Order(customer, quantity)
        return number

    @command(raises=Refused)
    def pay(self, number: int, customer: str, cents: int) -> None:
        order = self.find(number, Stage.OPEN)
        if customer != order.customer or cents != 137 * order.quantity:
            raise Refused("payment")
        order.stage = Stage.PAID
        self.cash += cents

    @command(raises=Refused)
    def refund(self, number: int) -> None:
        self.give_back(self.find(number, Stage.PAID))

    @query
    def customers(self) -> list[str]:
        return sorted({order.customer for order in self.orders.values()})

    def find(self, number: int, *stages: Stage) -> Order:
        if number not in self.orders or self.orders[number].stage not in stages:
            raise Refused("order")
        return self.orders[number]

    def give_back(self, order: Order) -> None:
        order.stage = Stage.REFUNDED
        self.cash -= 137 * order.quantity

    def is_balanced(self) -> bool:
        return self.cash == sum(137 * order.quantity for order in self.orders.values() if order.stage is Stage.PAID)


class RefundsTwice(Shop):
    @command(raises=Refused)
    def refund(self, number: int) -> None:
        self.give_back(self.find(number, Stage.PAID, Stage.REFUNDED))


class RejectsLate(Shop):
    def give_back(self, order: Order) -> None:
        super().give_back(order)
        if order.quantity > 2:
            raise Refused("too large")


class Undeclared(Shop):
    def give_back(self, order: Order) -> None:
        raise KeyError(order.customer)


class HiddenCounter(Shop):
    refunds = 0

    def give_back(self, order: Order) -> None:
        self.refunds += 1
        order.customer = f"refund {self.refunds}"
        super().give_back(order)


class WrongType(Shop):
    def give_back(self, order: Order) -> None:
        super().give_back(order)
        order.quantity /= 7


class WrongResult(Shop):
    @query
    def customers(self) -> list[str]:
        return [order.customer if order.stage is Stage.OPEN else None for order in self.orders.values()]


class UnorderedQuery(Shop):
    @query
    def customers(self) -> list[str]:
        return list({order.customer for order in self.orders.values()})
