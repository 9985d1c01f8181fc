"""The page of bundled scenarios lists each scenario once and matches the files."""

from tests.docs.scenarios import FOLDER, PAGE, SECTIONS, text


def test_every_scenario_is_in_one_section() -> None:
    listed = [name for names in SECTIONS.values() for name in names.split()]
    assert sorted(listed) == sorted(
        path.relative_to(FOLDER).with_suffix("").as_posix() for path in FOLDER.rglob("*.yaml")
    )


def test_page_matches_the_scenario_files() -> None:
    assert PAGE.read_text() == text(), "run python -m tests.docs.scenarios to regenerate the page"
