"""A small synchronous HTTP client for Nomad's API, used by commands and operator tools."""
