"""Tests for the history file readers."""
