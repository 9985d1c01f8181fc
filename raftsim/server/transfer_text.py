"""Describe a transfer in the same words for the agent's log and for `raftsim why`."""

from math import ceil

from raftsim.base.phrases import plain_size
from raftsim.server.status_types import TransferStatus


def describe_transfer(transfer: TransferStatus) -> str:
    """Return a phrase such as `snapshot, 1.0 MB of 4.0 MB (25%), 500.0 kB/s, about 6 s left`."""
    amount = plain_size(transfer["done_bytes"])
    total_bytes = transfer["total_bytes"]
    if total_bytes:
        amount += f" of {plain_size(total_bytes)} ({100 * transfer['done_bytes'] // total_bytes}%)"
    parts = [transfer["kind"], amount, f"{plain_size(transfer['bytes_per_s'])}/s"]
    remaining_s = transfer["remaining_s"]
    if remaining_s is not None:
        parts.append(f"about {max(1, ceil(remaining_s)):,} s left")
    elif is_outpaced(transfer):
        parts.append("no faster than new writes")
    return ", ".join(parts)


def is_outpaced(transfer: TransferStatus) -> bool:
    """Return whether the follower receives entries, but the log grows at least as fast."""
    return transfer["kind"] == "log" and transfer["remaining_s"] is None and not transfer["stalled"]
