"""Formats command output: tables, JSON, Go templates, help text, progress, and the results of runs."""
