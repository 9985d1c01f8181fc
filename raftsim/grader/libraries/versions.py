"""Compare the version numbers of Go modules and Python packages."""

import re
from dataclasses import dataclass
from typing import Final

LATEST: Final = "latest"
_RELEASE: Final = re.compile(r"v?(\d{1,9}(?:\.\d{1,9})+)([-.]?[a-z][\w.]*)?(?:\+incompatible)?")


def release_order(version: str) -> tuple[int, ...] | None:
    """Return a key that sorts releases, or None if `version` isn't a release. For example, a commit has no order."""
    release = _RELEASE.fullmatch(version)
    if release is None:
        return None
    major, minor, patch, *_ = (*map(int, release[1].split(".")), 0)
    is_final = not release[2]
    return major, minor, patch, is_final


@dataclass(frozen=True, slots=True)
class Versions:
    """The releases from `since` up to, but not including, `before`. An empty bound is open."""

    since: str = ""
    before: str = ""

    def may_include(self, version: str) -> bool:
        """Return False only for a release outside this range. A commit or a fork ("") could be anywhere."""
        order, since, before = map(release_order, (version, self.since, self.before))
        if order is None:
            return True
        return (since is None or since <= order) and (before is None or order < before)
