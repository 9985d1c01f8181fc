"""List what a passing test says nothing about, apart from the invariants that `rules.py` reports as unchecked."""

from collections.abc import Sequence
from typing import Final

from raftsim.grader.loading.contract import SNAPSHOT
from raftsim.grader.loading.feature_declaration import (
    CONNECTIONS,
    FAILED_WRITES,
    FREEZES,
    JOINT,
    MEMBERSHIP,
    MONOTONIC,
    NONVOTERS,
    PAUSED_APPLY,
    READS,
    SLOW_WRITES,
    STABLE_LEADER,
    THREAD_STALLS,
    TRANSFER,
)
from raftsim.grader.results.sweep_subject import UserRaft
from raftsim.grader.simulating.run import ELECTIONS, PERSISTENCE, REPLICATION

_LATER_PARTS: Final = {
    ELECTIONS: "client commands, crashes, and snapshots (run without -only to test them)",
    REPLICATION: "crashes and snapshots (run without -only to test them)",
    PERSISTENCE: "snapshots (run without -only to test them)",
}
_FEATURES: Final = {
    MEMBERSHIP: "membership changes",
    NONVOTERS: "non-voters",
    JOINT: "changes of several servers at once",
    TRANSFER: "leadership transfers",
    READS: "reads that bypass the log",
    FREEZES: "frozen machines",
}
_OPT_IN_FAULTS: Final = {
    FAILED_WRITES: "failed writes",
    SLOW_WRITES: "slow writes",
    PAUSED_APPLY: "delayed applying",
    THREAD_STALLS: "stalled threads",
}
_OPT_IN_CHECKS: Final = {STABLE_LEADER: "needless elections", MONOTONIC: "decreasing commit and match indexes"}
_NEVER_TESTED_IN_LABS: Final = ("data races and real-time speed (run the lab's own tests with 'go test -race')",)


def out_of_scope(subject: UserRaft, seeds: Sequence[int]) -> list[str]:
    """Describe the situations that the runs for these seeds didn't include."""
    omissions = []
    if subject.options.only in _LATER_PARTS:
        omissions.append(_LATER_PARTS[subject.options.only])
    elif SNAPSHOT not in subject.load().facts and subject.expects_snapshots:
        omissions.append("snapshots (part D of the lab)" if subject.lab else "snapshots")
    if subject.lab and not any(map(subject.lab_checks, seeds)):
        omissions.append("the lab's limits on time, RPCs, and log size (run without -seed to check them)")
    sizes = sorted({len(subject.options.names(seed)) for seed in seeds})
    advice = "some bugs only show up with -servers=4 or -servers=5" if sizes[-1] < 4 else "use -servers"
    omissions.append(f"cluster sizes other than {' or '.join(map(str, sizes))} ({advice})")
    if subject.lab:
        return [*omissions, *_NEVER_TESTED_IN_LABS]
    if subject.library and (parts := subject.library.library.untested):
        omissions.append(f"these parts of the library: {', '.join(parts)}")
    return [*omissions, "speed and message counts", *_untested_features(subject)]


def misread_logs(seeds: Sequence[int]) -> list[str]:
    """Describe the seeds that were rerun without reading the log, if there are any."""
    if not seeds:
        return []
    which = f"seed {seeds[0]}" if len(seeds) == 1 else f"{len(seeds):,} seeds, starting with seed {seeds[0]}"
    return [f"the log in {which} (your RPCs contradicted what raftsim read from your log field)"]


def _untested_features(subject: UserRaft) -> list[str]:
    declared = subject.load().declaration.features
    skipped = declared - subject.options.tested(subject.load()).facts
    undeclared = _FEATURES.keys() - declared - (set() if MEMBERSHIP in declared else {NONVOTERS, JOINT})
    groups = (
        (skipped, "run without -only to test them"),
        (undeclared, "see 'raftsim guide write-your-own-raft#test-more-features'"),
    )
    omissions = [
        f"{', '.join(text for feature, text in _FEATURES.items() if feature in features)} ({hint})"
        for features, hint in groups
        if features
    ]
    for kind, descriptions in (("checks", _OPT_IN_CHECKS), ("faults", _OPT_IN_FAULTS)):
        if missing := [text for feature, text in descriptions.items() if feature not in declared]:
            omissions.append(f"these opt-in {kind}: {', '.join(missing)}")
    if CONNECTIONS in declared:
        omissions.append("duplicated messages, and reordering within a connection")
    return omissions
