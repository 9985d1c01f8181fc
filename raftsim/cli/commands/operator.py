"""`raftsim operator`: commands for cluster operators."""

from raftsim.cli.arguments.go_style_options import GoGroup, Lazy

operator = GoGroup(
    "operator",
    help="Inspect and maintain a cluster's servers.",
    examples=[("List the cluster's members", "raftsim operator raft list-peers")],
    lazy={
        "api": Lazy("raftsim.cli.commands.operator_api:api", "Send an API request and print the response body"),
        "autopilot": Lazy(
            "raftsim.cli.commands.operator_autopilot:autopilot",
            "Show and configure autopilot",
        ),
        "gossip": Lazy("raftsim.cli.commands.operator_keyring:gossip", "Generate a shared key for a cluster's servers"),
        "metrics": Lazy("raftsim.cli.commands.operator_metrics:metrics", "Print a server's metrics"),
        "raft": Lazy("raftsim.cli.commands.operator_raft:raft", "Inspect and repair the Raft configuration"),
        "root": Lazy("raftsim.cli.commands.operator_keyring:root", "List, rotate, and remove root keys"),
        "scheduler": Lazy(
            "raftsim.cli.commands.operator_scheduler:scheduler",
            "Show and update the stored Nomad scheduler configuration",
        ),
        "snapshot": Lazy(
            "raftsim.cli.commands.operator_snapshot:snapshot",
            "Save, inspect, and restore snapshots of the cluster state",
        ),
    },
)
