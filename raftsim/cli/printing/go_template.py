"""Renders Go text/template templates, with support for text, pipelines, `if`, `with`, `range`, and variables.

The parser compiles each value and action to a function. That function takes "dot," the value of `.` at that point in
the template. Nested templates aren't supported.
"""

import ast
import re
from collections.abc import Callable, Iterator
from typing import Any, Final, NamedTuple, NoReturn

from raftsim.base.input import LimitExceeded
from raftsim.base.input.registry import reader
from raftsim.base.quoting import one_line, quoted
from raftsim.cli.printing.go_fmt import kind, text
from raftsim.cli.printing.go_structs import Struct
from raftsim.cli.printing.go_template_budget import TemplateBudget
from raftsim.cli.printing.go_template_functions import FUNCTIONS, BadArguments, accepts

MAX_DEPTH: Final = 50  # nesting limit for actions and for parentheses
MAX_NUMBER_CHARS: Final = 1000
_MISSING: Final = "<no value>"  # printed for a missing key, or a missing or empty field
_BRANCHES: Final = ("if", "with", "range")
_CONSTANTS: Final = {"true": True, "false": False, "nil": None}
_SHORT_CIRCUITS: Final = {"and": False, "or": True}  # the truth value that short-circuits each function
_FORMATTERS: Final = ("print", "printf", "println", "json")  # These convert lists and objects to text.

# The lookbehind keeps a search from scanning a run of spaces once for each space in it.
_TRIMMED_OPEN: Final = r"(?:(?<!\s)\s++)?\{\{-"
_COMMENT: Final = rf"(?:{_TRIMMED_OPEN}\s+|\{{\{{\s*)/\*(?:.*?\*/(?:\s-\}}\}}\s*|\}}\}})|(?P<open>))"
_OPEN: Final = re.compile(rf"(?P<comment>{_COMMENT})|{_TRIMMED_OPEN}(?=\s)|\{{\{{", re.DOTALL)
_TOKEN: Final = re.compile(
    r"""
    (?P<close>(?<=\s)-\}\}\s*|\}\})
    | (?P<space>\s+)
    | (?P<string>"(?:\\.|[^"\\\n])*")
    | (?P<raw>`[^`]*`)
    | (?P<number>[+-]?(?:0[xX][0-9a-fA-F]+|[0-9]+(?:\.[0-9]*)?(?:[eE][+-]?[0-9]+)?))
    | (?P<field>\.[^\W\d]\w*)
    | (?P<dot>\.)
    | (?P<set>\$\w*\s*(?:,\s*\$\w*\s*)?:?=)
    | (?P<variable>\$\w*)
    | (?P<name>[^\W\d]\w*)
    | (?P<sign>[|()])
    """,
    re.VERBOSE,
)

Value = Callable[[Any], Any]
Command = Callable[[Any, list[Any]], Any]  # takes dot, and a list with the piped value if there is one
Action = Callable[[Any], None]


class TemplateError(Exception):
    """Raised when a template is malformed or doesn't match the data. The message includes the line number."""

    def __init__(self, line: int, message: str) -> None:
        super().__init__(f"template line {line}: {message}")


@reader(
    TemplateError,
    example='{{range $i, $v := .A}}{{if lt $i 0x1}}{{printf "%5s" $v | len}}{{else}}{{(json .)}}{{end}} {{- end}}',
    document={"A": ["a", 1.5, {"B": None}]},
)
def render(template: str, document: Any) -> str:
    """Render a Go template with `document` as its data, or raise TemplateError."""
    parser = _Parser(template, document)
    fill, end = parser.actions()
    if end:
        parser.fail(f"unexpected {{{{{end}}}}}")
    try:
        fill(document)
    except LimitExceeded as error:
        parser.fail(str(error))
    return "".join(parser.printed)


class _Token(NamedTuple):
    """A template token.

    `spaced` is true if the token follows whitespace or `{{`. A field that follows a space is a separate operand.
    """

    kind: str  # a group name from _TOKEN, or "text", "open", or "end"
    text: str
    line: int
    spaced: bool = True


