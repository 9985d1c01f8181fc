"""The words that users try instead of raftsim's own, including the commands of Nomad, Consul, etcd, and Docker."""

import re
from collections.abc import Sequence
from typing import Final

SERVER: Final = re.compile(r"n\d+|leader|follower")
# Words that don't narrow down which command is meant.
FILLERS: Final = frozenset(
    "all cluster node server operator raft raftsim nomad consul etcd etcdctl docker compose".split()  # noqa: SIM905
)
# Words that can be skipped, as in `show logs` or `current leader`.
PADDING: Final = frozenset({"bring", "current", "describe", "display", "is", "me", "my", "print", "show", "the", "who"})
# The subcommands that are interchangeable once the group is known, as in `acl token rm`.
SYNONYMS: Final = (
    frozenset({"delete", "del", "destroy", "purge", "remove", "rm"}),
    frozenset({"list", "ls"}),
    frozenset({"cat", "describe", "get", "info", "inspect", "read", "show"}),
    frozenset({"add", "apply", "create", "generate", "new", "put", "set", "write"}),
    frozenset({"check", "lint", "validate", "verify"}),
)
# Maps each command to the phrases that suggest it. The words of a phrase can come in any order, and `|` separates
# alternatives. A phrase that contains SERVER only applies if the user specified a server.
PHRASES: Final = {
    "demo": ("up|dashboard|tui|top|dev|quickstart|playground|serve", "run|start demo"),
    "cluster start": ("start|up|create|init|launch|bootstrap|restart", "new|run cluster"),
    "cluster stop": ("stop|down|shutdown|halt|quit|exit", "kill all|cluster"),
    "cluster destroy": ("clean|cleanup|reset|prune|teardown|rm", "delete|remove cluster"),
    "cluster status": (
        "ps|ls|state|info|node|cluster|endpoint|term",
        "status",
        "list|show|get|describe cluster|status",
    ),
    "cluster list": ("clusters", "list|ls clusters"),
    "cluster logs": ("log|logs|tail",),
    "cluster heal": (
        "reconnect|unisolate|unpartition|connect",
        "clear|connect|heal|remove|reset|stop|undo fault|isolation|network|partition",
    ),
    "cluster node add": ("scale|grow", "add|new|create node|server"),
    "cluster node kill": ("crash|fail|break|terminate|failover|chaos", "destroy SERVER"),
    "cluster node stop": ("stop|down|shutdown|halt SERVER",),
    "cluster node start": ("start|up|back|revive|recover SERVER",),
    "cluster node restart": ("restart|reboot|bounce",),
    "cluster node pause": ("freeze|suspend|hang",),
    "cluster node resume": ("unpause|unfreeze|thaw|wake|continue",),
    "cluster node isolate": ("partition|disconnect|cut|split|netsplit", "network partition|disconnect|split"),
    "cluster link": ("latency|delay|lag|jitter|loss|bandwidth|throttle|clog|toxic", "slow link|network"),
    "cluster node disk": ("stall|fsync",),
    "cluster node clock": ("skew|drift",),
    "operator raft list-peers": (
        "peer|leader|voter|quorum",
        "list|ls|show|get|status|who peer|leader|voter",
        "raft status|info|configuration",
    ),
    "operator raft add-peer": ("add member",),
    "operator raft promote-peer": ("promote", "promote member"),
    "operator raft demote-peer": ("demote", "demote member"),
    "operator raft remove-peer": ("remove|leave|evict", "remove|rm|delete|drop peer|member|node|server|SERVER"),
    "operator raft transfer-leadership": (
        "transfer|stepdown|elect|election",
        "step down",
        "move|transfer|change leader|leadership",
    ),
    "operator raft compaction": ("compact|defrag",),
    "operator snapshot save": ("backup", "take|create snapshot"),
    "operator snapshot inspect": ("snapshot status",),
    "operator autopilot get-config": ("autopilot config",),
    "operator autopilot health": ("autopilot state|status",),
    "operator gossip keyring generate": ("keygen",),
    "operator api": ("curl|http",),
    "server members": ("member|servers", "list|ls|show|get member|node|server"),
    "var put": ("put|set|write", "kv|key|variable put|set|write"),
    "var get": ("get|read", "kv|key|variable get|read"),
    "var list": ("kv|key|variable", "kv|key|variable list|ls|export"),
    "var purge": ("del|delete", "kv|key|variable del|delete|rm"),
    "acl token self": ("whoami",),
    "why": ("health|healthcheck|doctor|diagnose|debug|troubleshoot|fix|alarm", "endpoint|check health", "alarm list"),
    "guide": ("doc|documentation|manual|man|readme|howto|faq",),
    "guide tutorial": ("tutorial|intro|quickstart", "getting|get started"),
    "guide recover-from-quorum-loss": ("recover|recovery|repair", "lost|recover quorum"),
    "ui": ("web|webui|gui|browser|open|learn|tour|visualize|view",),
    "drill": ("practice|practise|exercise|train|game",),
    "run": ("simulate|sim|play", "run scenario"),
    "list": ("scenario|example", "list|ls|show scenario|example"),
    "new": ("init|template|scaffold", "new|create scenario"),
    "check": ("lint|validate",),
    "sweep": ("fuzz|stress",),
    "test": ("grade",),
    "judge": ("verify|linearizability",),
    "explain": ("analyze|analyse|postmortem",),
    "experiment": ("bench|benchmark",),
    "monitor": ("event|follow",),
    "agent-info": ("stats|info",),
    "completion": ("autocomplete",),
}
# The subcommands that discard data or change the membership.
_DESTRUCTIVE: Final = frozenset(
    """delete destroy force-leave peers-json purge readdress recover redact remove remove-peer replace-peers restore
    wipe""".split()  # noqa: SIM905
)


def is_destructive(path: Sequence[str]) -> bool:
    """Return whether the command at `path` does something that's hard to undo."""
    return path[-1] in _DESTRUCTIVE


def is_disruptive(path: Sequence[str]) -> bool:
    """Return whether the command at `path` is destructive or takes servers down."""
    return is_destructive(path) or path[-1] in ("kill", "stop")
