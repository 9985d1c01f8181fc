"""A Raft for `raftsim test`. Start it with

    raftsim test my_raft.py -only=elections

and go on with -only=replication, -only=persistence and -only=snapshots; without -only, everything is tested.

raftsim plays several servers in virtual time. Each has a Raft of its own, which learns of the world only through the
calls below: it uses no clock, no randomness and no thread but those of `node`. Figure 2 of the paper says what a server
does: https://raft.github.io/raft.pdf

raftsim reads your attributes. The more of them have the names of Figure 2 (currentTerm or current_term, votedFor, log,
commitIndex), the more rules it checks. `log` is a list of (term, command). Messages are best like this one:
{"type": "RequestVote", "term": 3, "candidateId": "n1", "lastLogIndex": 7, "lastLogTerm": 2}
"""


class Raft:
    def __init__(self, node, saved):
        """The server starts. `saved` is None at its first start, and after a crash the state that it saved last.

        `node` has its name and its means:

            node.id, node.peers          its name, and the names of all other servers
            node.now, node.random        the time in seconds, and a random.Random
            node.send(peer, message)     sends a message, which may be lost, late, or delivered twice
            node.save(state)             writes to the disk all that must survive a crash
            node.apply(index, command)   hands over a committed command: each index once, in order, from 1
            node.set_timer(seconds)      calls `timeout` after so long; there is one timer, and this sets it anew

        Messages, states and commands are anything that JSON can express, and tuples.
        """
        self.node = node
        self.currentTerm = 0
        self.role = "follower"  # later also "candidate" or "leader"

    def receive(self, sender, message):
        """A message of another server arrives."""

    def timeout(self):
        """The timer has run out. Without a leader it is time for an election; a leader sends its heartbeats."""

    def request(self, command):
        """A client sends a command. Return False if this server is not the leader.

        raftsim answers the client once the command is applied.
        """
        return False

    # For -only=snapshots, add the method `snapshot(self, index, state)`. raftsim calls it with the state after the
    # entry `index`, which replaces all entries up to there. A server that gets a snapshot, from another one or from its
    # own disk at its start, hands it over with node.restore(index, state).
