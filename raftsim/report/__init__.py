"""Reports on runs, made from their traces: as JSON and as one HTML page."""
