"""Every product's directory has the parts that the registry loads, and they're loaded only on demand."""

import subprocess
import sys

import pytest

from raftsim.products.log_tables import log_tables
from raftsim.products.programs import adapter_of
from raftsim.products.registry import FALLBACK, PRODUCTS, REAL_PRODUCTS, load


@pytest.mark.parametrize("key", REAL_PRODUCTS)
def test_product_has_all_required_modules(key: str) -> None:
    facts = PRODUCTS[key]
    assert facts.key == key
    assert adapter_of(f"/opt/{facts.program}-1.2").product == key
    assert load(key, "find").FINDER is not None or facts is FALLBACK
    assert load(key, "observe").OBSERVER.repairs.permissions
    assert load(key, "output").READER.facts is facts
    assert log_tables()[key]["detection"]["signature"]


def test_entry_points_load_only_facts() -> None:
    code = "import sys; from raftsim.products import find_cluster, programs, survey; print(*sys.modules)"
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, timeout=60, check=True)
    prefixes = tuple(f"raftsim.products.{key}." for key in REAL_PRODUCTS)
    loaded = {name for name in done.stdout.split() if name.startswith(prefixes)}
    assert loaded == {f"{prefix}facts" for prefix in prefixes}
