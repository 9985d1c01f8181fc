"""Checks for raftsim. `nox` runs those that every change must pass, and `nox -t full` runs the release checks.

Arguments after `--` go to pytest, as in `nox -s soak -- tests/sim`, or to the `search` session's command.
"""

from __future__ import annotations

import os
import re
import shlex
import subprocess
from collections.abc import Sequence
from pathlib import Path

import nox

nox.options.default_venv_backend = "uv|venv"

PYTHONS = nox.project.python_versions(nox.project.load_toml("pyproject.toml"))

# Each of these markers has a session that runs its tests, even those that are also marked `integration` or `soak`.
SPECIAL_NEEDS = "(browser or compiled or downloads or go or netns or products or tlc or upgrade)"
UTILITIES = ("curl", "fish", "ip", "less", "npm", "openssl", "strace", "systemd-analyze")
SIMULATOR_TESTS = ("tests/raft", "tests/server", "tests/machine", "tests/check", "tests/sim")
VIRTUAL_TIME_TESTS = ("tests/agent_sim", "tests/testing/virtual", "tests/test_pytest_virtual_time.py")

# By default, each file runs in one worker, which is too slow for files with an hour of tests.
SPLIT_FILES = "--dist=worksteal"

# Python arguments that run a command next to a demo and decoy clusters, and fail if the command disturbs them.
GUARD = ("-m", "tests.isolation")

full_session = nox.session(tags=["full"], default=False)


# Checks for every change


@nox.session
def lint(session: nox.Session) -> None:
    """Check style, types, import contracts, the web UI's scripts, and the documentation site."""
    install_project(session, "dev", "docs")
    install_web_packages(session)
    session.run("ruff", "check")
    session.run("ruff", "format", "--check")
    for platform in ("linux", "darwin", "win32"):
        session.run("mypy", "--platform", platform)
    session.run("lint-imports")
    session.run("mkdocs", "build")
    session.run("npm", "--prefix", "tests/web", "run", "--silent", "check", external=True)


@nox.session(python=False)
def tests(session: nox.Session) -> None:
    """Run the README's test command, which creates .venv and runs the main suite, at CI's depth."""
    install, _, pytest = readme_test_command().rpartition(" && ")
    session.run("sh", "-c", install)
    session.run(".venv/bin/python", *GUARD, *shlex.split(pytest), *session.posargs, env=settings_for("ci"))


@nox.session
def default_depth(session: nox.Session) -> None:
    """Check that the scaled tests also reach their cases at the depth that plain pytest uses."""
    install_project(session, "test")
    run_pytest(session, "-m", f"scaled and not (integration or soak or {SPECIAL_NEEDS})", depth="default")


@nox.session
def tools(session: nox.Session) -> None:
    """Run the tools suite, which plain pytest replaces with one smoke test for each tool."""
    install_project(session, "test")
    run_pytest(session, "--suite=tools", wrapper=("python", *GUARD))


@nox.session
def quick_start(session: nox.Session) -> None:
    """Run the README's first command in a clone of the last commit, which builds and installs the wheel."""
    install_project(session, "test")
    test = "tests/docs/test_first_command.py::test_quick_start_launches_a_cluster[pip]"
    run_pytest(session, "-n0", "-m", "downloads", test)


@nox.session
def integration(session: nox.Session) -> None:
    """Test the tools end to end, and run the manual's examples."""
    install_project(session, "dev")
    install_programs(session, *UTILITIES)
    run_pytest(session, "-m", f"integration and not soak and not {SPECIAL_NEEDS}", wrapper=("python", *GUARD))


@nox.session
def browser(session: nox.Session) -> None:
    """Test the web UI's main screens in Chromium."""
    install_project(session, "dev")
    install_programs(session, "chromium")
    screens = ("first_screen", "live", "membership", "plan", "player", "report", "server_page")
    run_pytest(session, "-m", "browser", *(f"tests/web/browser/test_{screen}.py" for screen in screens))


@nox.session
def products(session: nox.Session) -> None:
    """Test failover and peer removal on real Nomad, Consul, Vault, and etcd servers."""
    run_product_tests(session, "products and not soak")


@nox.session
def upgrade(session: nox.Session) -> None:
    """Upgrade a cluster from the previous release while clients write, and exchange snapshots with it."""
    install_project(session, "dev")
    run_pytest(session, "-m", "upgrade and not soak", wrapper=("python", *GUARD))


@nox.session(python=False)
def newest(session: nox.Session) -> None:
    """Test the protocol, live failover, and virtual time on the newest Python, without root."""
    run_version_tests(session, PYTHONS[-1])


