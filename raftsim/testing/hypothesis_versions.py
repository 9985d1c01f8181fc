"""The version of Hypothesis that raftsim requires, and its private names other than those in `hypothesis_rules.py`.

If a later version lacks a private name, a test loses a feature but still runs, and its evidence has a note from
`lost_feature`.
"""

from collections.abc import Callable
from importlib import import_module
from typing import Any, Final

import hypothesis
from hypothesis.errors import HypothesisException

MINIMUM: Final = (6, 187)

# Only the `testing` extra depends on Hypothesis, so pip doesn't upgrade a copy that was installed separately.
if hypothesis.__version_info__ < MINIMUM:
    raise ImportError(
        f"raftsim's property tests require Hypothesis {'.'.join(map(str, MINIMUM))} or later, but "
        f"{hypothesis.__version__} is installed. Upgrade the hypothesis package."
    )

_PROVIDERS: Final = import_module("hypothesis.internal.conjecture.providers").AVAILABLE_PROVIDERS
_PROVIDERS["raftsim"] = _PROVIDERS["hypothesis"]  # This is the documented way to register a backend.


def lost_feature(consequence: str) -> str:
    return f"with Hypothesis {hypothesis.__version__}, {consequence}"


def independent_examples(inherited: hypothesis.settings) -> dict[str, Any]:
    """Return the settings for a backend that draws like Hypothesis's default, unless the test has chosen another one.

    With its default backend, Hypothesis makes most examples by changing one value in an earlier example, so they repeat
    nearly the same simulation. It doesn't do that with a backend that's registered under another name.
    """
    return {"backend": "raftsim"} if inherited.backend == "hypothesis" else {}


def has_custom_profile() -> bool:
    """Return whether the user has loaded a profile. Hypothesis itself loads "ci" on a CI server."""
    return hypothesis.settings.default not in [hypothesis.settings.get_profile(name) for name in ("default", "ci")]


def in_example() -> bool:
    """Return whether Hypothesis is running an example."""
    return hypothesis.currently_in_test_context()


def is_shrunk_example() -> bool:
    """Return whether Hypothesis is running a failing example for the last time, with shrinking enabled."""
    if not in_example() or hypothesis.Phase.shrink not in hypothesis.settings().phases:
        return False
    return getattr(hypothesis.control.current_build_context(), "is_final", False)


def after_example(function: Callable[[], None]) -> bool:
    """Call `function` when the current example ends, and return whether that's possible."""
    if cleanup := getattr(hypothesis.control, "cleanup", None):
        cleanup(function)
    return cleanup is not None


def is_failure(error: BaseException | None) -> bool:
    """Return whether an exception fails an example. Hypothesis also raises private ones to abandon an example."""
    is_from_hypothesis = isinstance(error, HypothesisException) or type(error).__module__.startswith("hypothesis.")
    return not is_from_hypothesis and not isinstance(error, KeyboardInterrupt)
