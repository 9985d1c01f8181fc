"""raftsim: a Raft cluster you can break on purpose."""

__version__ = "0.7.0.dev10"
