"""Adapts the invariants in `raftsim.check` to implementations that raftsim can only partly observe.

- `rules.py`: the invariants that are checked, and the facts (such as the term or the log) that each one needs
- `own_votes.py`: when a candidate's vote for itself becomes binding
- `feature_invariants.py`: the invariants for membership changes and reads
- `applied_membership.py`: their variants for changes that take effect when they're applied
- `lab_commits.py`: the commit rule for MIT lab solutions
"""
