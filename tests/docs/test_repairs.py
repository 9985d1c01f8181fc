"""The manual marks every repair that `raftsim explain` can print as tested or untested."""

import pytest

from raftsim.ops.logs.diagnosis.advice import printable_repairs
from raftsim.products.registry import REAL_PRODUCTS
from tests.docs.repairs import PAGE, text
from tests.trials.repairs.cases import CASES
from tests.trials.repairs.results import load_results


def test_page_is_current() -> None:
    assert PAGE.read_text() == text(load_results()), "run: python -m tests.docs.repairs"


@pytest.mark.parametrize("product", REAL_PRODUCTS)
def test_page_lists_every_destructive_repair(product: str) -> None:
    page = PAGE.read_text()
    causes = [cause for cause, steps in printable_repairs(product).items() if any(step.destructive for step in steps)]
    assert causes
    assert [cause for cause in causes if f"`{cause}`" not in page] == []
    assert "Every other repair is untested" in page


def test_repair_with_changed_commands_is_no_longer_tested() -> None:
    outdated = {name: result | {"fingerprint": "other"} for name, result in load_results().items()}
    assert text(outdated) == text({}) != text(load_results())


def test_every_result_has_a_case() -> None:
    assert load_results().keys() <= {case.name for case in CASES}
