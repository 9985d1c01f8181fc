"""The README's commands find a wheel for every package on every supported system, so they need no compiler.

pip takes the newest version of a package even if it has to build it, and can't resolve like that for another system.
uv chooses versions in the same way, and it can. But uv doesn't know a target's `platform_release`, so the markers in
our own files are evaluated here.
"""

import os
import re
import subprocess
import sys
import tomllib
from dataclasses import dataclass
from pathlib import Path

import pytest
from packaging.markers import Marker
from packaging.requirements import Requirement
from packaging.tags import compatible_tags, cpython_tags, mac_platforms
from packaging.utils import parse_wheel_filename

from tests.test_packaging import CONSTRAINTS, PROJECT, ROOT

pytestmark = pytest.mark.downloads

PYTHONS = re.findall(r"Python :: (3\.\d+)", "\n".join(PROJECT["project"]["classifiers"]))
OLDEST_GLIBC_MINOR = 28
DARWIN_RELEASES = {13: "22.6.0", 14: "23.6.0", 15: "24.6.0", 26: "25.2.0"}


@dataclass(frozen=True)
class Target:
    name: str
    python: str
    markers: dict[str, str]
    wheel_platforms: list[str]
    uv_platform: str
    macos_version: str = ""

    def matches(self, marker: Marker | None) -> bool:
        python = {"python_version": self.python, "python_full_version": f"{self.python}.0"}
        return marker is None or marker.evaluate({**python, **self.markers})

    def can_install(self, wheel_url: str) -> bool:
        version = tuple(map(int, self.python.split(".")))
        interpreter = f"cp{self.python.replace('.', '')}"
        supported = {
            *cpython_tags(version, [interpreter], self.wheel_platforms),
            *compatible_tags(version, interpreter, self.wheel_platforms),
        }
        *_, tags = parse_wheel_filename(wheel_url.rpartition("/")[2])
        return not supported.isdisjoint(tags)


def system_markers(system: str, sys_platform: str, machine: str, release: str) -> dict[str, str]:
    return {
        "os_name": "nt" if system == "Windows" else "posix",
        "platform_system": system,
        "sys_platform": sys_platform,
        "platform_machine": machine,
        "platform_release": release,
    }


def macos(version: int, machine: str, python: str) -> Target:
    markers = system_markers("Darwin", "darwin", machine, DARWIN_RELEASES[version])
    platforms = list(mac_platforms((version, 0), machine))
    uv_platform = f"{machine.replace('arm64', 'aarch64')}-apple-darwin"
    return Target(f"macos{version}-{machine}", python, markers, platforms, uv_platform, f"{version}.0")


def linux(machine: str, python: str) -> Target:
    markers = system_markers("Linux", "linux", machine, "6.22.0-23.fc45")  # It resembles the Darwin releases.
    versions = ["2014", *(f"_2_{minor}" for minor in range(5, OLDEST_GLIBC_MINOR + 1))]
    platforms = [f"manylinux{version}_{machine}" for version in versions]
    return Target(f"linux-{machine}", python, markers, platforms, f"{machine}-manylinux_2_{OLDEST_GLIBC_MINOR}")


def windows(machine: str, python: str) -> Target:
    markers = system_markers("Windows", "win32", machine, "11")
    uv_platform = f"{'x86_64' if machine == 'AMD64' else 'aarch64'}-pc-windows-msvc"
    return Target(f"windows-{machine.lower()}", python, markers, [f"win_{machine.lower()}"], uv_platform)


TARGETS = [
    *(
        macos(version, machine, python)
        for version in DARWIN_RELEASES
        for machine in ("arm64", "x86_64")
        for python in PYTHONS
    ),
    *(linux(machine, python) for machine in ("x86_64", "aarch64") for python in PYTHONS),
    *(windows(machine, python) for machine in ("AMD64", "ARM64") for python in PYTHONS),
]
each_target = pytest.mark.parametrize("target", TARGETS, ids=lambda target: f"{target.name}-{target.python}")


def resolve(directory: Path, *arguments: str, macos_version: str = "") -> list[dict]:
    """Return the packages that uv selects, in the format of pylock.toml."""
    uv = pytest.importorskip("uv", reason="uv is not installed").find_uv_bin()
    command = [uv, "pip", "compile", "--quiet", "--format=pylock.toml", "--python", sys.executable, *arguments]
    environment = {**os.environ, "MACOSX_DEPLOYMENT_TARGET": macos_version}
    result = subprocess.run(command, cwd=directory, env=environment, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stderr
    return tomllib.loads(result.stdout)["packages"]


def resolve_for(target: Target, directory: Path, requirements: list[str], constraints: list[str]) -> list[dict]:
    for name, lines in ("requirements.in", requirements), ("constraints.in", constraints):
        selected = [line.partition(";")[0] for line in lines if target.matches(Requirement(line).marker)]
        (directory / name).write_text("\n".join(selected))
    options = [f"--python-platform={target.uv_platform}", f"--python-version={target.python}"]
    return resolve(directory, "requirements.in", "-c", "constraints.in", *options, macos_version=target.macos_version)


def without_wheels(packages: list[dict], target: Target) -> list[str]:
    assert packages
    return [
        f"{package['name']}=={package['version']}"
        for package in packages
        if not any(target.can_install(wheel["url"]) for wheel in package.get("wheels", ()))
    ]


@each_target
def test_quick_start_needs_only_wheels(target, tmp_path):
    requirements = [*PROJECT["build-system"]["requires"], *PROJECT["project"]["dependencies"]]
    assert without_wheels(resolve_for(target, tmp_path, requirements, []), target) == []


@each_target
def test_test_command_needs_only_wheels(target, tmp_path):
    requirements = [*PROJECT["project"]["dependencies"], *PROJECT["dependency-groups"]["test"]]
    assert without_wheels(resolve_for(target, tmp_path, requirements, CONSTRAINTS), target) == []


@each_target
def test_tls_extra_needs_only_wheels(target, tmp_path):
    requirements = PROJECT["project"]["optional-dependencies"]["tls"]
    assert without_wheels(resolve_for(target, tmp_path, requirements, []), target) == []


@pytest.fixture(scope="module")
def universal_resolution():
    """Resolve once for all systems, as `uv run` does. This keeps the markers of indirect dependencies."""
    return resolve(ROOT, "pyproject.toml", "--group=test", "--universal", f"--python-version={PYTHONS[0]}")


@each_target
def test_uv_run_needs_only_wheels(target, universal_resolution):
    packages = [
        package
        for package in universal_resolution
        if "marker" not in package or target.matches(Marker(package["marker"]))
    ]
    assert without_wheels(packages, target) == []
