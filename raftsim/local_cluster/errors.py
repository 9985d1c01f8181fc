"""The error that local clusters raise."""

from __future__ import annotations


class ClusterError(Exception):
    """An action on a cluster failed; the message is one sentence for the user."""
