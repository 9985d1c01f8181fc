"""Identifies the rules that `derived_rules.py` adds to a test class, without importing msgspec."""

from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from raftsim.replicated.methods import Method

_MODULE: Final = f"{__package__}.derived_rules"


def rule_name(method: str) -> str:
    return f"call_{method}"


def is_derived(rule: object) -> bool:
    return getattr(rule, "__module__", "") == _MODULE


def derived_methods(test: Any) -> dict[str, Method]:
    """Return the methods in a test class's `derive_calls`, unless it has replaced their rules or turned them off."""
    listed: dict[str, Method] = test._derived_methods if test.derive_calls else {}
    return {name: method for name, method in listed.items() if is_derived(getattr(test, rule_name(name)))}


def is_unlisted(test: Any, rule: Any) -> bool:
    """Return whether a rule was derived for a base class, but doesn't apply to this test class."""
    return is_derived(rule) and rule.__name__ not in map(rule_name, derived_methods(test))
