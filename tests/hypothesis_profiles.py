"""A pytest plugin that configures Hypothesis. Examples come from a fixed seed, except at the `release` depth."""

import pytest
from hypothesis import HealthCheck, settings

from tests.depth import DEPTH, scaled

settings.register_profile(
    "raftsim",
    # The parent is explicit because Hypothesis would otherwise disable the example database whenever CI is set.
    settings.get_profile("default"),
    # Hypothesis starts with its simplest examples, so fewer than 20 would test very little.
    max_examples=scaled(50, at_least=20),
    # A slow machine must not fail a test, so nothing limits how long an example takes to generate or run.
    deadline=None,
    suppress_health_check=[HealthCheck.too_slow],
    print_blob=True,
    **({} if DEPTH == "release" else {"derandomize": True, "database": None}),
)
settings.load_profile("raftsim")


def pytest_configure(config: pytest.Config) -> None:
    # Derandomized tests ignore --hypothesis-seed.
    if config.getoption("hypothesis_seed") is not None:
        settings.register_profile("raftsim", settings.get_profile("raftsim"), derandomize=False)
