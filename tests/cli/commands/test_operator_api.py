"""`raftsim operator api` sends arbitrary requests."""

import shutil
import subprocess

import pytest

from tests.cli.stub import Stub
from tests.cli.terminal import environment, run, run_on_terminal
from tests.network.helpers import reserved_ports


def test_body_is_printed_for_any_status(stub: Stub) -> None:
    stub.on("GET", "/v1/x", "no newline", status=500)
    assert run("operator", "api", "-X", "GET", "/v1/x", NOMAD_ADDR=stub.address) == (0, "no newline", "")


def test_method_defaults_to_get_without_piped_input(stub: Stub) -> None:
    stub.on("GET", "/v1/x", "found")
    assert run_on_terminal("operator", "api", "v1/x", NOMAD_ADDR=stub.address) == (0, "found")
    assert stub.asked == [("GET", "/v1/x")]


def test_piped_input_is_posted(stub: Stub) -> None:
    stub.on("POST", "/v1/x", "done")
    assert run("operator", "api", "/v1/x", stdin='{"a": 1}', NOMAD_ADDR=stub.address) == (0, "done", "")
    assert stub.requests[-1].body == '{"a": 1}'


def test_region_namespace_token_filter_and_headers_are_sent(stub: Stub) -> None:
    stub.on("GET", "/v1/vars", "[]")
    options = [
        "-region=r",
        "-namespace=n",
        "-token=s",
        "-filter=Path == `a b`",
        "-H",
        "X-One: 1",
        "-H=X-Two:2",
        "-X=GET",
    ]
    assert run("operator", "api", *options, "/v1/vars?prefix=p%2Fq&region=own", NOMAD_ADDR=stub.address).code == 0
    [request] = stub.requests
    assert request.target == "/v1/vars?prefix=p%2Fq&region=own&namespace=n&filter=Path+%3D%3D+%60a+b%60"
    assert {name: request.headers.get(name) for name in ("X-Nomad-Token", "X-One", "X-Two")} == {
        "X-Nomad-Token": "s",
        "X-One": "1",
        "X-Two": "2",
    }


def test_full_url_for_the_same_server(stub: Stub) -> None:
    stub.on("GET", "/v1/x", "found")
    assert run("operator", "api", "-X=GET", f"{stub.address}/v1/x", NOMAD_ADDR=stub.address).out == "found"


def test_writes_are_only_sent_to_raftsim_servers(stub: Stub) -> None:
    stub.raftsim = False
    stub.on("PUT", "/v1/x", "done")
    code, out, err = run("operator", "api", "-X=PUT", "/v1/x", NOMAD_ADDR=stub.address)
    assert (code, out) == (1, "")
    assert "-allow-real-nomad" in err
    assert stub.asked == []
    assert run("operator", "api", "-X=PUT", "-allow-real-nomad", "/v1/x", NOMAD_ADDR=stub.address).out == "done"


@pytest.mark.parametrize(
    ("typed", "sent"),
    [
        ('?filter=Path contains "db"', "?filter=Path%20contains%20%22db%22"),
        ("?prefix=größe&x=100%", "?prefix=gr%C3%B6%C3%9Fe&x=100%25"),
        ("?a=b%20c+d&e=%", "?a=b%20c+d&e=%25"),
        ("?filter=Path==`#1`", "?filter=Path==%60%231%60"),
        ("/ö x", "/%C3%B6%20x"),
    ],
)
def test_query_does_not_need_to_be_encoded(stub: Stub, typed: str, sent: str) -> None:
    stub.on("GET", f"/v1/x{sent}", "found")
    assert run("operator", "api", "-X=GET", f"/v1/x{typed}", NOMAD_ADDR=stub.address).out == "found"


