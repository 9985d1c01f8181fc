"""`nox` decides whether a change may merge, and `nox -t full` decides whether a commit may be released.

Arguments after `--` go to pytest, as in `nox -s soak -- tests/sim`. `search`, `growth`, and `full` have their own.
"""

import os
import re
import shlex
import subprocess
import sys
from collections.abc import Sequence
from functools import partial
from pathlib import Path

import nox

nox.options.default_venv_backend = "uv|venv"

(PYTHON,) = nox.project.python_versions(nox.project.load_toml("pyproject.toml"))
PYODIDE_PYTHON = "3.14"  # the version that runs the simulator on a static site

# Each of these markers has a session that runs its tests, even those that are also marked `integration` or `soak`.
SPECIAL_NEEDS = "(browser or compiled or downloads or go or netns or products or tlc)"
UTILITIES = ("curl", "fish", "ip", "less", "locales", "npm", "openssl", "strace", "systemd-analyze")
SIMULATOR_TESTS = ("tests/raft", "tests/server", "tests/machine", "tests/check", "tests/sim")

# By default, each file runs in one worker, which is too slow for files with an hour of tests.
SPLIT_FILES = "--dist=worksteal"

# Python arguments that run a command next to a demo and decoy clusters, and fail if the command disturbs them.
GUARD = ("-m", "tests.isolation")

# After Ctrl-C, pytest needs time to stop its servers. By default, nox kills it within a second.
STOP_TIMEOUT_S = 60

# The `full` session runs every session that has this tag.
RELEASE = ["release"]
merge_session = partial(nox.session, tags=RELEASE)
release_session = partial(nox.session, tags=RELEASE, default=False)


# Before a merge. Only the commit may decide these results, so none of these sessions starts another product's servers.


@merge_session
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


@merge_session(python=False)
def readme(session: nox.Session) -> None:
    """Run the README's test command at CI's depth, which creates .venv. Then run its quick start."""
    install_programs(session, "curl")
    install, _, command = readme_test_command().rpartition(" && ")
    pytest = shlex.split(command)
    session.run("sh", "-c", install)
    run_tests(session, ".venv/bin/python", *GUARD, *pytest, *session.posargs)
    if not session.posargs:
        # A reader gets the default depth, where the scaled tests must also reach their cases.
        markers = f"scaled and not (integration or soak or upgrade or {SPECIAL_NEEDS})"
        run_tests(session, *pytest, "--suite=quick", "-m", markers, depth="default")
        quick_start = "tests/docs/test_first_command.py::test_quick_start_launches_a_cluster[pip]"
        # A dependency's new release must not change this verdict. The `downloads` session tries the newest versions.
        session.env["PIP_CONSTRAINT"] = Path("constraints.txt").resolve().as_uri()
        run_tests(session, *pytest, "-n0", "-m", "downloads", quick_start)


@merge_session
def tests(session: nox.Session) -> None:
    """Run the tests that plain pytest omits, including the manual's examples and an upgrade from the last release."""
    install_project(session, "dev")
    install_programs(session, *UTILITIES)
    # In a single run, the tests that compute can use the cores while other tests wait for live servers.
    run_pytest(session, "--suite=rest", "-m", f"not soak and not {SPECIAL_NEEDS}", wrapper=("python", *GUARD))


@merge_session
def clients(session: nox.Session) -> None:
    """Test the API with the real nomad CLI, and the web UI's main screens with Chromium."""
    install_project(session, "dev")
    install_programs(session, "chromium", "nomad")
    screens = ("first_screen", "live", "membership", "plan", "player", "report", "server_page")
    files = ("tests/acceptance/test_nomad_command.py", *(f"tests/web/browser/test_{name}.py" for name in screens))
    run_pytest(session, "-m", "browser or products", default_paths(*files))


# Before a release


@nox.session(python=False, tags=["full"], default=False)
def full(session: nox.Session) -> None:
    """Run every session tagged `release` on the current commit, resuming an earlier run. Pass --help for options."""
    session.run(sys.executable, ".ci/release_check.py", *session.posargs, interrupt_timeout=2 * STOP_TIMEOUT_S)


@release_session
def thorough(session: nox.Session) -> None:
    """Run the scaled tests at the release depth, with randomly chosen examples."""
    install_project(session, "dev")
    install_programs(session, *UTILITIES)
    markers = f"scaled and not (soak or upgrade or {SPECIAL_NEEDS})"
    run_pytest(session, "-m", markers, "--timeout=3600", depth="release")


@release_session
def search(session: nox.Session) -> None:
    """Search for bugs with fresh seeds on every core, within a time budget. An interrupted search resumes."""
    install_project(session, "test")
    session.run("python", "-m", "tests.search", *session.posargs)


@release_session
def growth(session: nox.Session) -> None:
    """Check that CPU time and memory grow no faster than the work."""
    install_project(session, "test")
    session.run("python", "-m", "benchmarks.growth", *session.posargs)


@release_session
def soak(session: nox.Session) -> None:
    """Repeat tests with more seeds, rows, and time."""
    install_project(session, "dev")
    install_programs(session, *UTILITIES)
    markers = f"soak and not (exhaustive or upgrade or {SPECIAL_NEEDS})"
    run_pytest(session, "-m", markers, "--timeout=3600", SPLIT_FILES, depth="release")


@release_session
def products(session: nox.Session) -> None:
    """Test failovers, verdicts, plans, and drills on real Nomad, Consul, Vault, and etcd servers."""
    run_product_tests(session, "--ignore=tests/trials", SPLIT_FILES)