# The full run


@full_session
def thorough(session: nox.Session) -> None:
    """Run the scaled tests at the release depth, with randomly chosen examples."""
    install_project(session, "dev")
    install_programs(session, *UTILITIES)
    run_pytest(session, "-m", f"scaled and not soak and not {SPECIAL_NEEDS}", "--timeout=3600", depth="release")


@full_session
def search(session: nox.Session) -> None:
    """Search for bugs with fresh seeds on every core, within a time budget. An interrupted search resumes."""
    install_project(session, "test")
    session.run("python", "-m", "tests.search", *session.posargs)


@full_session
def soak(session: nox.Session) -> None:
    """Repeat tests with more seeds, rows, and time."""
    install_project(session, "dev")
    install_programs(session, *UTILITIES)
    markers = f"soak and not exhaustive and not {SPECIAL_NEEDS}"
    run_pytest(session, "-m", markers, "--timeout=3600", SPLIT_FILES, depth="release")


@full_session
def products_soak(session: nox.Session) -> None:
    """Compare verdicts, plans, and drills with real Nomad, Consul, Vault, and etcd clusters."""
    run_product_tests(session, "products and soak", "--ignore=tests/trials", SPLIT_FILES)


@full_session
def trials(session: nox.Session) -> None:
    """Repeat a fixed set of blind trials. Each batch uses the whole machine, so they run one at a time."""
    run_product_tests(session, "products and soak", "-n0", "--override-ini=testpaths=tests/trials")


@full_session
def upgrade_soak(session: nox.Session) -> None:
    """Upgrade a cluster from each of the older releases."""
    install_project(session, "dev")
    run_pytest(session, "-m", "upgrade and soak")


@full_session
def netns(session: nox.Session) -> None:
    """Test live servers on slow and broken links, with a network namespace for each server."""
    install_project(session, "test")
    install_programs(session, "ip", "ss", "tc")
    run_pytest(session, "-m", "netns", "-n2", SPLIT_FILES, wrapper=loopback_only())


@full_session
def compiled(session: nox.Session) -> None:
    """Test the compiled build, and compare its results with pure Python's."""
    install_project(session, "dev")
    install_programs(session, "gcc")
    session.run("raftsim", "compile")
    run_pytest(session, "-p", "tests.compiled.plugin", *SIMULATOR_TESTS)
    run_pytest(session, "-p", "tests.compiled.existing_builds", "-m", "compiled")


@full_session
def chromium(session: nox.Session) -> None:
    """Run every browser test in Chromium."""
    install_project(session, "dev")
    install_programs(session, "chromium")
    install_web_packages(session)
    run_pytest(session, "-m", "browser")


@full_session
def firefox(session: nox.Session) -> None:
    """Test the web UI in Firefox."""
    install_project(session, "dev")
    install_programs(session, "firefox")
    install_web_packages(session)
    session.env["RAFTSIM_FIREFOX"] = "1"
    run_pytest(session, "-m", "browser", "tests/web/browser")


@full_session
def go(session: nox.Session) -> None:
    """Test the grader on Go programs, MIT lab solutions, and Go's Raft libraries."""
    install_project(session, "dev")
    install_programs(session, "go")
    run_pytest(session, "-m", "go")


@full_session
def downloads(session: nox.Session) -> None:
    """Test the README's installation commands, PySyncObj, and determinism across Python versions."""
    install_project(session, "dev")
    install_programs(session, *(f"python{version}" for version in PYTHONS))
    run_pytest(session, "-m", "downloads and not go")


@full_session
def tlc(session: nox.Session) -> None:
    """Model-check the membership rules. With RAFTSIM_TLA_TOOLS, also check traces against etcd's specification."""
    install_project(session, "test")
    install_programs(session, "java")
    session.install("--require-hashes", "--no-deps", "-r", ".ci/tlc-requirements.txt")
    run_pytest(session, "-m", "tlc")


@nox.session(python=False, tags=["full"], default=False)
@nox.parametrize("version", PYTHONS, ids=PYTHONS)
def pythons(session: nox.Session, version: str) -> None:
    """Run both suites on the newest Python, and the version-sensitive tests on the others, all without root."""
    if version == PYTHONS[-1]:
        run_unprivileged(session, version, "--suite=all", depth="default")
    else:
        run_version_tests(session, version)


