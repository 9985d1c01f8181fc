"""Tools for operators of a real cluster: `why`, `twin`, `plan`, drills, and log analysis."""
