import pytest

from raftsim.ops.logs.load_catalog import BadCatalog, catalog_for, check_references, longest_literal, parse_catalog
from raftsim.products.registry import REAL_PRODUCTS

MESSAGE = "[[message]]\npattern = 'failed to start'\n"
CAUSE = "[cause.x]\nclass = 'disk'\nsummary = 'x'\n"


@pytest.mark.parametrize("product", ["", *REAL_PRODUCTS])
def test_every_catalog_loads(product: str) -> None:
    assert "disk-full" in catalog_for(product).causes


@pytest.mark.parametrize(
    ("text", "error"),
    [
        ("[mesage]", "unknown key 'mesage'"),
        (MESSAGE + "role = 'reason'", "'reason' is not a valid Role"),
        (MESSAGE + "role = 'symptom'", "missing key 'activity'"),
        (MESSAGE + "role = 'noise'\nnote = 'x'\nended_by = '('", "unterminated subpattern"),
        (MESSAGE + "role = 'cause'\ncause = 'y'\nconfidence = 'likely'", "unknown cause 'y'"),
        ("[[message]]\npattern = 'a long text|b'\nrole = 'noise'\nnote = 'x'", "8 literal characters"),
        (CAUSE + "steps = ['y']", "unknown repair 'y'"),
        (CAUSE + "steps = [{description = 'Wipe it', destructive = true}]", "needs a condition"),
    ],
)
def test_invalid_catalog_is_rejected(text: str, error: str) -> None:
    with pytest.raises(BadCatalog, match=error):
        check_references(parse_catalog(text, "test"))


@pytest.mark.parametrize(
    ("pattern", "literal"),
    [
        (r"Failed to (?:open the database|x) file", "failed to "),
        (r"no peers\.json files? \d+", "no peers.json file"),
        (r"a[(|]longer text{0,2}", "longer tex"),
        (r"one|another", ""),
    ],
)
def test_longest_literal(pattern: str, literal: str) -> None:
    assert longest_literal(pattern) == literal
