"""A pytest plugin with the two Hypothesis profiles: `seeded`, which is the default, and `thorough`."""

from __future__ import annotations

import pytest
from hypothesis import HealthCheck, settings

# A slow machine must not fail a test, so neither profile limits how long an example takes to generate or run. The
# parent is explicit because Hypothesis would otherwise disable the example database whenever CI is set.
_UNTIMED = settings(
    settings.get_profile("default"), deadline=None, suppress_health_check=[HealthCheck.too_slow], print_blob=True
)
_SEEDED_EXAMPLES = 50

settings.register_profile("thorough", _UNTIMED, max_examples=1000)
settings.register_profile("seeded", _UNTIMED, max_examples=_SEEDED_EXAMPLES, derandomize=True, database=None)
settings.load_profile("seeded")


def pytest_configure(config: pytest.Config) -> None:
    # Derandomized tests ignore --hypothesis-seed.
    if config.getoption("hypothesis_seed") is not None:
        settings.register_profile("seeded", settings.get_profile("seeded"), derandomize=False)


def scaled_examples(count: int) -> int:
    """Return a value for `max_examples` that is `count` by default, and proportionally larger in `thorough`."""
    return count * settings().max_examples // _SEEDED_EXAMPLES
