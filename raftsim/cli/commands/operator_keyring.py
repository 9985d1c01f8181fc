"""`raftsim operator gossip keyring` and `root keyring`: commands for Nomad's encryption keys."""

from __future__ import annotations

from datetime import UTC, datetime
from typing import Any

import click

from raftsim.api_client.client import Client, record, records
from raftsim.base.errors import Failure
from raftsim.cli.arguments.client_options import with_client
from raftsim.cli.arguments.go_style_options import GoGroup, option
from raftsim.cli.printing.tables import format_list

_KEYRING = "/v1/operator/keyring"
_HELP = "Generate the key that authenticates servers to each other."
_EXAMPLE = ("Generate a key for server.encrypt", "raftsim operator gossip keyring generate")
gossip = GoGroup("gossip", help=_HELP, examples=[_EXAMPLE])
gossip_keyring = GoGroup("keyring", help=_HELP, examples=[_EXAMPLE])
gossip.add_command(gossip_keyring)


@gossip_keyring.command("generate", _EXAMPLE, ignores_arguments=True)
def generate() -> None:
    """Generate a random 32-byte key.

    Use the key as server.encrypt on every server in the cluster.
    """
    from raftsim.agent.config_values import new_gossip_key

    print(new_gossip_key())


@gossip_keyring.command("list", ("See why raftsim has no gossip keys", "raftsim operator gossip keyring list"))
@with_client("error")
def list_gossip_keys(client: Client) -> None:
    """List Nomad's gossip keys.

    raftsim doesn't use gossip, so its servers return an error.
    """
    print("Gathering installed encryption keys...")
    client.read("/v1/agent/keyring/list")


_ONE_OF = """\
One of "-now" or "-prepublish" must be used.

If a key has been leaked use "-now" to force immediate rotation.

Otherwise please use "-prepublish <duration>" to ensure the new key is not used
to sign workload identities before JWKS endpoints are updated."""
_ROTATE = ("Rehearse a key rotation", "raftsim operator root keyring rotate -now")
_ROOT_HELP = (
    "Show and rotate the root key. raftsim doesn't encrypt anything with this key, but you can use it to rehearse "
    "rotating a leaked key."
)
root = GoGroup("root", help=_ROOT_HELP, examples=[_ROTATE])
root_keyring = GoGroup("keyring", help=_ROOT_HELP, examples=[_ROTATE])
root.add_command(root_keyring)


@root_keyring.command("list", ("Show the current key", "raftsim operator root keyring list"))
@option("verbose", help="Show full key IDs.")
@with_client("error")
def list_root_keys(client: Client, *, verbose: bool) -> None:
    """List the root keys.

    raftsim always has exactly one.
    """
    _show(records(client.read(f"{_KEYRING}/keys")), verbose=verbose)


@root_keyring.command("rotate", _ROTATE)
@option("now", help="Replace the key immediately.")
@option(
    "prepublish",
    value="<duration>",
    default="",
    help="Publish the new key in advance. Nomad supports this, but raftsim rejects it.",
)
@option("full", help="Re-encrypt all variables. This has no effect in raftsim.")
@option("verbose", help="Show full key IDs.")
@with_client("error", writes=True)
def rotate(client: Client, *, now: bool, prepublish: str, full: bool, verbose: bool) -> None:
    """Replace the root key with a new one."""
    if now == bool(prepublish):
        raise Failure(_ONE_OF)
    reply = record(client.write("PUT", f"{_KEYRING}/rotate", full=str(full).lower(), publish_time=prepublish))
    _show([record(reply.get("Key"))], verbose=verbose)


@root_keyring.command("remove", ("Remove an old key", "raftsim operator root keyring remove 8c971cf8"))
@click.argument("id", metavar="<key id>")
@with_client("error", writes=True)
def remove(client: Client, *, id: str) -> None:
    """Remove an old root key.

    raftsim doesn't keep old keys after a rotation.
    """
    client.write("DELETE", f"{_KEYRING}/key/{id}")
    print(f"Removed encryption key {id}")


def _show(keys: list[dict[str, Any]], *, verbose: bool) -> None:
    rows = [
        (
            str(key.get("KeyID", ""))[: None if verbose else 8],
            str(key.get("State", "")),
            *(_time(key.get(name)) for name in ("CreateTime", "PublishTime")),
        )
        for key in keys
    ]
    print(format_list([("Key", "State", "Create Time", "Publish Time"), *rows]))


def _time(ns: Any) -> str:
    return datetime.fromtimestamp(ns // 10**9, UTC).strftime("%Y-%m-%dT%H:%M:%SZ") if ns else ""
