"""Tools for operators: `why`, `twin`, `plan`, recovery, log analysis, drills, locks, recording, and server files."""
