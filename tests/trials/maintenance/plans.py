"""Random maintenance plans: common procedures, and arbitrary sequences of steps.

The generator's idea of the cluster only keeps plans plausible. Whether a plan is safe is always measured.
"""

import random
from collections.abc import Callable
from dataclasses import dataclass

from tests.trials.maintenance.steps import Step

_RESTART_VERBS = ("restart", "reboot", "upgrade")
_VERB_WEIGHTS = {
    "stop": 6,
    "start": 6,
    "restart": 2,
    "reboot": 1,
    "upgrade": 1,
    "crash": 2,
    "wipe": 2,
    "add": 4,
    "promote": 4,
    "demote": 0.5,
    "remove": 3,
    "leave": 3,
    "replace": 2,
    "transfer": 2,
    "readdress": 2,
    "wait": 2,
    "repeat": 1.5,
    "pause": 0.5,
    "isolate": 0.5,
}
_SELECTOR_WEIGHTS = {"leader": 6, "follower": 4, "follower:2": 2, "any": 1, "minority": 1, "majority": 0.5, "all": 0.5}
_WAIT_SECONDS = (2, 5, 10, 30, 100)


@dataclass
class PlanGenerator:
    """Generates one plan, and tracks the expected members as it adds steps."""

    rng: random.Random
    product: str
    voters: list[str]
    non_voters: list[str]
    down: list[str]
    leader: str
    zones: list[str]
    added: int = 0

    # Common procedures

    def procedure(self) -> list[Step]:
        """Return a procedure that a careful operator might choose for this cluster."""
        if self.down:
            return self._repair()
        if self.non_voters:
            return self._handle_learner()
        choices: list[Callable[[], list[Step]]] = [self._replace, self._replace, self._grow, self._transfer]
        if len(self.voters) == 3:
            choices.append(self._grow_and_restart)
        if len(self.voters) >= 4:
            choices.append(self._shrink)
        if len(self.voters) >= 5:
            choices += [self._rolling_restart, self._rolling_restart, self._service, self._service]
            choices += [self._restart_by_role, self._retire_and_add, self._rebuild, self._readdress]
        return self.rng.choice(choices)()

    def _repair(self) -> list[Step]:
        dead = tuple(self.down)
        return self.rng.choice(
            [
                [Step("start", dead)],
                [Step("start", dead), self._restart(self._follower())],
                [Step("remove", dead)],
                [Step("remove", dead), *self._add_and_promote()],
                [Step("replace", dead[:1], replacement="spare")],
            ]
        )

    def _handle_learner(self) -> list[Step]:
        learner = tuple(self.non_voters)
        return self.rng.choice(
            [
                [Step("promote", learner)],
                [Step("promote", learner), Step("leave", (self._follower(),))],
                [self._restart(*learner)],
                [Step("remove", learner), *self._replace()],
            ]
        )

    def _replace(self) -> list[Step]:
        steps = []
        for old in self.rng.sample(self.voters, min(len(self.voters), self.rng.choice([1, 1, 2]))):
            if self.rng.random() < 0.5:
                steps.append(Step("replace", (old,), replacement=self._new_name(), zone=self._zone()))
                continue
            addition = self._add_and_promote()
            transfer = [Step("transfer", addition[0].targets)] if old == self.leader else []
            steps += [*addition, *transfer, *self._retire(old)]
        return steps

    def _grow(self) -> list[Step]:
        if self.product != "etcd" and self.rng.random() < 0.5:
            names = (self._new_name(), self._new_name())
            return [Step("add", names, zone=self._zone()), Step("promote", names)]
        return [step for _ in range(self.rng.randint(1, 2)) for step in self._add_and_promote()]

    def _grow_and_restart(self) -> list[Step]:
        return [*self._add_and_promote(), *self._add_and_promote(), self._restart(self.rng.choice(self.voters))]

    def _transfer(self) -> list[Step]:
        restart = [self._restart(self.leader)] if len(self.voters) >= 5 else []
        return [Step("transfer", (self._follower(),)), *restart]

    def _shrink(self) -> list[Step]:
        count = self.rng.randint(1, min(2, len(self.voters) - 3))
        return [step for old in self.rng.sample(self.voters, count) for step in self._retire(old)]

    def _rolling_restart(self) -> list[Step]:
        followers = self.rng.sample(self._followers(), self.rng.randint(1, 4))
        if self.rng.random() < 0.5:
            return [self._restart(*followers, self.leader)]
        return [*map(self._restart, followers), Step("transfer", (followers[0],)), self._restart(self.leader)]

    def _service(self) -> list[Step]:
        server = (self.rng.choice(self.voters),)
        wait = [self._wait()] if self.rng.random() < 0.6 else []
        return [Step(self.rng.choice(["stop", "stop", "crash"]), server), *wait, Step("start", server)]

    def _restart_by_role(self) -> list[Step]:
        role = self.rng.choice(["leader", "follower"])
        body = (Step("stop", (role,), bind="target"), Step("start", ("target",)))
        return self.rng.choice([[self._restart(role)], list(body), [Step("repeat", amount=2, body=body)]])

    def _retire_and_add(self) -> list[Step]:
        old = (self.rng.choice(self.voters),)
        return [Step("stop", old), Step("remove", old), *self._add_and_promote()]

    def _rebuild(self) -> list[Step]:
        server = (self._follower(),)
        return [Step(verb, server) for verb in ("leave", "wipe", "add", "promote")]

    def _readdress(self) -> list[Step]:
        return [Step("readdress", (self._follower(),))]

    def _retire(self, server: str) -> list[Step]:
        if self.product in ("vault", "etcd") and self.rng.random() < 0.4:
            return [Step("remove", (server,)), Step("stop", (server,))]
        return [Step("leave", (server,))]

    def _add_and_promote(self) -> list[Step]:
        name = (self._new_name(),)
        return [Step("add", name, zone=self._zone()), Step("promote", name)]

    def _restart(self, *servers: str) -> Step:
        return Step(self.rng.choice(_RESTART_VERBS), servers)

    # Arbitrary sequences

    def arbitrary(self) -> list[Step]:
        """Return steps that are each plausible, with no regard for safety."""
        length = self.rng.randint(1, 5)
        steps: list[Step] = []
        while len(steps) < length or all(step.verb == "wait" for step in steps):
            [verb] = self.rng.choices(list(_VERB_WEIGHTS), list(_VERB_WEIGHTS.values()))
            steps += self._steps_for(verb)
        return steps

    def _steps_for(self, verb: str) -> list[Step]:
        """Return steps that use `verb`, or an empty list if no server suits it."""
        if verb == "wait":
            return [self._wait()]
        if verb == "add":
            return [self._add()]
        if verb == "repeat":
            return [self._repeat()]
        candidates = self._candidates(verb)
        if not candidates:
            return []
        takes_several = verb not in ("replace", "transfer") and len(candidates) > 1 and self.rng.random() < 0.2
        targets = tuple(self.rng.sample(candidates, 2 if takes_several else 1))
        if verb in ("stop", "crash", *_RESTART_VERBS) and self.rng.random() < 0.25:
            return self._steps_with_selector(verb)
        if verb == "pause":
            return [Step(verb, targets), self._wait(), Step("resume", targets)]
        if verb == "isolate":
            return [Step(verb, targets), self._wait(), Step("heal", ("all",))]
        step = Step(verb, targets, replacement=self._new_name() if verb == "replace" else "")
        self._track(step)
        return [step]

    def _candidates(self, verb: str) -> list[str]:
        members = self.voters + self.non_voters
        by_verb = {
            "start": self.down,
            "promote": self.non_voters,
            "demote": self.voters,
            "transfer": self._followers(),
            "remove": members + [server for server in members if server in self.down] * 3,
            "replace": members,
            "wipe": members + self.down,
        }
        candidates = by_verb.get(verb, [server for server in members if server not in self.down])
        # Servers that are listed several times are more likely to be among the first few.
        return list(dict.fromkeys(self.rng.sample(candidates, len(candidates))))[:2]

    def _steps_with_selector(self, verb: str) -> list[Step]:
        weights = _SELECTOR_WEIGHTS | {f"{{zone: {zone}}}": 4 for zone in self.zones}
        selector = tuple(self.rng.choices(list(weights), list(weights.values())))
        if verb in _RESTART_VERBS or self.rng.random() < 0.5:
            return [Step(verb, selector)]
        return [Step(verb, selector, bind="chosen"), Step("start", ("chosen",))]

    def _add(self) -> Step:
        names = tuple(self._new_name() for _ in range(self.rng.choice([1, 1, 1, 2])))
        step = Step("add", names, zone=self._zone(), voter=self.rng.random() < 0.35)
        (self.voters if step.voter else self.non_voters).extend(names)
        return step

    def _repeat(self) -> Step:
        server = self.rng.choice([*self._candidates("stop"), "leader", "follower"])
        bodies = [
            (Step("stop", ("follower",)),),
            (Step("transfer", ("follower",)),),
            (Step("leave", ("follower",)),),
            (Step(self.rng.choice(["stop", "crash"]), (server,), bind="target"), Step("start", ("target",))),
        ]
        return Step("repeat", amount=self.rng.randint(1, 3), body=self.rng.choice(bodies))

    def _track(self, step: Step) -> None:
        def without_targets(servers: list[str]) -> list[str]:
            return [server for server in servers if server not in step.targets]

        if step.verb in ("remove", "leave", "replace", "promote", "demote"):
            self.voters, self.non_voters = without_targets(self.voters), without_targets(self.non_voters)
        if step.verb in ("stop", "crash", "wipe"):
            self.down = [*without_targets(self.down), *step.targets]
        elif step.verb == "start":
            self.down = without_targets(self.down)
        elif step.verb == "promote":
            self.voters += step.targets
        elif step.verb == "demote":
            self.non_voters += step.targets
        elif step.verb == "replace":
            self.voters.append(step.replacement)
        elif step.verb == "transfer":
            [self.leader] = step.targets

    # Shared choices

    def _followers(self) -> list[str]:
        return [server for server in self.voters if server != self.leader and server not in self.down]

    def _follower(self) -> str:
        return self.rng.choice(self._followers())

    def _new_name(self) -> str:
        self.added += 1
        return f"new{self.added}"

    def _zone(self) -> str:
        return self.rng.choice(self.zones) if self.zones else ""

    def _wait(self) -> Step:
        return Step("wait", amount=self.rng.choice(_WAIT_SECONDS))
