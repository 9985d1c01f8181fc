"""A record of the operator's actions, which pytest shows if a test fails."""


def note(*words: str) -> None:
    print(*words)  # noqa: T201
