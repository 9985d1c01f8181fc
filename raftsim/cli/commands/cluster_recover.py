"""`raftsim cluster recover`: restores the quorum of a local cluster."""

from raftsim.cli.arguments.go_style_options import command, option
from raftsim.cli.commands.cluster_shared import (
    name_option,
    open_cluster,
    warn_of_unfinished_recovery,
)
from raftsim.cli.printing.recovery_output import RecoveryDialog
from raftsim.cli.printing.results import announce
from raftsim.ops.recovery.attempt import Recovery


@command(
    "recover",
    ("Bring back a cluster that has no leader", "raftsim cluster recover"),
    ("Show the steps, and what they may lose", "raftsim cluster recover -dry-run"),
)
@name_option
@option("dry-run", help="Print the steps without running them.")
@option("yes", help="Don't ask for confirmation before a step that may lose data.")
def recover(*, name: str | None, dry_run: bool, yes: bool) -> None:
    """Recover a cluster from quorum loss.

    This resumes paused servers, clears injected faults, starts the members that are down, and announces their new
    addresses if they've moved. None of that loses data.

    If too few voters still have their data, it compares the logs and asks for confirmation. It then stops every server,
    keeps a backup, recovers the most up-to-date log with peers.json, and adds the other members back.

    If the command is interrupted, run it again. The exit code is 0 once the cluster has a quorum.
    """
    local = open_cluster(name)
    dialog = RecoveryDialog(local, asks=not (yes or dry_run))
    recovery = Recovery(local, dialog)
    if dry_run:
        recovery.preview()
        announce("Dry run: nothing was changed")
        return
    try:
        dialog.show_result(recovery.run())
    finally:
        warn_of_unfinished_recovery(local)
