"""Keep a screen in step with a cluster that other processes also change, stop, or destroy."""

from contextlib import suppress
from typing import Self

from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import has_plan, load_plan
from raftsim.local_cluster.credentials import GOSSIP_KEY, TOKEN, read_secret
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.live_view import link_live_view, replace_link


class ClusterDestroyed(Exception):
    """Another process has destroyed the cluster."""


class Attachment:
    """Links the servers' status pages to the web UI at `ui_url`, without its token, inside a `with` block."""

    def __init__(self, cluster: LocalCluster, ui_url: str) -> None:
        self.cluster = cluster
        self.ui_url = ui_url
        self._read_only_url = "" if cluster.plan.spec.acl else ui_url.partition("#")[0]  # ACLs require the token.
        self._stored_plan = cluster.plan
        self._secret = self._read_secret()

    def __enter__(self) -> Self:
        link_live_view(self.cluster.directory, self._read_only_url)
        return self

    def __exit__(self, _kind: object, error: BaseException | None, _traceback: object) -> None:
        if isinstance(error, OSError | ClusterError):  # Any file can vanish while the cluster is being destroyed.
            self._require_cluster()
        replace_link(self.cluster.directory, self._read_only_url, "")

    def catch_up(self) -> None:
        """Adopt the servers that other processes have added or moved. Raises ClusterDestroyed."""
        self._require_cluster()
        replace_link(self.cluster.directory, "", self._read_only_url)  # The web UI that had the link may have exited.
        if self.cluster.is_tied:  # Only this process can change its plan.
            return
        with suppress(ClusterError):  # The servers keep running if the plan is corrupt.
            plan = load_plan(self.cluster.directory)
            if plan != self._stored_plan:
                self._stored_plan = plan
                self.cluster.adopt(plan)

    def _read_secret(self) -> str:
        """Return a secret that each new cluster gets. One with ACLs may only get its key later."""
        directory = self.cluster.directory
        return read_secret(directory / TOKEN) or read_secret(directory / GOSSIP_KEY)

    def _require_cluster(self) -> None:
        directory = self.cluster.directory
        is_replaced = self._read_secret() not in ("", self._secret)
        if not self.cluster.is_tied and (is_replaced or not has_plan(directory)):
            raise ClusterDestroyed
