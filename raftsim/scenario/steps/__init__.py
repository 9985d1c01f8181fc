"""Scenario execution: the run context, an action for each step, the final checks, and the report."""
