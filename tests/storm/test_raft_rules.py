"""Each of Raft's rules has a mutant that breaks it."""

from contextlib import closing
from dataclasses import replace

import pytest

from raftsim.bughunt.mutants.catalogue import CATALOGUE
from raftsim.bughunt.mutants.run_reproducer import reproducer_file, run_reproducer_with_mutant
from raftsim.bughunt.mutants.run_with_mutant import MutatedPackage
from raftsim.storm.raft_rules.rule import RULES

MUTANTS = {
    "adopt newer terms": "reply-term-ignored",
    "grant votes": "repeated-request-refused",
    "deny votes": "any-log-gets-the-vote",
    "stickiness": "nobody-is-loyal",
    "honor leases": "lease-forgotten-at-restart",
    "pre-vote": "pre-vote-binds",
    "restart the timer": "timer-kept-after-vote",
    "keep the timer": "timer-reset-by-anything",
    "random timeouts": "timeout-below-minimum",
    "campaign": "non-voter-stands",
    "request votes": "vote-asked-before-sync",
    "count votes": "late-grants-counted",
    "fast failover": "any-exit-starts-failover",
    "obey TimeoutNow": "successor-asks-for-pre-votes",
    "founders": "wiped-server-founds",
    "reply": "ack-last-index",
    "reject stale requests": "stale-append-acknowledged",
    "follow the leader": "vote-forgotten",
    "consistency check": "previous-term-unchecked",
    "append entries": "any-append-cuts",
    "follow the commit index": "commit-beyond-verified",
    "halt after lost entries": "lost-entries-ignored",
    "receive chunks": "chunk-gap-accepted",
    "install snapshots": "conflict-survives-install",
    "start the term": "no-opening-entry",
    "match index": "match-seeded",
    "next index": "probe-stops",
    "date replies": "lease-from-the-answer",
    "send entries": "entries-wait-for-heartbeat",
    "heartbeats": "no-heartbeat-when-idle",
    "commit": "commit-prior-term",
    "announce commits": "commit-not-announced",
    "check-quorum": "leader-without-quorum-stays",
    "stay the leader": "unheard-is-lost",
    "end the term": "reads-survive-step-down",
    "limits": "uncommitted-bytes-leak",
    "no message loops": "reply-triggers-heartbeat",
    "choose the read index": "read-before-own-commit",
    "confirm reads": "any-answer-confirms",
    "one change at a time": "early-change",
    "change as requested": "joint-demotion-removes",
    "catch up first": "promoted-before-catching-up",
    "confirm the new quorum": "old-voters-confirm-change",
    "leave joint consensus": "joint-never-left",
    "replicate to members": "removed-server-still-replicated",
    "step down after removal": "removed-leader-stays",
    "roll back": "rollback-asks-old-quorum",
    "transfer": "caught-up-successor-not-told",
    "abort transfers": "transfer-deadline-extended",
    "stabilize first": "stabilization-skipped",
    "optional cleanup": "cleanup-setting-ignored",
    "restart": "vote-lost-at-restart",
    "persist": "term-written-with-vote-only",
    "no idle output": "missed-wakeup",
    "durable index": "stale-write-completion",
    "apply": "single-entry-not-applied",
    "latest configuration": "committed-config-forgotten",
    "compact": "log-cut-beyond-snapshot",
    "stored log": "conflict-survives-restart",
    "finish sending a snapshot": "transfer-never-finished",
    "take due snapshots": "failed-snapshot-is-the-last",
    "cached counts": "inflight-bytes-leak",
}


def failure_with_rules(id, monkeypatch):
    """Return the check and the message with which a mutant's reproducer fails if the rules are on."""
    mutant = CATALOGUE[id]
    if mutant.reproducer is not None:
        return run_reproducer_with_mutant(id, [0])[0]
    with closing(MutatedPackage(id)) as package:
        all_rules = package.module("storm.all_rules")  # Otherwise, an invariant in the same turn would come first.
        monkeypatch.setattr(all_rules, "_report_after_turn", lambda world, broken: world.violations.append(broken))
        scenario = package.module("scenario.language.load").load(str(reproducer_file(mutant)))
        scenario = replace(scenario, cluster=replace(scenario.cluster, check_rules=True))
        report = package.module("scenario.runner").run_simulated(scenario, 0, lambda _: None, digested=False)
    return report.failed_check, report.reason


def test_every_rule_has_a_mutant():
    assert set(MUTANTS) == {rule.name for rule in RULES}


@pytest.mark.parametrize("rule", RULES, ids=lambda rule: rule.name)
def test_rule_reports_its_mutant(rule, monkeypatch):
    check, message = failure_with_rules(MUTANTS[rule.name], monkeypatch)
    assert check == rule.check
    assert message.endswith(f"(rule: {rule.name})")
