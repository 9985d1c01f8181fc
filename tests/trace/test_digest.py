"""The digest of a run."""

from raftsim.trace.digest import Digest


def test_lone_surrogate_is_hashed_as_a_trace_stores_it() -> None:
    raw, escaped = Digest(), Digest()
    raw.add("0.0", '"n1"', "error", '"\udc80"')
    escaped.add("0.0", '"n1"', "error", r'"\udc80"')
    assert raw.hexdigest() == escaped.hexdigest()
