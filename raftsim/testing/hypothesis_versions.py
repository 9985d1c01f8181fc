"""The differences between versions of Hypothesis, and its private names other than those in `hypothesis_rules.py`.

If a name is missing, a test loses a feature but still runs, and its evidence has a note from `lost_feature`.
"""

from collections.abc import Callable
from contextlib import suppress
from pkgutil import resolve_name
from typing import Any, Final

import hypothesis.strategies
from hypothesis.errors import HypothesisException, InvalidArgument

from raftsim.base.signatures import signature_of

MINIMUM: Final = (6, 46)  # Older versions import `sre_constants`, which Python 3.15 removed.
# Older versions only select characters by category, and can't limit those that match a pattern.
HAS_ALPHABETS: Final = "alphabet" in signature_of(hypothesis.strategies.from_regex).parameters


def require_minimum() -> None:
    """Raise ImportError if Hypothesis is too old for `ClusterStateMachine`."""
    if hypothesis.__version_info__ < MINIMUM:
        minimum = ".".join(map(str, MINIMUM))
        raise ImportError(
            f"ClusterStateMachine requires Hypothesis {minimum} or later, but {hypothesis.__version__} is installed. "
            "Upgrade the hypothesis package."
        )


def lost_feature(consequence: str) -> str:
    return f"with Hypothesis {hypothesis.__version__}, {consequence}"


def _optional(name: str) -> Any:
    try:
        return resolve_name(name)
    except AttributeError, ImportError:
        return None


def _register_backend() -> bool:
    providers = _optional("hypothesis.internal.conjecture.providers:AVAILABLE_PROVIDERS")
    if not isinstance(providers, dict) or "hypothesis" not in providers:
        return False
    providers["raftsim"] = providers["hypothesis"]
    return True


HAS_INDEPENDENT_EXAMPLES: Final = _register_backend()


def independent_examples(inherited: hypothesis.settings) -> dict[str, Any]:
    """Return the settings for a backend that draws like Hypothesis's default, unless the test has chosen another one.

    With its default backend, Hypothesis makes most examples by changing one value in an earlier example, so they repeat
    nearly the same simulation. It doesn't do that with a backend that's registered under another name.
    """
    return {"backend": "raftsim"} if HAS_INDEPENDENT_EXAMPLES and inherited.backend == "hypothesis" else {}


def has_custom_profile() -> bool:
    """Return whether the user has loaded a profile. Hypothesis itself loads "ci" on a CI server."""
    built_in = []
    for name in ("default", "ci"):
        with suppress(InvalidArgument):
            built_in.append(hypothesis.settings.get_profile(name))
    return hypothesis.settings.default not in built_in


def in_example() -> bool:
    """Return whether Hypothesis is running an example."""
    if hasattr(hypothesis, "currently_in_test_context"):
        return hypothesis.currently_in_test_context()
    try:  # The strategies also work with Hypothesis 5.
        hypothesis.control.current_build_context()
    except InvalidArgument:
        return False
    return True


def is_shrunk_example() -> bool:
    """Return whether Hypothesis is running a failing example for the last time, with shrinking enabled."""
    if not in_example() or hypothesis.Phase.shrink not in hypothesis.settings().phases:
        return False
    return getattr(hypothesis.control.current_build_context(), "is_final", False)


def after_example(function: Callable[[], None]) -> bool:
    """Call `function` when the current example ends, and return whether that's possible."""
    if cleanup := _optional("hypothesis.control:cleanup"):
        cleanup(function)
    return cleanup is not None


def is_failure(error: BaseException | None) -> bool:
    """Return whether an exception fails an example. Hypothesis also raises private ones to abandon an example."""
    is_from_hypothesis = isinstance(error, HypothesisException) or type(error).__module__.startswith("hypothesis.")
    return not is_from_hypothesis and not isinstance(error, KeyboardInterrupt)
