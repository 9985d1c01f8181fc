"""Count function calls, which measure work without depending on the machine's speed."""

from contextlib import contextmanager
from cProfile import Profile
from types import SimpleNamespace


@contextmanager
def counted_calls():
    """Yield an object whose `total` is set when the block ends. Each resumption of a generator counts as a call."""
    calls = SimpleNamespace(total=None)
    with Profile() as profile:
        yield calls
    calls.total = sum(entry.callcount for entry in profile.getstats())
