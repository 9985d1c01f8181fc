import pytest

pytest.register_assert_rewrite(
    *(f"{__package__}.{module}" for module in ("deployment", "membership", "recovery", "restore", "writers"))
)
