"""Live servers on a private LAN, with a network namespace for each host and real bandwidth limits."""
