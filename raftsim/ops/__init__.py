"""Tools for operators: `why`, `twin`, `plan`, log analysis, drills, locks, recording, and reading server files."""
