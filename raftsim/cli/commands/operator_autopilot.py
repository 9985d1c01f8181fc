"""`raftsim operator autopilot`: shows and updates the autopilot configuration, and reports server health."""

from typing import Any

from raftsim.api_client.client import UNEXPECTED_RESPONSE, ApiError, Client, record, records, reported
from raftsim.cli.arguments.client_options import with_client
from raftsim.cli.arguments.go_style_options import GoGroup, number_option, option
from raftsim.cli.arguments.output_options import document_options
from raftsim.cli.printing.output_format import OutputFormat, show_response
from raftsim.cli.printing.tables import format_list, go_text

_CONFIGURATION = "/v1/operator/autopilot/configuration"
_HEALTH = "/v1/operator/autopilot/health"
_KEYS = (
    "CleanupDeadServers",
    "LastContactThreshold",
    "MaxTrailingLogs",
    "MinQuorum",
    "ServerStabilizationTime",
    # The remaining keys have no effect.
    "EnableRedundancyZones",
    "DisableUpgradeMigration",
    "EnableCustomUpgrades",
)
_COLUMNS = (
    "ID",
    "Name",
    "Address",
    "SerfStatus",
    "Version",
    "Leader",
    "Voter",
    "Healthy",
    "LastContact",
    "LastTerm",
    "LastIndex",
    "StableSince",
)

autopilot = GoGroup(
    "autopilot",
    help="Show and configure autopilot, which promotes stable servers and removes dead ones.",
    examples=[
        ("Check the health of the servers", "raftsim operator autopilot health"),
        ("Stop removing dead servers", "raftsim operator autopilot set-config -cleanup-dead-servers=false"),
    ],
)


@autopilot.command(
    "get-config",
    ("Show the autopilot configuration", "raftsim operator autopilot get-config"),
    ("Query a single server, even if there's no leader", "raftsim operator autopilot get-config -stale"),
    ignores_arguments=True,
)
@option("stale", help="Allow any server to respond from its local state, which may be stale.")
@document_options("Output the configuration as JSON.")
@with_client("Error querying Autopilot configuration")
def get_config(client: Client, *, stale: bool, form: OutputFormat | None) -> None:
    """Show the autopilot configuration."""
    config = record(client.read(_CONFIGURATION, stale="true" if stale else ""))
    show_response(config, form, "\n".join(f"{key} = {go_text(config.get(key, ''))}" for key in _KEYS))


@autopilot.command(
    "set-config",
    ("Stop removing dead servers", "raftsim operator autopilot set-config -cleanup-dead-servers=false"),
    ("Always keep at least 3 voters", "raftsim operator autopilot set-config -min-quorum=3"),
)
@option("cleanup-dead-servers", dest="CleanupDeadServers", default=None, help="Automatically remove dead servers.")
@option(
    "last-contact-threshold",
    value="<duration>",
    dest="LastContactThreshold",
    help="How long a server can go without contacting the leader before it's considered unhealthy.",
)
@number_option(
    "max-trailing-logs",
    0,
    value="<n>",
    dest="MaxTrailingLogs",
    help="How many entries a server can lag behind the leader before it's considered unhealthy.",
)
@number_option(
    "min-quorum",
    0,
    value="<n>",
    dest="MinQuorum",
    help="Don't remove a dead server if that would leave fewer than this many voters.",
)
@option(
    "server-stabilization-time",
    value="<duration>",
    dest="ServerStabilizationTime",
    help="How long a server must be healthy before it's promoted to a voter.",
)
@option("enable-redundancy-zones", dest="EnableRedundancyZones", default=None, help="Stored, but has no effect.")
@option("disable-upgrade-migration", dest="DisableUpgradeMigration", default=None, help="Stored, but has no effect.")
@option("enable-custom-upgrades", dest="EnableCustomUpgrades", default=None, help="Stored, but has no effect.")
@with_client("Error setting Autopilot configuration", writes=True)
def set_config(client: Client, **settings: Any) -> int:
    """Update the autopilot configuration.

    Settings you don't specify keep their current values. The command fails if another client updates the configuration
    at the same time.
    """
    with reported("Error querying for Autopilot configuration"):
        config = record(client.read(_CONFIGURATION))
        try:
            index = str(config["ModifyIndex"])
        except KeyError:
            raise ApiError(UNEXPECTED_RESPONSE) from None
    changed = {**config, **{key: value for key, value in settings.items() if value is not None}}
    updated = client.write("PUT", _CONFIGURATION, changed, cas=index)
    if updated is True:
        print("Configuration updated!")
        return 0
    print("Configuration could not be atomically updated, please try again")
    return 1


@autopilot.command(
    "health",
    ("Check the health of the servers", "raftsim operator autopilot health"),
    ("Get the failure tolerance in a script", "raftsim operator autopilot health -json | jq .FailureTolerance"),
    ignores_arguments=True,
)
@document_options("Output the health report as JSON.")
@with_client("Error querying Autopilot configuration")
def health(client: Client, *, form: OutputFormat | None) -> None:
    """Show server health as seen by the leader.

    If any server is unhealthy, the command fails and includes the response in the error message. Run 'raftsim why
    autopilot' for an explanation.
    """
    cluster_health = record(client.read(_HEALTH))
    servers = records(cluster_health.get("Servers"))
    lines = [
        *(f"{key}: {go_text(cluster_health.get(key, ''))}" for key in ("Healthy", "FailureTolerance", "Leader")),
        "Voters:  \n\t" + "\n".join(str(voter) for voter in cluster_health.get("Voters") or []),
        "Servers: ",
        format_list([_COLUMNS, *(tuple(_cell(server, key) for key in _COLUMNS) for server in servers)]),
    ]
    show_response(cluster_health, form, "\n".join(lines))


def _cell(server: dict[str, Any], key: str) -> str:
    text = go_text(server.get(key, ""))
    return text.replace("T", " ").replace("Z", " +0000 UTC") if key == "StableSince" else text
