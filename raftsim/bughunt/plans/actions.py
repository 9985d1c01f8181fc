"""Tables of the actions that a plan's steps can have. An action is a function, declared along with its arguments."""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from raftsim.base.signatures import signature_of
from raftsim.bughunt.plans.arguments import Parameters, Values, check_arguments, require_known


@dataclass(frozen=True)
class Action[Result]:
    """A step may omit the `optional` arguments, because `run` has defaults for them."""

    run: Callable[..., Result]
    parameters: Parameters
    optional: frozenset[str]

    def check(self, arguments: Mapping[str, Any]) -> None:
        """Raise ValueError, with a message for users, unless the arguments are valid."""
        check_arguments(self.run.__name__, self.parameters, arguments, self.optional)


class Actions[Result](dict[str, Action[Result]]):
    """A group of actions by name, in the order of their declarations.

    Each also has the `shared` parameters, of which a step may omit the `optional` ones.
    """

    def __init__(
        self, *groups: Mapping[str, Action[Result]], shared: Parameters | None = None, optional: Iterable[str] = ()
    ) -> None:
        super().__init__(item for group in groups for item in group.items())
        self._shared = shared or {}
        self._optional = frozenset(optional)

    def add[Function: Callable[..., Any]](self, **parameters: Values) -> Callable[[Function], Function]:
        """Return a decorator that adds a function under its own name."""

        def decorate(function: Function) -> Function:
            declared = signature_of(function).parameters.values()
            optional = frozenset(parameter.name for parameter in declared if parameter.default is not parameter.empty)
            self[function.__name__] = Action(function, {**self._shared, **parameters}, optional | self._optional)
            return function

        return decorate

    def check(self, name: str, arguments: Mapping[str, Any]) -> None:
        """Raise ValueError, with a message for users, unless the action exists and its arguments are valid."""
        require_known("action", name, self)
        self[name].check(arguments)
