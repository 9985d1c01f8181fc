"""The kinds of Nomad objects that raftsim doesn't have, such as jobs, and what the API and the CLI say about them."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

ENTERPRISE: Final = "Nomad Enterprise only endpoint"


@dataclass(frozen=True, slots=True)
class Absent:
    """One kind of objects.

    `commands`: the first words of Nomad's commands about them, separated by commas. `lists`, `others`: paths below
    /v1/, the first with a list, the others for one of them; a slash at the end means all below. `one`: Nomad's name in
    an error. `none`, `unknown`: what Nomad's command prints for an empty list and for a name. `always`: descriptions of
    those that every cluster has, by name. `index`: that of the last change, as an empty Nomad tells it.
    """

    name: str
    commands: str
    lists: str = ""
    others: str = ""
    one: str = ""
    none: str = ""
    unknown: str = ""
    always: Mapping[str, str] = field(default_factory=dict)
    index: int = 0

    @property
    def reason(self) -> str:
        return self.name if self.name == ENTERPRISE else f"raftsim has no {self.name}"


# fmt: off
ABSENT: Final = (
    Absent("jobs", "job,run,plan,stop,start,init,inspect,validate,action", "jobs jobs/statuses",
           "job/ jobs/parse validate/job", "job", "No running jobs", 'No job(s) with prefix or ID "{}" found'),
    Absent("evaluations", "eval", "evaluations", "evaluation/ evaluations/count", "eval", "No evals found",
           'No evaluation(s) with prefix or id "{}" found'),
    Absent("deployments", "deployment", "deployments", "deployment/", "deployment", "No deployments found",
           'Error retrieving deployment: Deployment ID "{}" matched no deployments'),
    Absent("allocations", "alloc,exec,logs,fs", "allocations", "allocation/ client/allocation/ client/fs/", "alloc",
           unknown='No allocation(s) with prefix or id "{}" found'),
    Absent("services", "service", "services", "service/", "service", "No service registrations found", index=1,
           unknown='Error listing service registrations: No service registrations with prefix "{}" found'),
    Absent("plugins", "plugin", "plugins", "plugin/", "plugin", "Container Storage Interface\nNo CSI plugins",
           'Error listing plugins: no plugins with prefix or ID "{}" found'),
    Absent("volumes", "volume", "volumes", "volume/ volumes/external volumes/snapshot", "volume",
           "Dynamic Host Volumes\nNo dynamic host volumes\n\nContainer Storage Interface\nNo CSI volumes",
           'Error listing volumes: no volumes with prefix or ID "{}" found'),
    Absent("node pools", "node pool", "node/pools", "node/pool/", "node pool", index=1,
           unknown='Error retrieving node pool: No node pool with prefix "{}" found',
           always={"all": "Node pool with all nodes in the cluster.", "default": "Default node pool."}),
    Absent("client nodes", "node,client-config,operator client-state", "nodes", "node/ client/", "node",
           "No nodes registered", 'No node(s) with prefix "{}" found'),
    Absent("scaling policies", "scaling", "scaling/policies", "scaling/policy/", "policy", index=1,
           none="No policies found"),
    Absent("auth methods", "acl auth-method", "acl/auth-methods", index=1,
           others="acl/auth-method acl/auth-method/ acl/oidc/ acl/login", one="ACL auth-method",
           none="No ACL auth methods found"),
    Absent("binding rules", "acl binding-rule", "acl/binding-rules", "acl/binding-rule acl/binding-rule/",
           "ACL binding rule", "No ACL binding rules found", index=1),
    Absent("auth methods", "login,logout", unknown="Must specify an auth method name, no default found"),
    Absent("schedulers", "", others="agent/schedulers agent/schedulers/config"),
    Absent("debug archives", "operator debug"),
    Absent("profiles of Go", "", others="agent/pprof/"),
    Absent("job files", "fmt"),
    Absent("workload identities", "setup", others="operator/upgrade-check/"),
    Absent(ENTERPRISE, "quota,sentinel,recommendation,operator utilization",
           others="quotas quota quota/ quota-usages quota/usage/ sentinel/policies sentinel/policy/ recommendations"
           " recommendation recommendation/ operator/utilization"),
    Absent(ENTERPRISE, "license", unknown=f"Error getting license: {ENTERPRISE}"),
)

_LOOK_UP: Final = ("", "get", "info", "inspect", "list", "policy", "status")  # commands that only read

def nomad_command(words: Sequence[str]) -> tuple[str, int, bool] | None:
    """What the command line says to a command of Nomad that raftsim does not have, and the exit code.

    True: this is so on raftsim's servers only. None: Nomad has no such command either.
    """
    line = " ".join(words)
    for kind in ABSENT:
        for command in filter(None, kind.commands.split(",")):
            if f"{line} ".startswith(f"{command} "):
                return _said(kind, line.removeprefix(command).split())
    return None

def _said(kind: Absent, rest: list[str]) -> tuple[str, int, bool]:
    given = [word for word in rest if not word.startswith("-")]
    names = [word for word in given if word not in _LOOK_UP]
    if not names and kind.always:
        return "\n".join(["Name     Description", *(f"{name:9}{text}" for name, text in kind.always.items())]), 0, True
    if not names and kind.none:
        return kind.none, 0, True
    if kind.unknown and len(names) <= 1 and (names != given or not given):
        return kind.unknown.format(*names, ""), 1, True
    return f"{kind.reason}. See what there is: raftsim help", 1, False
