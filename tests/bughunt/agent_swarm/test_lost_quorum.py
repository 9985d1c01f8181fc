"""The swarm demands a leader only from servers that could elect one, and never repairs a cluster that could."""

from raftsim.bughunt.agent_swarm import availability, excuses, repair
from raftsim.bughunt.agent_swarm.agent_run import AgentRun
from raftsim.bughunt.agent_swarm.oracle import results
from raftsim.raft import election
from raftsim.storm.raft_rules.checked_raft import RaftRules
from tests.bughunt.agent_swarm.plans import ROLLBACK_ON_A_NON_VOTER, fault, passes, plan_of

# The restarted server applies its whole log in one batch, which takes longer than a majority has to serve.
SLOW_REPLAY = plan_of(
    *((at_s, "load_data", {"count": 12, "size": 500}) for at_s in range(2, 14)),
    fault(14, "slow_apply", "follower", 20, apply_s=0.3),
    fault(14.1, "crash", "same"),
    servers=2,
)


def test_operator_recovers_if_only_a_non_voter_has_the_rollback():
    facts = passes(ROLLBACK_ON_A_NON_VOTER).facts
    assert "a leader rolled a change back" in facts
    assert repair.QUORUM_LOST in facts


def test_operator_does_not_recover_if_only_a_demoted_server_could_win(monkeypatch):
    """The leader is the only server with its own demotion, so the other voter can't be elected without it."""
    plan = plan_of(
        (3, "demote", {"server": "leader"}),
        fault(3, "power_off", "follower", 1, trigger="change"),
        fault(3, "crash", "all", 1, trigger="step_down"),
        servers=2,
        storm_s=8,
    )
    run = AgentRun(plan)
    run.deployment.losses = 1  # allows a recovery
    on_timeout = election.on_timeout

    def only_voters_campaign(raft, now):
        (on_timeout if raft.config.is_voter(raft.id) else election.reset_election_timer)(raft, now)

    async def skip(_):
        pass

    monkeypatch.setattr(availability, "check_majority", skip)
    monkeypatch.setattr(election, "on_timeout", only_voters_campaign)
    monkeypatch.setattr(RaftRules, "report", lambda *_: None)  # A rule would end the run before the repair.
    monkeypatch.setattr(repair, "REPAIR_S", 15)
    result = run.execute()
    assert result.failed_check == repair.CONVERGENCE
    assert repair.QUORUM_LOST not in result.facts


def test_majority_must_serve_once_a_slow_batch_has_ended():
    facts = passes(SLOW_REPLAY).facts
    assert availability.SERVED in facts
    assert set(facts).isdisjoint(excuses.FACTS)


def test_slow_batch_does_not_excuse_a_majority_that_cannot_elect():
    run = AgentRun(SLOW_REPLAY)
    run.world.timeline.at(16, run.world.cut_links, [("n1", "n2")])
    assert run.execute().failed_check == results.MAJORITY
