"""Run scenarios on live server processes."""
