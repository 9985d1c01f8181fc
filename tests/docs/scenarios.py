"""Generate the list of bundled scenarios. Run `python -m tests.docs.scenarios` to update the page."""

import re
from pathlib import Path
from textwrap import fill

from raftsim.scenario import titles
from raftsim.scenario.language.load import load
from raftsim.scenario.language.simulated_only import only_simulated
from tests.docs.pages import DOCS
from tests.scenario.reproducers import REPRODUCERS

PAGE = DOCS / "reference" / "scenarios.md"
FOLDER = Path(__file__).parents[2] / "scenarios"
BEGINNING = """# Bundled scenarios

To run a scenario, use `raftsim run NAME`. You can also add `-live` to run it against live servers, unless it's marked
as *simulator only*. Each scenario file starts with a longer description.

Many scenarios catch specific [mutants](mutants.md), which are known bugs that you can inject. To see what a mutant
does, run `raftsim run NAME -mutant=BUG`. Each of the famous outages lists the options that prevent it. To present a
lecture, see [Teach Raft](../how-to/teach-raft.md#give-a-lecture).
"""
SECTIONS = {
    "For operators": """
        addresses-reused all-ips-changed blue-green-6 disk-full-leader early-promotion failover-budget ghost-peer
        grow-and-shrink leader-crash leadership-transfer lost-management-token lost-quorum minority-loss
        minority-partition mixed-versions moving-between-regions outage-recovery protocol-2-to-3 remove-dead-peer
        remove-leader removed-peer-returns restore-under-load rolling-restart slow-disks slow-follower slow-link
        three-regions thundering-herd two-operators wiped-server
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
    """Return the list item for a scenario."""
    scenario = load(str(FOLDER / f"{name}.yaml"))
    mode = " (*simulator only*)" if only_simulated(scenario) else ""
    line = f"- [{name}](../../scenarios/{name}.yaml){mode}: {titles.title(scenario)}."
    if mutants := [f"`{mutant}`" for scenario_name, mutant, _ in REPRODUCERS if scenario_name == name]:
        listed = " and ".join(mutants) if len(mutants) < 3 else f"{', '.join(mutants[:-1])}, and {mutants[-1]}"
        line += f" Catches {listed}."
    if name.startswith("outages/"):
        hint = HINT.search(scenario.text)
        assert hint is not None, name
        if hint[1] == "Prevent it":
            line += f" To prevent the outage, add `{hint[4]}`."
        else:
            line += f" raftsim avoids this outage by default. To reproduce it, add `{hint[4]}`."
    return fill(line, 120, subsequent_indent="  ", break_on_hyphens=False, break_long_words=False)


def text() -> str:
    """Return the expected text of the page."""
    parts = [BEGINNING]
    for heading, names in SECTIONS.items():
        entries = "\n".join(map(entry, names.split()))
        parts.append(f"## {heading}\n\n{entries}\n")
    return "\n".join(parts)


if __name__ == "__main__":
    PAGE.write_text(text())