@full_session
def macos(session: nox.Session) -> None:
    """Run both suites under macOS emulation."""
    install_project(session, "test")
    run_pytest(session, "--suite=all", wrapper=("python", "-m", "tests.systems", "macos"), depth="default")


@full_session
def portable(session: nox.Session) -> None:
    """Run the bundled scenarios and the protocol tests, which also work on Windows."""
    install_project(session, "test")
    session.run("raftsim", "run", "all", "-seed=1")
    session.env["PYTHONUTF8"] = "1"
    # This omits tests/conftest.py, which requires Unix.
    plugins = ("-p", "tests.isolation.plugin", "-p", "tests.hypothesis_profiles")
    run_pytest(session, "--confcutdir=tests/raft", *plugins, "tests/raft")


# Checks that only certain changes need


@nox.session(default=False)
def exhaustive(session: nox.Session) -> None:
    """Try every state, crash point, injected bug, or published trial. This takes many hours, so pass a directory."""
    install_project(session, "test")
    run_pytest(session, "-m", "exhaustive", "-n", "auto", "--timeout=3600", SPLIT_FILES)


# Shared steps


def install_project(session: nox.Session, *groups: str) -> None:
    """Install raftsim and the locked versions of some dependency groups, with a separate state directory."""
    session.env["RAFTSIM_HOME"] = str(Path(session.virtualenv.location, "state"))
    session.install("pip>=25.1")  # the first version with --group
    session.install("-e", ".", *(f"--group={group}" for group in groups), "-c", "constraints.txt")


def install_programs(session: nox.Session, *programs: str) -> list[str]:
    """Install programs, add their directories to the session's PATH, and return those directories."""
    session.log(f"Installing {', '.join(programs)}")
    installer = subprocess.run([".ci/install", *programs], stdout=subprocess.PIPE, text=True, check=False)
    if installer.returncode != 0:
        session.error("a required program couldn't be installed")
    directories = installer.stdout.splitlines()
    session.env["PATH"] = os.pathsep.join([*directories, session.env.get("PATH") or os.environ["PATH"]])
    return directories


def install_web_packages(session: nox.Session) -> None:
    install_programs(session, "npm")
    session.run("npm", "--prefix", "tests/web", "ci", "--loglevel=error", external=True, silent=True)


def settings_for(depth: str) -> dict[str, str]:
    """Return the variables that tests/prerequisites.py and tests/depth.py read."""
    return {"RAFTSIM_PREREQUISITES": "required", "RAFTSIM_TEST_DEPTH": depth}


def run_pytest(session: nox.Session, *arguments: str, wrapper: Sequence[str] = (), depth: str = "ci") -> None:
    # Some of these tests take minutes, and the timeout only has to stop one that hangs.
    command = (*wrapper, "python", "-m", "pytest", "--timeout=600", *arguments, *session.posargs)
    session.run(*command, env=settings_for(depth), external=True)


def run_product_tests(session: nox.Session, markers: str, *arguments: str) -> None:
    """Run tests in a network namespace that has only loopback, so that real servers can't reach any other host."""
    install_project(session, "dev")
    install_programs(session, *UTILITIES, "tc", "nomad", "consul", "vault", "etcd")
    run_pytest(session, "-m", markers, *arguments, wrapper=loopback_only())


def loopback_only() -> tuple[str, ...]:
    """Return a command prefix that runs a program as root in a new network namespace."""
    user_namespace = () if os.geteuid() == 0 else ("--map-root-user",)
    return ("unshare", *user_namespace, "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh")


def run_version_tests(session: nox.Session, version: str) -> None:
    live_tests = ("tests/network/test_live_server.py", "tests/acceptance/test_failover.py")
    pickling = "tests/ops/plan/test_simulation.py"
    tests = ("tests/raft", pickling, *live_tests, *VIRTUAL_TIME_TESTS)
    run_unprivileged(session, version, "-m", "not soak and not tlc", *tests)


def run_unprivileged(session: nox.Session, version: str, *arguments: str, depth: str = "ci") -> None:
    (directory,) = install_programs(session, f"python{version}")
    command = readme_test_command(*arguments, *session.posargs)
    session.run(".ci/run-unprivileged", f"{directory}/python3", command, env=settings_for(depth))


def readme_test_command(*arguments: str) -> str:
    """Return the shell command under "Test it" in the README, followed by some arguments for pytest."""
    readme = Path("README.md").read_text(encoding="utf-8")
    (command,) = re.findall(r"^## Test it$.*?^```sh\n(.*?)\n```", readme, re.MULTILINE | re.DOTALL)
    return f"{command} {shlex.join(arguments)}"
