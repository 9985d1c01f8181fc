"""A starting point for your own Raft implementation. To test it, run:

    raftsim test my_raft.py -only=elections

Once that passes, move on to -only=replication, -only=persistence, and -only=snapshots. Omit -only to test everything.

raftsim simulates several servers in virtual time, each with its own Raft instance. To keep runs reproducible, your code
must interact with the outside world only through the methods below. Don't use threads, and get the time and random
numbers only from `node`.

Figure 2 of the Raft paper describes what a server must do: https://raft.github.io/raft.pdf

raftsim checks invariants by reading your object's attributes. The more names you use from Figure 2 (currentTerm or
current_term, votedFor, log, commitIndex), the more it can check. Make `log` a list of (term, command) pairs. For the
best results, also use the names from Figure 2 in your messages:
{"type": "RequestVote", "term": 3, "candidateId": "n1", "lastLogIndex": 7, "lastLogTerm": 2}
"""


class Raft:
    def __init__(self, node, saved):
        """Initialize the server. This is called each time the server starts.

        The first time, `saved` is None. After a crash, it's the state that you last passed to node.save.

        `node` is your interface to the simulated server:

            node.id, node.peers          This server's name, and the names of all the other servers.
            node.now, node.random        The current time in seconds, and a random.Random instance.
            node.send(peer, message)     Send a message. It may be lost, delayed, or duplicated.
            node.save(state)             Write the state to disk so that it survives a crash.
            node.apply(index, command)   Apply a committed command. Call this once per index, in order, starting from 1.
            node.set_timer(seconds)      Schedule a call to `timeout`. There's only one timer, so this resets it.

        Messages, states, and commands can be any JSON-serializable value, including tuples.
        """
        self.node = node
        self.currentTerm = 0
        self.role = "follower"  # "follower", "candidate", or "leader"

    def receive(self, sender, message):
        """Handle a message from another server."""

    def timeout(self):
        """Handle an expired timer. A leader should send heartbeats, and any other server should start an election."""

    def request(self, command):
        """Handle a client command. Return False if this server isn't the leader.

        raftsim responds to the client once you apply the command.
        """
        return False

    # For -only=snapshots, add a `snapshot(self, index, state)` method. raftsim calls it with the state machine's
    # contents as of `index`, so you can discard the log up to and including that entry. When your server receives a
    # snapshot from another server, or loads one from disk on startup, pass it to node.restore(index, state).
