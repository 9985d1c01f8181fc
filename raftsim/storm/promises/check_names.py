"""The names of the checks of promises to clients. The agent swarm's oracle checks the same promises from outside."""

from typing import Final

LINEARIZABLE: Final = "linearizable requests"
STALE_READS: Final = "committed stale reads"
REQUESTED_CHANGES: Final = "only requested changes"
NO_EFFECT: Final = "refused means no effect"
EXACTLY_ONCE: Final = "applied at most once"
LEASES: Final = "lock leases"
WATCHES: Final = "ordered watches"
MEMBERSHIP: Final = "linearizable membership"
PROMPT_RESPONSES: Final = "prompt responses"
