"""Derives a stateful test's rules from the type hints of a replicated class."""

from collections.abc import Callable
from textwrap import indent
from typing import Any, Final

from hypothesis import note, reject
from hypothesis import strategies as st
from hypothesis.stateful import precondition, rule
from msgspec import inspect as types

from raftsim.machine.plain_class import adapter_in
from raftsim.replicated.calls import Call
from raftsim.replicated.examples import Examples, typed_arguments
from raftsim.replicated.extremes import extreme_advice, require_termination
from raftsim.replicated.methods import Method, method_of
from raftsim.replicated.schema import methods_of
from raftsim.testing.derived_names import rule_name
from raftsim.testing.machine_factory import factory_for

_CHOICES: Final = st.sampled_from(range(256))
# `codec="utf-8"` selects the same characters, but takes a second to find them in each new directory.
_ENCODABLE: Final = st.characters(max_codepoint=0xD7FF) | st.characters(min_codepoint=0xE000)
LARGE: Final = 10_000  # A method may loop or allocate in proportion to a number, so larger ones are extremes.


def add_derived_rules(test: Any) -> None:
    """Give a test class a rule named `call_NAME` for each method in its `derive_calls`, unless it has that name."""
    adapter = adapter_in(factory_for(test.machine)())
    if adapter is None:
        raise TypeError(f"{test.__name__}.derive_calls requires its machine to be a Replicated class")
    state: Any = adapter.state
    methods = methods_of(state.__class__)
    names = list(methods) if test.derive_calls is True else [method_of(each).name for each in test.derive_calls]
    for name in names:
        if name not in methods:
            raise TypeError(f"{test.__name__}.derive_calls: {type(state).__name__} has no command or query {name}")
        if not hasattr(test, rule_name(name)):
            setattr(test, rule_name(name), _rule_for(name))
    test._derived_methods = {name: methods[name] for name in names}


def _rule_for(name: str) -> Callable[..., Any]:
    """Create a rule. It looks up the method by name, because a subclass of the test may have another machine."""

    def call(self: Any, arguments: dict[str, Any]) -> None:
        method: Method = self._derived_methods[name]
        if advice := extreme_advice(method, arguments):
            note(indent(advice, "# "))
            require_termination(method, arguments, self.cluster._context.target.reference.users_object())
        self.cluster.send(Call(method.function, **typed_arguments(method, arguments)))

    call.__name__ = call.__qualname__ = rule_name(name)
    if_listed = precondition(lambda test: bool(test.derive_calls) and name in test._derived_methods)
    return if_listed(rule(arguments=_arguments(name))(call))


@st.composite
def _arguments(draw: st.DrawFn, name: str) -> dict[str, Any]:
    """Draw arguments in their JSON form, so that a failure's printed steps need no imports."""
    test = draw(st.runner())
    state = test.cluster._context.target.reference.users_object()
    examples = Examples(state, lambda: draw(_CHOICES), lambda info: draw(any_value(info)))
    arguments = examples.arguments(test._derived_methods[name])
    return reject() if arguments is None else arguments


def any_value(info: types.StrType | types.IntType | types.FloatType) -> st.SearchStrategy[Any]:
    if isinstance(info, types.StrType):
        if info.pattern:
            return st.from_regex(info.pattern, alphabet=st.characters(codec="utf-8"))
        return st.text(_ENCODABLE, min_size=info.min_length or 0, max_size=info.max_length)
    low, high = number_range(info)
    return st.floats(low, high) if isinstance(info, types.FloatType) else st.integers(int(low), int(high))


def number_range(info: types.IntType | types.FloatType) -> tuple[float, float]:
    low, high = (info.gt if info.ge is None else info.ge), (info.lt if info.le is None else info.le)
    low = min(high or 0, 0) - LARGE if low is None else low
    return low, max(low, 0) + LARGE if high is None else high
