"""Short runs for comparison between processes. Imports no test tool, because other Pythons may lack them."""

from raftsim.trace.digest import Digest
from tests.sim.chaos import Chaos


def short(seed: int) -> str:
    """The fingerprint of a storm of less than a second: an election or two, some writes, a few faults."""
    found = Digest()
    Chaos(seed, found).inject_faults(0.7)
    return found.hexdigest()
