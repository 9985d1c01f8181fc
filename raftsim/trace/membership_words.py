"""The words for membership changes in the web UI, reports, and the dashboard. `sentences.py` has the syntax."""

from collections.abc import Mapping
from typing import Final

MEMBERSHIP_WORDS: Final[Mapping[str, Mapping[str, str]]] = {
    "step": {  # one operation on a list of servers
        "add": "add {:servers}",
        "promote": "promote {:servers}",
        "demote": "demote {:servers}",
        "non-voter": "make {:servers} {1?non-voters|a non-voter}",  # a request, which may add or demote
        "move": "move {:servers}",
        "remove": "remove {:servers}",
    },
    "entry": {  # a configuration entry's label, keyed by its stage in the change
        "single": "{steps:steps}",
        "joint": "{steps:steps}",
        "final": "finish change",
        "rollback": "roll back",
    },
    "milestone": {
        "request": "receives a request to {steps:steps}",
        "proposal": ("{stage=rollback?rolls back|{stage=final?finishes|proposes}} “{steps:steps}” in entry {index}"),
        "commit": (
            "commits {stage=rollback?the rollback of }{stage=joint?the first half of }“{steps:steps}” (entry {index})"
            "{stage=joint?|: {voters:quorum}}"
        ),
        "discard": "commits a log without “{steps:steps}”, which discards that change",
        "response": (
            "{outcome.kind=refused?refuses “{steps:steps}”|responds to “{steps:steps}” with outcome {outcome.kind}}"
            "{outcome.kind=ok?|: {outcome:failure}}"
        ),
    },
    "quorum": {
        "changed": "quorum is now {after} (was {before})",
        "same": "quorum is still {after}",
    },
    "failure": {  # keyed by the reasons in server/requests.py; any other reason is printed as is
        "invalid": "{detail?{detail}|the change is invalid}",
        "lagging": "{detail}",
        "last voter": "a cluster needs at least one voter",
        "leadership lost": "the leader stepped down before the change committed",
        "link lost": "the connection to the leader broke",
        "no leader": "there's no leader",
        "not found": "that server isn't in the configuration",
        "not ready": "the leader hasn't committed an entry yet",
        "rolled back": (
            "{committed?rolled back|a rollback started}, because the new configuration had no quorum"
            "{missing? without {missing:servers}}"
        ),
        "unreachable": "the leader is unreachable",
    },
}
