"""A pytest plugin that divides the tests into the `main` and `tools` suites.

`main` covers the core, local clusters, scenarios, and property tests, and includes every file that isn't listed here.
"""

from __future__ import annotations

from pathlib import Path

import pytest

TESTS = Path(__file__).parent

# test_tools.py runs each of these commands once in the main suite.
TOOL_COMMANDS = (
    "advise", "compile", "diff", "drill", "experiment", "explain", "explore", "export", "fidelity", "guide",
    "inevitable", "judge", "mutants", "plan", "shim", "shrink", "site", "sweep", "test", "twin", "ui", "why",
)  # fmt: skip
TOOL_PATHS = (
    # Tools for operators, and support for other products
    "measure", "ops/drill", "ops/logs", "ops/plan", "ops/twin", "ops/why", "products",
    "scenario/live/test_on_product.py",
    # Viewing and exporting runs
    "cli/page", "report", "trace/test_export.py", "web",
    # Testing other implementations
    "check/history_files", "grader",
    # Finding and shrinking bugs. The rest of bughunt/ also tests the servers, so it stays in `main`.
    "bughunt/agent_swarm/oracle", "bughunt/agent_swarm/test_planning.py",
    "bughunt/explore", "bughunt/mutants/test_catalogue.py", "bughunt/plans", "bughunt/shrink", "bughunt/sweep",
    "bughunt/swarm/test_plan_generator.py",
    # The compiled build
    "cli/test_compiled_form.py", "compiled",
    # The manual, and the project's own tooling
    "benchmarks", "deploy", "docs", "forked", "search", "trials",
    "test_hypothesis_profiles.py", "test_prerequisites.py", "test_suites.py",
)  # fmt: skip
_TOOLS = {TESTS / path for path in (*TOOL_PATHS, *(f"cli/commands/test_{name}.py" for name in TOOL_COMMANDS))}


def suite_of(path):
    return "main" if _TOOLS.isdisjoint((path, *path.parents)) else "tools"


def pytest_addoption(parser):
    parser.addoption(
        "--suite",
        choices=("main", "tools", "all"),
        help="the tests to collect (default: main, or all if you select tests with a path, -k, -m, or --last-failed)",
    )


def _selected_suite(config):
    option = config.option
    has_paths = config.args_source == pytest.Config.ArgsSource.ARGS
    has_filter = option.keyword or option.markexpr not in config.getini("addopts") or config.getoption("lf", None)
    return option.suite or ("all" if has_paths or has_filter else "main")


def pytest_ignore_collect(collection_path, config):
    # A marker would be simpler, but every worker would still have to import the files that it deselects.
    if collection_path.is_file() and _selected_suite(config) not in ("all", suite_of(collection_path)):
        return True
    return None


def pytest_terminal_summary(terminalreporter, config):
    if _selected_suite(config) == "main":
        terminalreporter.write_line("This was the main suite. To test the other tools in full, add --suite=tools.")
