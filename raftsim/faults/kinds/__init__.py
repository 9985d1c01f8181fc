"""The faults. `catalog.py` finds every class in these modules that has a `name`."""
