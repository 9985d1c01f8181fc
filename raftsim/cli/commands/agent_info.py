"""`raftsim agent-info`: shows a server's statistics."""

from raftsim.api_client.client import Client, record
from raftsim.cli.arguments.client_options import with_client
from raftsim.cli.arguments.go_style_options import command
from raftsim.cli.arguments.output_options import document_options
from raftsim.cli.printing.output_format import OutputFormat, show_response


@command(
    "agent-info",
    ("Show a server's state", "raftsim agent-info"),
    ("Get the commit index in a script", "raftsim agent-info -json | jq -r .stats.raft.commit_index"),
)
@document_options("Output the configuration, member details, and statistics as JSON.")
@with_client("Error querying agent info")
def agent_info(client: Client, *, form: OutputFormat | None) -> None:
    """Show a server's Raft state, known members, and runtime statistics."""
    reply = record(client.read("/v1/agent/self"))
    stats = {name: record(group) for name, group in record(reply.get("stats")).items()}
    lines = []
    for name, group in sorted(stats.items()):
        lines += [name, *(f"  {key} = {value}" for key, value in sorted(group.items()))]
    show_response(reply, form, "\n".join(lines))
