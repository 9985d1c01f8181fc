"""`raftsim acl`: the command group, plus `acl bootstrap`, which creates the initial management token."""

import click

from raftsim.api_client.client import Client, record
from raftsim.cli.arguments.client_options import with_client
from raftsim.cli.arguments.file_arguments import read_text
from raftsim.cli.arguments.go_style_options import GoGroup
from raftsim.cli.arguments.output_options import document_options
from raftsim.cli.commands.acl_policy import policy
from raftsim.cli.commands.acl_role import role
from raftsim.cli.commands.acl_token import MAX_SECRET_BYTES, show_token, token
from raftsim.cli.printing.output_format import OutputFormat

acl = GoGroup(
    "acl",
    help="Manage ACL tokens and the policies and roles that grant them permissions.",
    examples=[
        ("Create the initial token (once per cluster)", "raftsim acl bootstrap"),
        ("Create a policy", "raftsim acl policy apply readers readers.hcl"),
        ("Create a token with that policy", "raftsim acl token create -name=dashboard -policy=readers"),
    ],
)

acl.add_command(policy)
acl.add_command(role)
acl.add_command(token)


@acl.command(
    "bootstrap",
    ("Create the initial token", "raftsim acl bootstrap"),
    (
        "Store the token's secret in an environment variable",
        "export NOMAD_TOKEN=$(raftsim acl bootstrap -t '{{.SecretID}}')",
    ),
    ("Supply your own secret, which must be a UUID", "uuidgen | raftsim acl bootstrap -"),
)
@click.argument("path", metavar="<path>", default="")
@document_options("Output the token as JSON.")
@with_client("Error bootstrapping", writes=True)
def bootstrap(client: Client, *, path: str, form: OutputFormat | None) -> None:
    """Create the cluster's initial management token.

    You can only bootstrap a cluster once. To replace a lost token, see 'raftsim guide secure-a-cluster'.

    If you pass a path, the token's secret is read from that file. Use - to read it from standard input.
    """
    document = {"BootstrapSecret": read_text(path, MAX_SECRET_BYTES).strip()} if path else None
    show_token(record(client.write("PUT", "/v1/acl/bootstrap", document)), form)
