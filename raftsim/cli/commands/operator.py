"""`raftsim operator`: commands for cluster operators."""

from __future__ import annotations

from raftsim.cli.arguments.go_style_options import GoGroup, Lazy

operator = GoGroup(
    "operator",
    help="Tools for operators of the servers.",
    examples=[("List the members of the cluster", "raftsim operator raft list-peers")],
    lazy={
        "api": Lazy("raftsim.cli.commands.operator_api:api", "Send one request and print the body of the answer"),
        "autopilot": Lazy(
            "raftsim.cli.commands.operator_autopilot:autopilot",
            "Show and configure the autopilot, which promotes stable servers and removes dead ones",
        ),
        "gossip": Lazy("raftsim.cli.commands.operator_keyring:gossip", "Make a key for the servers of a cluster"),
        "metrics": Lazy("raftsim.cli.commands.operator_metrics:metrics", "Print the metrics of one server"),
        "raft": Lazy("raftsim.cli.commands.operator_raft:raft", "Look at the Raft configuration and repair it"),
        "root": Lazy("raftsim.cli.commands.operator_keyring:root", "Show and rotate the root key"),
        "scheduler": Lazy(
            "raftsim.cli.commands.operator_scheduler:scheduler",
            "Show and change the stored configuration of Nomad's schedulers",
        ),
        "snapshot": Lazy(
            "raftsim.cli.commands.operator_snapshot:snapshot",
            "Save the state of the cluster to a file, look into such a file, and bring it back",
        ),
    },
)
