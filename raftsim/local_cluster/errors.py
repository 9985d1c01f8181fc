"""The errors that local clusters raise."""


class ClusterError(Exception):
    """An action on a cluster failed. The message is meant for the user."""


class NoCluster(ClusterError):
    """The requested cluster doesn't exist, or none of its servers are running."""


class FaultRejected(ClusterError):
    """A fault's precondition doesn't hold, so nothing was changed."""
