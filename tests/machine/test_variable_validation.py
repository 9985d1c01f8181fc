"""Tests for reserved variable paths, and for limits on names and items."""

import pytest

from raftsim.machine.base import InvalidRequest
from raftsim.machine.variable_validation import check_delete, check_put, check_template


@pytest.mark.parametrize(
    "path",
    [
        "nomad/job-templates/a",
        "nomad/jobs",
        "nomad/jobs/a/b",
        "nomad/sentinel",
        "app/job-templates",
        "nomads/job-templates",
    ],
)
def test_unreserved_paths_are_accepted(path: str) -> None:
    check_put("default", path, {})
    check_template(path)


@pytest.mark.parametrize("path", ["nomad/job-templates", "nomad/job-templates/a/b"])
def test_template_depth_is_enforced_only_for_new_requests(path: str) -> None:
    check_put("default", path, {})
    with pytest.raises(InvalidRequest, match="reserved directory"):
        check_template(path)


@pytest.mark.parametrize("path", ["nomad", "nomad/app"])
def test_template_check_ignores_other_reserved_paths(path: str) -> None:
    check_template(path)


def test_size_limit_applies_to_the_sum_of_all_items() -> None:
    items = {"abc": "x" * 32765, "def": "x" * 32765}
    check_put("default", "a", items)
    with pytest.raises(InvalidRequest, match="64KiB"):
        check_put("default", "a", {**items, "g": ""})


def test_delete_accepts_any_name_up_to_8_kib() -> None:
    check_delete("." * 8192, "." * 8192)