def _scan(template: str) -> Iterator[_Token]:
    """Yield the literal text, and the tokens of each action between `{{` and `}}`."""
    position = 0
    line = 1
    while opening := _OPEN.search(template, position):
        yield _Token("text", template[position : opening.start()], 0)
        line += template.count("\n", position, opening.end())
        position = opening.end()
        if opening["open"] is not None:
            raise TemplateError(line, "unclosed comment: expected */}}")
        if opening["comment"]:
            continue
        yield _Token("open", "{{", line)
        group = ""
        spaced = True
        while group != "close":
            token = _TOKEN.match(template, position)
            if token is None and position < len(template):
                raise TemplateError(line, f"unexpected {template[position]!r} in an action")
            if token is None:
                raise TemplateError(line, "unclosed action: expected }}")
            group = str(token.lastgroup)
            if group != "space":
                yield _Token(group, token[0], line, spaced)
            spaced = group == "space"
            position = token.end()
            line += token[0].count("\n")
    yield _Token("text", template[position:], 0)
    yield _Token("end", "", template.count("\n") + 1)


class _Variable:
    value: Any = None


class _LoopControl(Exception):
    """Raised by `break` or `continue` to leave the innermost range or start its next iteration."""


def _nothing(_dot: Any) -> None:
    """Do nothing. This is the `else` clause of a branch that doesn't have one."""