@pytest.mark.integration
@pytest.mark.skipif(shutil.which("curl") is None, reason="curl is not installed")
@pytest.mark.parametrize(
    ("options", "variables"),
    [
        ([], {"NOMAD_TOKEN": "secret"}),
        ([], {"NOMAD_TOKEN": "secret\r\n"}),
        (["-token=secret"], {}),
        (["-token=secret"], {"NOMAD_TOKEN": "other"}),
        ([], {"NOMAD_TOKEN": "secret", "NOMAD_ADDR": "http://ann:it%27s%20me@{host}/"}),
        (["-address=http://ann:it%27s%20me@{host}"], {"NOMAD_TOKEN": "secret", "NOMAD_HTTP_AUTH": "bob:x"}),
        ([], {"NOMAD_TOKEN": "secret", "NOMAD_HTTP_AUTH": "ann:it's me"}),
    ],
    ids=str,
)
def test_curl_command_sends_the_same_request(stub: Stub, options: list[str], variables: dict[str, str]) -> None:
    host = stub.address.removeprefix("http://")
    stub.on("PUT", "/v1/x", "done")
    given = {"NOMAD_ADDR": stub.address, **{name: value.format(host=host) for name, value in variables.items()}}
    args = [option.format(host=host) for option in options]
    request = (*args, "-X=PUT", '-H=X-One: it\'s "so"', "/v1/x?a=b c")
    assert run("operator", "api", *request, stdin="body", **given).out == "done"
    sent = stub.requests[-1]
    code, printed, err = run("operator", "api", "-dryrun", *request, stdin="body", **given)
    assert (code, err) == (0, "")
    if "NOMAD_TOKEN" in variables and not options:
        assert "secret" not in printed
        assert "ann" not in printed
    done = subprocess.run(
        ["sh", "-c", printed], check=False, input="body", capture_output=True, text=True, env=environment(**given)
    )
    assert done.stdout == "done"
    again = stub.requests[-1]
    names = ("X-Nomad-Token", "Authorization", "X-One")
    assert (again.target, again.body) == (sent.target, sent.body)
    assert [again.headers.get(name) for name in names] == [sent.headers.get(name) for name in names]


@pytest.mark.parametrize("login", ["ann:hidden", "ann:hid/den"])
def test_errors_do_not_leak_credentials(login: str) -> None:
    with reserved_ports(1) as [closed]:
        address = f"http://{login}@127.0.0.1:{closed}"
        code, out, err = run("operator", "api", "-X=GET", f"{address}/v1/x", NOMAD_ADDR=address)
    assert (code, out) == (1, "")
    assert err
    assert "hid" not in err
    assert "den" not in err


def test_empty_address_is_treated_as_unset(stub: Stub) -> None:
    for variable, address in (stub.address, stub.address), ("", "http://127.0.0.1:4646"):
        code, out, _ = run("operator", "api", "-dryrun", "-address=", "/v1/x", NOMAD_ADDR=variable)
        assert (code, out.split()[-1]) == (0, f"{address}/v1/x")


def test_dryrun_prints_a_curl_command(stub: Stub) -> None:
    token = {"NOMAD_ADDR": stub.address, "NOMAD_TOKEN": "secret"}
    code, out, err = run("operator", "api", "-dryrun", "-H=X-One: it's", "/v1/x?a=b", **token)
    assert (code, err) == (0, "")
    assert out.split(" \\\n  ") == [
        "curl",
        "-X POST",
        '-H "X-Nomad-Token: ${NOMAD_TOKEN}"',
        """-H 'X-One: it'"'"'s'""",
        "--data-binary @-",
        f"'{stub.address}/v1/x?a=b'\n",
    ]
    assert stub.requests == []


def test_verbose_prints_the_headers(stub: Stub) -> None:
    stub.on("GET", "/v1/x", "found")
    code, out, err = run(
        "operator", "api", "-verbose", "-X=GET", "/v1/x", NOMAD_ADDR=stub.address, NOMAD_TOKEN="secret"
    )
    assert (code, out) == (0, "found")
    assert err.startswith("> GET /v1/x HTTP/1.1\n> X-Nomad-Token: <redacted>\n\n< HTTP/1.1 200 OK\n")
    assert "< Raftsim: 1\n" in err


@pytest.mark.parametrize(
    ("args", "message"),
    [
        ([], "A path or URL is required"),
        (["a", "b"], "operator api accepts exactly 1 argument, but 2 arguments were found"),
        (["-H=x", "a"], "Invalid header: expected the form 'Name: value'"),
        (["-H=X-Nomad-Token: s\x01", "a"], "Invalid header 'X-Nomad-Token': the value contains a character that HTTP"),
        (
            ["http://elsewhere:1/v1/x"],
            "http://elsewhere:1/v1/x doesn't match the server address {address}. Use -address",
        ),
        (["-X=G\nT", "/x"], "Error querying: can't send the request: "),
    ],
)
def test_errors(stub: Stub, args: list[str], message: str) -> None:
    code, out, err = run("operator", "api", *args, NOMAD_ADDR=stub.address)
    assert (code, out) == (1, "")
    assert err.startswith(message.format(address=stub.address))
    assert stub.asked == []


def test_connection_refused() -> None:
    with reserved_ports(1) as [closed]:
        address = f"http://127.0.0.1:{closed}"
        code, out, err = run("operator", "api", "-X=GET", "/v1/x", NOMAD_ADDR=address)
    assert (code, out) == (1, "")
    assert err.startswith(f"Error querying: can't reach {address}: Connection refused\nHint: ")
