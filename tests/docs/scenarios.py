"""Generates the page of the bundled scenarios from their files. `python -m tests.docs.scenarios` writes it."""

from __future__ import annotations

import re
from pathlib import Path
from textwrap import fill

from raftsim.scenario import titles
from raftsim.scenario.language.load import load
from raftsim.scenario.language.simulated_only import only_simulated
from tests.docs.pages import DOCS
from tests.scenario.planted import TRAPS

PAGE = DOCS / "reference" / "scenarios.md"
FOLDER = Path(__file__).parents[2] / "scenarios"
BEGINNING = """# The scenarios

`raftsim run NAME` runs a scenario; those with a * cannot run with `-live`. Each file begins with a description. A
[planted bug](mutants.md) in brackets is a mistake that the scenario finds: `raftsim run NAME -mutant=BUG` shows
its effect. Behind an outage stand the options that prevent it.
"""
SECTIONS = {
    "For operators": """
        addresses-reused all-ips-changed blue-green-6 disk-full-leader early-promotion failover-budget ghost-peer
        grow-and-shrink leader-crash leadership-transfer lost-management-token lost-quorum minority-loss
        minority-partition mixed-versions moving-between-regions outage-recovery protocol-2-to-3 remove-dead-peer
        remove-leader restore-under-load rolling-restart slow-disks slow-follower slow-link three-regions
        thundering-herd two-operators wiped-server
    """,
    "For teachers and students": """
        clean-election crash-mid-replication even-halves figure-8 leader-isolated lossy-network snapshot-catch-up
        split-vote split-vote-storm stale-candidate stale-read stale-vote-reply vote-survives-restart
    """,
    "Lectures": """
        lectures/election lectures/split-vote lectures/replication lectures/conflict lectures/figure-8
        lectures/membership lectures/reads
    """,
    "For protocol engineers": """
        bit-rot bridge clock-drift clogged-links delayed-append disk-stall-leader duplicates-and-detours failed-sync
        first-commit-first flapping-link leader-deaf leader-unheard learner-behind-the-log lock-and-clock
        majorities-ring paused-leader power-cut quorum-at-the-edge removed-while-away retried-writes
        slow-follower-snapshot snapshot-interrupted storm
    """,
    "Famous outages": """
        outages/bonsai-fourth-node outages/cloudflare-2020 outages/consul-rolling-reboot outages/datadog-2023
        outages/etcd-add-before-remove outages/etcd-deaf-follower outages/github-2018 outages/gocardless-2017
        outages/k8s-new-addresses outages/omni-chained outages/omni-constrained outages/omni-quorum-loss
        outages/pagerduty-2013 outages/raft-hung-disk outages/roblox-2021
    """,
}
HINT = re.compile(r"^# (Prevent it|See the outage): (raftsim run (\S+) (.*))$", re.MULTILINE)


def entry(name: str) -> str:
    scenario = load(str(FOLDER / f"{name}.yaml"))
    line = f"- [{name}](../../scenarios/{name}.yaml){'*' * bool(only_simulated(scenario))}: {titles.title(scenario)}"
    if bugs := ", ".join(f"`{mutant}`" for story, mutant, _ in TRAPS if story == name):
        line += f" ({bugs})"
    if name.startswith("outages/"):
        hint = HINT.search(scenario.text)
        assert hint is not None, name
        line += f": `{hint[4]}`" if hint[1] == "Prevent it" else f". raftsim prevents it; to see it: `{hint[4]}`"
    return fill(line, 120, subsequent_indent="  ", break_on_hyphens=False, break_long_words=False)


def text() -> str:
    """The expected text of the page."""
    parts = [BEGINNING]
    for heading, names in SECTIONS.items():
        entries = "\n".join(map(entry, names.split()))
        parts.append(f"## {heading}\n\n{entries}\n")
    return "\n".join(parts)


if __name__ == "__main__":
    PAGE.write_text(text())
