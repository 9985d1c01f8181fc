"""Format raftsim's version the way Nomad's tools expect.

Python writes a development version as `0.3.0.dev1`. Nomad and its clients parse versions with hashicorp/go-version,
which rejects that as malformed, so the HTTP API reports `0.3.0-dev.1` instead. Both forms sort the same way.
"""

from collections.abc import Mapping


def semantic_version(version: str) -> str:
    """Convert a Python version to a semantic version. A release such as `0.2.0` is unchanged."""
    return version.replace(".dev", "-dev.")


def split_prerelease(version_info: Mapping[str, str]) -> dict[str, str]:
    """Return the agent configuration's `Version` object with the prerelease in a separate field, as in Nomad."""
    release, _, prerelease = semantic_version(version_info["Version"]).partition("-")
    return {**version_info, "Version": release, "VersionPrerelease": prerelease}
