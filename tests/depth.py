"""How many seeds, examples, and crash points the tests try. Set RAFTSIM_TEST_DEPTH to `default`, `ci`, or `release`.

This is also a pytest plugin, which marks the tests that depend on the depth as `scaled`.
"""

import math
import os

import pytest

_FACTORS = {"default": 0.25, "ci": 1, "release": 4}

DEPTH = os.environ.get("RAFTSIM_TEST_DEPTH") or "default"
if DEPTH not in _FACTORS:
    raise pytest.UsageError(f"RAFTSIM_TEST_DEPTH must be one of {', '.join(_FACTORS)}, got {DEPTH!r}")


def scaled(count, *, at_least=1):
    """Scale the number of seeds or examples that CI tries. `at_least` is what the test needs to reach its cases."""
    return max(at_least, math.ceil(count * _FACTORS[DEPTH]))


def stride():
    """Return the distance between the crash points to try. It's odd, so it doesn't stay aligned with any field."""
    return 3 if DEPTH == "default" else 1


def pytest_configure(config):
    config.addinivalue_line("markers", "scaled: depends on the depth; tests/depth.py adds this marker")


def pytest_itemcollected(item):
    names = vars(item.module)
    is_property = item.get_closest_marker("hypothesis") or getattr(item.obj, "is_hypothesis_test", False)
    if is_property or names.get("scaled") is scaled or names.get("stride") is stride:
        item.add_marker("scaled")
