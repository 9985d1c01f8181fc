"""A pytest plugin that links the existing compiled builds into the tests' empty state directory. Load it with `-p`."""

from raftsim.cli.compiled_form import builds_directory

_BUILDS = builds_directory()  # Plugins from `-p` are imported before the tests are isolated.


def pytest_configure() -> None:
    builds_directory().symlink_to(_BUILDS)
