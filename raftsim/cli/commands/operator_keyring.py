"""`raftsim operator gossip keyring` and `root keyring`: commands for Nomad's encryption keys."""

import sys
import time
from datetime import UTC, datetime
from typing import Any

import click

from raftsim.agent.config_values import new_gossip_key
from raftsim.api_client.client import Client, record, records
from raftsim.base.errors import Failure
from raftsim.cli.arguments.client_options import with_client
from raftsim.cli.arguments.go_style_options import GoGroup, option
from raftsim.cli.printing.tables import format_list
from raftsim.cli.printing.terminal import show
from raftsim.http.go_values import parse_duration
from raftsim.http.notes import NOT_ENCRYPTED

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
    print(new_gossip_key())


@gossip_keyring.command("list", ("See why raftsim has no gossip keys", "raftsim operator gossip keyring list"))
@with_client("error")
def list_gossip_keys(client: Client) -> None:
    """List Nomad's gossip keys.

    raftsim has no gossip keyring, so this always fails, even on a healthy cluster.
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
    "List, rotate, and remove root keys. Variables are not encrypted at rest in raftsim. The keys go through the same "
    "states as Nomad's so that you can rehearse a rotation, but they don't protect anything."
)
root = GoGroup("root", help=_ROOT_HELP, examples=[_ROTATE])
root_keyring = GoGroup("keyring", help=_ROOT_HELP, examples=[_ROTATE])
root.add_command(root_keyring)


@root_keyring.command("list", ("Show the keys and their states", "raftsim operator root keyring list"))
@option("verbose", help="Show full key IDs.")
@with_client("error")
def list_root_keys(client: Client, *, verbose: bool) -> None:
    """List the root keys.

    A key is active, inactive, or prepublished. Whatever its state, variables are not encrypted at rest.
    """
    _show(records(client.read(f"{_KEYRING}/keys")), verbose=verbose)


@root_keyring.command("rotate", _ROTATE)
@option("now", help="Replace the key immediately.")
@option(
    "prepublish",
    value="<duration>",
    default="",
    help="Publish the new key now, and make it active after this duration, such as 1h.",
)
@option("full", help="Move all variables to the new key, so that the old keys can be removed.")
@option("verbose", help="Show full key IDs.")
@with_client("error", writes=True)
def rotate(client: Client, *, now: bool, prepublish: str, full: bool, verbose: bool) -> None:
    """Add a new root key.

    The previous key becomes inactive and stays in the keyring until you remove it. This is only a rehearsal, because
    variables are not encrypted at rest.
    """
    delay_ns = parse_duration(prepublish or "0")
    if delay_ns is None:
        raise Failure(f'invalid value "{prepublish}" for flag -prepublish: expected a duration, such as 1h')
    if now == bool(delay_ns):
        raise Failure(_ONE_OF)
    publish_time = str(time.time_ns() + delay_ns) if delay_ns > 0 else ""
    reply = record(client.write("PUT", f"{_KEYRING}/rotate", full=str(full).lower(), publish_time=publish_time))
    _show([record(reply.get("Key"))], verbose=verbose)
    _note(NOT_ENCRYPTED)


@root_keyring.command("remove", ("Remove an old key", "raftsim operator root keyring remove $KEY_ID"))
@option("force", help="Remove the key even if it's in use.")
@click.argument("id", metavar="<key id>")
@with_client("error", writes=True)
def remove(client: Client, *, id: str, force: bool) -> None:
    """Remove an inactive or prepublished root key.

    Pass the full ID, which 'list -verbose' shows. A key is in use if a variable was last written while the key was
    active, unless there has been a full rotation since. In Nomad, removing such a key makes the variable unreadable. In
    raftsim it stays readable, because variables are not encrypted at rest.
    """
    client.write("DELETE", f"{_KEYRING}/key/{id}", force="true" if force else "")
    print(f"Removed encryption key {id}")
    if force:
        _note("In Nomad, variables that used this key would now be unreadable. Here they are not encrypted at rest.")


def _note(text: str) -> None:
    sys.stdout.flush()
    show(f"Note: {text}", stream=sys.stderr)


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
