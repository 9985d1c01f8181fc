"""Spells raftsim's version the way Nomad's tools expect it.

Python spells a development version `0.3.0.dev1`. Nomad and its clients parse versions with hashicorp/go-version, which
rejects that as malformed, so the HTTP API reports `0.3.0-dev.1`. Both spellings sort the same way.
"""

from __future__ import annotations

from collections.abc import Mapping


def semantic_version(version: str) -> str:
    """Return a Python version as a semantic version. A release, such as `0.2.0`, stays the same."""
    return version.replace(".dev", "-dev.")


def split_prerelease(version_info: Mapping[str, str]) -> dict[str, str]:
    """Return the `Version` object of an agent's configuration with the prerelease in its own field, as in Nomad."""
    release, _, prerelease = semantic_version(version_info["Version"]).partition("-")
    return {**version_info, "Version": release, "VersionPrerelease": prerelease}
