"""Adapters for the CLI and the dashboard. See scripted.py for their methods.

Neither has a timeout for each request, so they ignore `within`.
"""

import json
from contextlib import redirect_stdout
from dataclasses import replace
from io import StringIO

from raftsim.agent.process import poll_until
from raftsim.cli.dashboard.actions import Actions, NotApplicable
from raftsim.cli.dashboard.cluster_feed import ClusterFeed
from raftsim.cli.dashboard.keyboard import Key
from raftsim.cli.main import main
from raftsim.local_cluster.attachment import Attachment
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.merged_events import MergedEvents
from tests.conformance.scripted import PATH


class CommandFailed(Exception):
    pass


def command(*arguments):
    with redirect_stdout(StringIO()) as output:
        if main(list(arguments)) != 0:
            raise CommandFailed(arguments)
    return output.getvalue()


class Commands:
    """A request that isn't ok returns "error", because the exit code doesn't say more."""

    errors = (CommandFailed,)

    def __init__(self, directory):
        self._directory = directory

    def _servers(self):
        return {server["name"]: server for server in json.loads(command("cluster", "status", "-json"))}

    def _query(self, words, *arguments):
        server = max(self._servers().values(), key=lambda server: (server["role"] == "leader", server["term"] or 0))
        return command(*words.split(), f"-address=http://{server['http_address']}", *arguments)

    def _request(self, words, *arguments):
        try:
            self._query(words, *arguments)
        except CommandFailed:
            return "error"
        return "ok"

    def _change(self, verb, name):
        return self._request(f"operator raft {verb}-peer", f"-peer-address={self._servers()[name]['rpc_address']}")

    def until(self, condition):
        assert poll_until(condition, 60, 0.05)

    def leader(self, other_than=""):
        """Wait for a leader, which no command does."""
        cluster, leaders = LocalCluster.open(self._directory), []

        def is_elected():
            leaders[:] = [each.name for each in cluster.status() if each.role == "leader" and each.raft["ready"]]
            return len(leaders) == 1 and leaders != [other_than]

        self.until(is_elected)
        return leaders[0]

    def roles(self):
        return {name: server["role"] for name, server in self._servers().items() if server["role"]}

    def kill(self, who):
        command("cluster", "node", "kill", who)

    def restart(self, name):
        command("cluster", "node", "restart", name)

    def isolate(self, name):
        command("cluster", "node", "isolate", name)

    def partition(self, *groups):
        command("cluster", "partition", *map(",".join, groups))

    def heal(self):
        command("cluster", "heal")

    def add(self):
        command("cluster", "node", "add")
        assert self._servers()["n4"]["membership"] in ("none", "unknown")
        return self._change("add", "n4")

    def promote(self, name):
        return self._change("promote", name)

    def remove(self, name, **_):
        return self._change("remove", name)

    def _memberships(self):
        return {name: server["membership"] for name, server in self._servers().items()}

    def configuration(self):
        memberships = self._memberships()
        return tuple({name for name in memberships if memberships[name] == kind} for kind in ("voter", "non-voter"))

    def commit_index(self):
        return max(server["commit_index"] or 0 for server in self._servers().values())

    def write(self, value, **_):
        return self._request("var put", "-force", PATH, f"value={value}")

    def read(self):
        try:
            return self._query("var get", "-item=value", PATH).strip()
        except CommandFailed:
            return None

    def use_duration(self, duration):
        self._query("operator autopilot set-config", f"-server-stabilization-time={duration}")


class Dashboard(Commands):
    """Presses keys. Like a user, it runs a command to read, to select a follower, or to start a new server."""

    errors = (CommandFailed, NotApplicable)
    partition = None

    def __init__(self, directory):
        super().__init__(directory)
        cluster = LocalCluster.open(self._directory)
        self._feed = ClusterFeed(Attachment(cluster, ""), MergedEvents(cluster))
        self._actions = Actions(cluster)

    def _press(self, key, cursor=""):
        try:
            action = self._actions.prepare(key, replace(self._feed.refresh(), cursor=cursor))
        except NotApplicable:
            return "refused"
        outcome, message = action.perform()
        assert "was lost" not in message
        return outcome

    def kill(self, who):
        if who == "follower":
            super().kill(who)
        elif self._press(Key.KILL, "" if who == "leader" else who) != "ok":
            raise NotApplicable

    def restart(self, name):
        assert self._press(Key.RESTART, name) == "ok"

    def isolate(self, name):
        assert self._press(Key.ISOLATE, name) == "ok"

    def heal(self):
        assert self._press(Key.HEAL) == "ok"

    def add(self):
        assert self._press(Key.ADD) == "refused"
        command("cluster", "node", "add")
        return self._press(Key.ADD, "n4")

    def promote(self, name):
        return self._press(Key.ADD, name)

    def remove(self, name, **_):
        return self._press(Key.REMOVE, name)

    def _memberships(self):
        return {server.name: server.membership for server in self._feed.refresh().servers}

    def commit_index(self):
        return max(server.progress.commit_index for server in self._feed.refresh().servers if server.progress)

    def write(self, _value, **_):
        """Write the next number, starting at 1."""
        return self._press(Key.WRITE)
