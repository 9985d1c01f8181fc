"""Tests a `Replicated` class without a cluster, where a call costs a small fraction of what it does in a simulation.

Random arguments rarely get past a method's checks, so the search learns where the successful ones come from.

- `search.py` runs sequences of calls, and continues those that reached something new. `sequence.py` is one of them.
- `checked_instance.py` runs one sequence with every check, and `shrink.py` minimizes a sequence that failed.
- `recipes.py` chooses arguments. They come from the state and earlier calls (`known_values.py`), from what the method
  compares them with (`comparisons.py`), and from the type hints (`templates.py`).
- `extreme_calls.py` then varies the successful calls, with each extreme value in turn.
- `code_paths.py` tells which branches a call took, and `scalars.py` takes a value apart.
- `python_text.py` formats a failure's calls.

The search has a fixed seed and doesn't depend on the hash seed, so that Hypothesis can repeat an example that starts
from one of its sequences.
"""