@release_session
def trials(session: nox.Session) -> None:
    """Repeat a fixed set of blind trials. Each batch uses the whole machine, so they run one at a time."""
    run_product_tests(session, "-n0", default_paths("tests/trials"))


@release_session
def upgrade_soak(session: nox.Session) -> None:
    """Upgrade from each of the older releases, and run all the examples in the latest release's manual."""
    install_project(session, "dev")
    run_pytest(session, "-m", "upgrade and soak")


@release_session
def netns(session: nox.Session) -> None:
    """Test live servers on slow and broken links, with a network namespace for each server."""
    install_project(session, "test")
    install_programs(session, "ip", "ss", "tc")
    run_pytest(session, "-m", "netns", "-n2", SPLIT_FILES, wrapper=loopback_only())


@release_session
def compiled(session: nox.Session) -> None:
    """Test the compiled build, and compare its results with pure Python's."""
    install_project(session, "dev")
    install_programs(session, "gcc")
    session.run("raftsim", "compile")
    run_pytest(session, "-p", "tests.compiled.plugin", *SIMULATOR_TESTS)
    run_pytest(session, "-p", "tests.compiled.existing_builds", "-m", "compiled")


@release_session
@nox.parametrize("browser", ["chromium", "firefox"], ids=["chromium", "firefox"])
def browsers(session: nox.Session, browser: str) -> None:
    """Run every test of the web UI in a browser."""
    install_project(session, "dev")
    install_programs(session, browser)
    install_web_packages(session)
    if browser == "firefox":
        session.env["RAFTSIM_FIREFOX"] = "1"
    # The benchmarks also use a browser, but only Chromium.
    run_pytest(session, "-m", "browser", default_paths("tests/web/browser" if browser == "firefox" else "tests"))


@release_session
def go(session: nox.Session) -> None:
    """Test the grader on Go programs, MIT lab solutions, and Go's Raft libraries."""
    install_project(session, "dev")
    install_programs(session, "go")
    run_pytest(session, "-m", "go")


@release_session
def downloads(session: nox.Session) -> None:
    """Test the README's installation commands, PySyncObj, and determinism in Pyodide's Python."""
    install_project(session, "dev")
    install_programs(session, f"python{PYODIDE_PYTHON}")
    run_pytest(session, "-m", "downloads and not go")


@release_session
def tlc(session: nox.Session) -> None:
    """Model-check the membership rules. With RAFTSIM_TLA_TOOLS, also check traces against etcd's specification."""
    install_project(session, "test")
    install_programs(session, "java")
    # uv would also demand hashes for the constraints in pyproject.toml.
    session.run_install("pip", "install", "-q", "--require-hashes", "--no-deps", "-r", ".ci/tlc-requirements.txt")
    run_pytest(session, "-m", "tlc")


@release_session(python=False)
def unprivileged(session: nox.Session) -> None:
    """Run every unmarked test without root, and with only a few programs on the PATH."""
    (directory,) = install_programs(session, "curl", f"python{PYTHON}")
    command = readme_test_command("--suite=all", *session.posargs)
    run_tests(session, ".ci/run-unprivileged", f"{directory}/python3", command, depth="default")


@release_session
def macos(session: nox.Session) -> None:
    """Run every unmarked test under macOS emulation."""
    install_project(session, "test")
    run_pytest(session, "--suite=all", wrapper=("python", "-m", "tests.systems", "macos"), depth="default")


@release_session
def portable(session: nox.Session) -> None:
    """Run the bundled scenarios and the protocol tests, which also work on Windows."""
    install_project(session, "test")
    session.run("raftsim", "run", "all", "-seed=1")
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
    session.install("pip")  # uv doesn't put it in an environment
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


def default_paths(*paths: str) -> str:
    """Return an option that tells pytest where to look, unless the session's arguments include a path."""
    return f"--override-ini=testpaths={' '.join(paths)}"


def run_tests(session: nox.Session, *command: str, depth: str = "ci") -> None:
    """Run a command with the variables that tests/prerequisites.py and tests/depth.py read."""
    settings = {"RAFTSIM_PREREQUISITES": "required", "RAFTSIM_TEST_DEPTH": depth}
    session.run(*command, env=settings, external=True, interrupt_timeout=STOP_TIMEOUT_S)


def run_pytest(session: nox.Session, *arguments: str, wrapper: Sequence[str] = (), depth: str = "ci") -> None:
    # Some of these tests take minutes, and the timeout only has to stop one that hangs.
    run_tests(session, *wrapper, "python", "-m", "pytest", "--timeout=600", *arguments, *session.posargs, depth=depth)


def run_product_tests(session: nox.Session, *arguments: str) -> None:
    """Run tests in a network namespace that has only loopback, so that real servers can't reach any other host."""
    install_project(session, "dev")
    install_programs(session, *UTILITIES, "tc", "nomad", "consul", "vault", "etcd")
    run_pytest(session, "-m", "products", *arguments, wrapper=loopback_only())


def loopback_only() -> tuple[str, ...]:
    """Return a command prefix that runs a program as root in a new network namespace."""
    user_namespace = () if os.geteuid() == 0 else ("--map-root-user",)
    return ("unshare", *user_namespace, "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh")


def readme_test_command(*arguments: str) -> str:
    """Return the shell command under "Test it" in the README, followed by some arguments for pytest."""
    readme = Path("README.md").read_text(encoding="utf-8")
    (command,) = re.findall(r"^## Test it$.*?^```sh\n(.*?)\n```", readme, re.MULTILINE | re.DOTALL)
    return f"{command} {shlex.join(arguments)}"
