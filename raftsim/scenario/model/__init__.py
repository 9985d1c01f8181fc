"""The scenario data model: steps, conditions, clients, and the interface to the cluster under test."""
