"""Arguments that only depend on a method's type hints."""

from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from functools import lru_cache
from random import Random
from typing import Any, Final

from hypothesis import HealthCheck, Phase, given, settings
from msgspec import inspect as types

from raftsim.replicated.examples import Examples, typed_arguments
from raftsim.replicated.methods import Method
from raftsim.testing.class_search.scalars import Scalars
from raftsim.testing.derived_rules import any_value, number_range

_KEPT: Final = 200  # for each method
_MATCHES: Final = 20  # for each pattern
_LETTERS: Final = "abcAB019 -_.:/é"


class NoArguments(Exception):
    """The constraints on a method's parameters are too narrow to find arguments."""


class Templates:
    def __init__(self, rng: Random, scalars: Scalars) -> None:
        self._rng = rng
        self._scalars = scalars
        self._examples = Examples(None, lambda: rng.getrandbits(8), self._unusual, extremes=False)
        self._arguments: defaultdict[Method, list[dict[str, Any]]] = defaultdict(list)
        self._values: defaultdict[tuple[Method, str, type], list[Any]] = defaultdict(list)

    def arguments(self, method: Method) -> dict[str, Any]:
        """Return typed arguments, which must not be changed. Raises NoArguments."""
        kept = self._arguments[method]
        if len(kept) < _KEPT and (plain := self._examples.arguments(method)) is not None:
            kept.append(typed_arguments(method, plain))
            for name, value in self._scalars.split_arguments(kept[-1]):
                self._values[method, name, type(value)].append(value)
            return kept[-1]
        if not kept:
            raise NoArguments
        return self._rng.choice(kept)

    def scalar(self, method: Method, name: str, like: Any) -> Any:
        """Return another value for a scalar in the result of `arguments`."""
        return self._rng.choice(self._values[method, name, type(like)] or [like])

    def extreme_argument(self, method: Method) -> dict[str, Any]:
        """Return at most one argument, in its JSON form."""
        return self._examples.extreme_argument(method)

    def _unusual(self, info: types.StrType | types.IntType | types.FloatType) -> Any:
        rng = self._rng
        if isinstance(info, types.StrType):
            if info.pattern:
                return rng.choice(_matches(info.pattern))
            return "".join(rng.choices(_LETTERS, k=(info.min_length or 0) + rng.randrange(6)))
        low, high = number_range(info)
        number = rng.uniform(low, high) * (1 if low > 0 or high < 0 else rng.choice((0.001, 0.01, 0.1, 1)))
        return round(number, 2) if isinstance(info, types.FloatType) else round(number)


@lru_cache(maxsize=256)
def _matches(pattern: str) -> list[str]:
    found: list[str] = []
    options: dict[str, Any] = {"database": None, "deadline": None, "suppress_health_check": list(HealthCheck)}

    @settings(max_examples=_MATCHES, derandomize=True, phases=[Phase.generate], **options)
    @given(any_value(types.StrType(pattern=pattern)))
    def collect(text: str) -> None:
        found.append(text)

    with ThreadPoolExecutor(1) as thread:  # This thread is inside an example, where Hypothesis can't run another test.
        thread.submit(collect).result()
    return found
