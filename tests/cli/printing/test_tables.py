"""Tables and key-value blocks."""

from raftsim.cli.printing.tables import columnize, format_kv, format_list


def test_table_has_two_spaces_and_an_unpadded_last_column() -> None:
    rows = [("Node", "ID"), ("n1.global", " a "), ("n2", "longer")]
    assert columnize(rows) == "Node       ID\nn1.global  a\nn2         longer"


def test_control_characters_are_escaped() -> None:
    rows = [("ann\x1b[31m\nfake  row ", "b"), ("é \N{GRINNING FACE}", "\t\u202e")]
    table = columnize(rows).split("\n")
    assert table == ["ann\\x1b[31m\\nfake  row  b", "é \N{GRINNING FACE}                     \\t\\u202e"]


def test_empty_cell_is_blank_in_a_table_and_marked_in_a_list() -> None:
    rows = [("a", "", "c"), ("a", "b", "")]
    assert columnize(rows) == "a     c\na  b  "
    assert format_list(rows) == "a  <none>  c\na  b       <none>"


def test_key_value_pairs_are_aligned() -> None:
    assert format_kv([("Path", "a b"), ("Namespace", "")]) == "Path      = a b\nNamespace = <none>"


def test_rows_may_have_unequal_lengths() -> None:
    assert columnize([("a",), ("bb", "c")]) == "a\nbb  c"
    assert columnize([]) == ""
