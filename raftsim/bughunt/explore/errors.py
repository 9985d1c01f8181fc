"""The exception for invalid bounds. It's separate because a compiled class can't extend a built-in exception."""


class InvalidBound(ValueError):
    """The `Bounds` field `name` has a value that doesn't meet `requirement`."""

    def __init__(self, name: str, requirement: str) -> None:
        super().__init__(f"{name} {requirement}")
        self.name = name
        self.requirement = requirement