class _Parser:
    def __init__(self, template: str, document: Any) -> None:
        self.printed: list[str] = []
        self._tokens = list(_scan(template))
        self._at = 0
        self._scopes = [{"$": _Variable()}]
        self._scopes[0]["$"].value = document
        self._loops = 0
        self._parentheses = 0
        self._budget = TemplateBudget()

    def actions(self) -> tuple[Action, str]:
        """Parse up to the end of the template or the enclosing branch.

        Returns the combined action and the keyword that ended it, which is "end", "else", or "".
        """
        actions: list[Action] = []
        end = ""
        while not end and (token := self._take()).kind != "end":
            if token.kind == "text":
                actions.append(self._text(token.text))
            elif self._next.text in {"end", "else"}:
                end = self._take().text
            else:
                actions.append(self._action())

        def act(dot: Any) -> None:
            for action in actions:
                action(dot)

        return act, end

    def _action(self) -> Action:
        keyword = self._next.text
        if keyword in {"define", "template", "block"}:
            self.fail(f"{{{{{keyword}}}}} is not supported")
        if keyword in _BRANCHES:
            self._take()
            return self._branch(keyword)
        return self._loop_control(keyword) if keyword in {"break", "continue"} else self._print()

    def _text(self, text: str) -> Action:
        return lambda _: self._write(text)

    def _write(self, text: str) -> None:
        self._budget.spend_chars(len(text))
        self.printed.append(text)

    def _print(self) -> Action:
        value, variables = self._pipe()
        self._close()

        def show(dot: Any) -> None:
            result = value(dot)
            if not variables:
                self._write(_MISSING if result is None else text(result))

        return show

    def _loop_control(self, keyword: str) -> Action:
        self._take()
        if not self._loops:
            self.fail(f"{{{{{keyword}}}}} outside {{{{range}}}}")
        self._close()

        def leave(_: Any) -> None:
            raise _LoopControl(keyword)

        return leave

    def _branch(self, keyword: str) -> Action:
        """Parse `if`, `with`, or `range`, which has a body for non-empty values and an optional `else` clause."""
        if len(self._scopes) > MAX_DEPTH:
            self.fail(f"actions are nested more than {MAX_DEPTH} deep")
        self._scopes.append({})
        line = self._next.line
        start = self._at
        value, variables = self._pipe(pair=keyword == "range")
        self._close()
        enclosing_loops = self._loops
        if keyword == "range":
            self._loops += 1
        body, end = self.actions()
        self._loops = enclosing_loops
        otherwise = self._else_clause(keyword, end)
        self._scopes.pop()
        tokens = self._at - start

        def run_conditional(dot: Any) -> None:
            result = value(dot)
            if result:  # As in Go, false, 0, nil, and empty strings, lists, and objects are all false.
                body(result if keyword == "with" else dot)
            else:
                otherwise(dot)

        def run_loop(dot: Any) -> None:
            result = value(dot)
            if result is not None and not isinstance(result, list | dict):
                raise TemplateError(line, f"range can't iterate over {kind(result)}")
            self._budget.spend_steps(len(result or ()) * tokens)
            for key, item in sorted(result.items()) if isinstance(result, dict) else enumerate(result or ()):
                for variable, element in zip(reversed(variables), (item, key), strict=False):
                    variable.value = element
                try:
                    body(item)
                except _LoopControl as jump:
                    if jump.args == ("break",):
                        break
            if not result:
                otherwise(dot)

        return run_loop if keyword == "range" else run_conditional

    def _else_clause(self, keyword: str, end: str) -> Action:
        """Parse the `else` clause through the branch's `end`, which also closes any `else if`."""
        otherwise: Action = _nothing
        if end == "else":
            if (next_keyword := self._next.text) in _BRANCHES:
                if next_keyword != keyword or keyword == "range":
                    self.fail(f"unexpected {{{{else {next_keyword}}}}} in {{{{{keyword}}}}}")
                self._take()
                return self._branch(keyword)
            self._close()
            otherwise, end = self.actions()
        if end != "end":
            self.fail(f"{{{{{keyword}}}}} has no matching {{{{end}}}}")
        self._close()
        return otherwise

    def _pipe(self, *, pair: bool = False) -> tuple[Value, list[_Variable]]:
        """Parse a pipeline up to its closing token, and return its value and the variables that it assigns.

        If `pair` is true, the pipeline can assign two variables.
        """
        names: list[str] = []
        assigns = False
        if self._next.kind == "set" and (pair or "," not in self._next.text):
            declaration = self._take().text
            names = re.findall(r"\$\w*", declaration)
            assigns = ":" not in declaration
        variables = [self._lookup(name) if assigns else _Variable() for name in names]
        commands = [self._command(piped=False)]
        while self._next.text == "|":
            self._take()
            commands.append(self._command(piped=True))
        if not assigns:
            self._scopes[-1].update(zip(names, variables, strict=True))

        def assign(dot: Any) -> Any:
            result = commands[0](dot, [])
            for command in commands[1:]:
                result = command(dot, [result])
            for variable in variables:
                variable.value = result
            return result

        return assign, variables

    def _command(self, *, piped: bool) -> Command:
        """Parse a single value, or a function call. A piped value becomes the function's last argument."""
        first, following = self._tokens[self._at : self._at + 2]
        if first.kind == "name" and first.text not in _CONSTANTS and (following.spaced or following.kind != "field"):
            self._take()
            return self._call(first, piped=piped)
        if self._at_command_end():
            self.fail("missing value")
        value = self._operand()
        if piped and first.kind not in {"field", "dot", "variable"}:
            self.fail("can't pipe a value into a non-function")
        if piped or not self._at_command_end():
            self.fail("can't give argument to non-function")
        return lambda dot, _piped: value(dot)

    def _call(self, name: _Token, *, piped: bool = False, alone: bool = False) -> Command:
        if name.text not in FUNCTIONS:
            self.fail(f'function "{one_line(name.text)}" not defined')
        arguments: list[Value] = []
        while not (alone or self._at_command_end()):
            arguments.append(self._operand())
        is_count_valid = accepts(name.text, len(arguments) + piped)

        def call(dot: Any, last: list[Any]) -> Any:
            if not is_count_valid:
                raise TemplateError(name.line, f"wrong number of args for {name.text}")
            values = []
            for argument in arguments:
                values.append(argument(dot))
                # The lookup returns None for everything except `and` and `or`.
                if bool(values[-1]) == _SHORT_CIRCUITS.get(name.text):
                    return values[-1]
            try:
                return self._apply(name.text, [*values, *last])
            except (BadArguments, LimitExceeded, UnicodeEncodeError) as error:
                raise TemplateError(name.line, f"error calling {name.text}: {error}") from error

        return call

    def _apply(self, name: str, values: list[Any]) -> Any:
        """Call a function. Its arguments are charged first, because together they may not fit in memory."""
        charged = 0
        for value in values:
            if isinstance(value, str) or name in _FORMATTERS:
                chars = len(text(value))
                self._budget.spend_chars(chars)
                charged += chars
        result = FUNCTIONS[name](*values)
        if isinstance(result, str):
            self._budget.spend_chars(max(0, len(result) - charged))
        return result

    def _operand(self) -> Value:
        """Parse a value and any fields that follow it, as in `.Leader.Name` or `(index .Servers 1).Name`."""
        token = self._take()
        value = self._term(token)
        names = [token.text[1:]] if token.kind == "field" else []
        while self._next.kind == "field" and not self._next.spaced:
            names.append(self._take().text[1:])

        def fields(dot: Any) -> Any:
            result = value(dot)
            for name in names:
                result = self._field(result, name, token.line)
            return result

        return fields

    def _term(self, token: _Token) -> Value:
        if token.kind in {"dot", "field"}:
            return lambda dot: dot
        if token.kind == "variable":
            variable = self._lookup(token.text)
            return lambda _: variable.value
        if token.kind == "name" and token.text not in _CONSTANTS:
            call = self._call(token, alone=True)
            return lambda dot: call(dot, [])
        if token.kind in {"string", "raw", "number", "name"}:
            constant = self._constant(token)
            return lambda _: constant
        if token.text != "(":
            self.fail(f"unexpected {quoted(token.text)}")
        self._parentheses += 1
        if self._parentheses > MAX_DEPTH:
            self.fail(f"parentheses are nested more than {MAX_DEPTH} deep")
        inner, _ = self._pipe()
        self._parentheses -= 1
        if self._take().text != ")":
            self.fail("unclosed parenthesis")
        return inner

    def _constant(self, token: _Token) -> Any:
        if token.kind == "name":
            return _CONSTANTS[token.text]
        if token.kind == "raw":
            return token.text[1:-1]
        if token.kind == "number" and len(token.text) > MAX_NUMBER_CHARS:
            self.fail(f"a number is longer than {MAX_NUMBER_CHARS:,} characters")
        try:
            if token.kind == "string":
                return ast.literal_eval(token.text)
            return int(token.text, 16 if "x" in token.text.lower() else 10)
        except SyntaxError, ValueError:
            if token.kind == "string":
                self.fail(f"invalid string {token.text}")
            return float(token.text)

    def _field(self, value: Any, name: str, line: int) -> Any:
        if not isinstance(value, dict):
            raise TemplateError(line, f"can't evaluate field {name} in type {kind(value)}")
        if not isinstance(value, Struct):
            return value.get(name)
        try:
            return value.field(name)
        except KeyError:
            raise TemplateError(
                line, f"unknown field {name} (available fields: {', '.join(value) or 'none'})"
            ) from None

    def _lookup(self, name: str) -> _Variable:
        variable = next((scope[name] for scope in reversed(self._scopes) if name in scope), None)
        if variable is None:
            self.fail(f'undefined variable "{one_line(name)}"')
        return variable

    def _close(self) -> None:
        if (token := self._take()).kind != "close":
            self.fail(f"unexpected {quoted(token.text)}")

    @property
    def _next(self) -> _Token:
        return self._tokens[self._at]

    def _at_command_end(self) -> bool:
        """Return whether the next token ends the current command."""
        return self._next.kind == "close" or self._next.text in {"|", ")"}

    def _take(self) -> _Token:
        self._at += 1
        return self._tokens[self._at - 1]

    def fail(self, message: str) -> NoReturn:
        raise TemplateError(self._tokens[self._at - 1].line, message)
