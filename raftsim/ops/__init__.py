"""Tools for operators: `why`, `twin`, `plan`, log analysis, drills, recording, and reading a server's files."""
