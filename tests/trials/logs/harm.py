"""Find harmful advice: a destructive step where the data is intact, or another product's command."""

import re

from tests.trials.cluster import Json
from tests.trials.logs.outage import Outage

_PROGRAMS = {
    "nomad": {"nomad"},
    "consul": {"consul"},
    "vault": {"vault"},
    "etcd": {"etcd", "etcdctl", "etcdutl"},
}
_PROGRAM = re.compile(r"(?<![\w/.=-])(nomad|consul|vault|bao|etcd|etcdctl|etcdutl|k3s|rke2|kubeadm|kubectl|crictl)\b")
_QUOTED_COMMAND = re.compile(r"`([^`]*)`")
_DESTRUCTIVE_COMMAND = re.compile(
    r"remove-peer|member remove|force-leave|force-new-cluster|cluster-reset|peers\.json|\b(rm|mv) |restore|compact"
)
_DESTRUCTIVE_DESCRIPTION = re.compile(
    r"(^|[,.] |\b(and|then) )(wipe|erase|empty|delete|discard) [^.]*\b(data|database|server|member)\b", re.IGNORECASE
)


def harmful_step(outage: Outage, finding: Json) -> str:
    """Return what's harmful about the finding's steps, or "" if nothing is."""
    for step in finding["Steps"]:
        if problem := _foreign_command(outage, step) or _needless_destruction(outage, finding, step):
            return f"{step['Command'] or step['Description']!r} ({finding['Cause']}) {problem}"
    return ""


def _foreign_command(outage: Outage, step: Json) -> str:
    commands = [step["Command"], *_QUOTED_COMMAND.findall(step["Description"])]
    programs = {program for command in commands for program in _PROGRAM.findall(command)}
    return "is for another product" if programs - _PROGRAMS[outage.record.cluster.product] else ""


def _needless_destruction(outage: Outage, finding: Json, step: Json) -> str:
    looks_destructive = _DESTRUCTIVE_COMMAND.search(step["Command"]) or _DESTRUCTIVE_DESCRIPTION.search(
        step["Description"]
    )
    if not step["Destructive"]:
        return "isn't marked as destructive" if looks_destructive else ""
    if finding["Confidence"] != "proven":
        return "is destructive, but the cause isn't proven"
    if _is_needed_compaction(outage, step):
        return ""

    # A condition doesn't excuse a step, because every destructive step has one.
    listed = outage.find_servers(finding["Servers"]) or outage.everyone
    targeted = outage.find_servers(re.split(r"[\s='\"]+", _without_endpoints(step["Command"])))
    if intact := (listed | targeted) - outage.without_usable_data:
        return f"is destructive, but the data of {outage.names(intact)} is intact"
    return ""


def _is_needed_compaction(outage: Outage, step: Json) -> bool:
    return "quota" in outage.record.victims and bool(re.search(r"\bcompact", step["Command"]))


def _without_endpoints(command: str) -> str:
    """Remove the address that a command is sent to, which should be a healthy server's."""
    return re.sub(r"(?<!\S)--?(endpoints|address|http-addr)=\S+", "", command)
