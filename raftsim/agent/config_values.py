"""Validators for configuration values. Each one takes a raw value and returns the value to use.

They all raise ValueError with a message that gives the expected and actual values. As in Nomad, numbers and booleans
may be quoted.
"""

import base64
import json
import re
import secrets
from collections.abc import Callable

from raftsim.agent.address_templates import expand_templates
from raftsim.base.address_spelling import normalized
from raftsim.base.input.registry import reader
from raftsim.base.paths import expand_home
from raftsim.http import go_values
from raftsim.network.addresses import RPC_PORT, endpoint, host_of, join_address, split_address
from raftsim.network.tls.settings import CIPHER_SUITES, OLD_VERSIONS, VERSIONS, WEAK_SUITES

LOG_LEVELS = ("TRACE", "DEBUG", "INFO", "WARN", "ERROR", "OFF")
MAX_SERVERS = 25
MAX_MULTIPLIER = 10
MAX_RESPONSE_HEADERS = 32
MAX_HOSTS = 16
GOSSIP_KEY_BYTES = (16, 24, 32)
MAX_CONNECTIONS = 1 << 16
MIN_TIMEOUT_S = 1
MAX_TIMEOUT_S = 86_400
RETRY_INTERVAL = "30s"  # also used when the interval is set to 0s
_SHOWN_CHARS = 64  # maximum number of characters of an invalid duration to quote in the error
_BOOLEANS = {"true": True, "1": True, "false": False, "0": False}
# Headers that frame a response or identify the server.
_RESERVED_HEADERS = {"connection", "content-encoding", "content-length", "date", "raftsim", "transfer-encoding"}


@reader(ValueError, example="1m30.5s")
def parse_duration(text: str) -> float:
    """Parse a duration such as `1m30s` or `250ms` into seconds. Raises ValueError if it's invalid or negative."""
    ns = go_values.parse_duration(text)
    if ns is None or text.startswith("-"):
        raise ValueError(f"not a valid duration: {text[:_SHOWN_CHARS]!r} (examples: 500ms, 1m30s)")
    return ns / 1e9


def with_unit(text: str) -> str:
    """Return a flag's duration in the syntax that `parse_duration` accepts. A plain number is in seconds."""
    return f"{text}s" if re.fullmatch(r"[0-9]+(\.[0-9]+)?", text) else text


def format_duration(seconds: float) -> str:
    """Format a duration in milliseconds, using the syntax that `parse_duration` accepts."""
    return f"{seconds * 1000:.6f}".rstrip("0").removesuffix(".") + "ms"


def show(value: object) -> str:
    """Format a value for a message, truncating it and hiding any cloud auto-join or `exec=` credentials."""
    try:
        text = json.dumps(value, ensure_ascii=False, default=str)
    except ValueError:  # A hexadecimal number can have more digits than Python converts to decimal.
        return "a number that's too long"
    if sources := [*re.finditer(r"(provider=\w*|exec=[\w./-]*).", text)]:
        first_setting = re.search(r"\b\w+=", text)
        assert first_setting is not None
        text = f"{text[: first_setting.start()]}{sources[-1][1]} ..."
    return text if len(text) <= 60 else f"{text[:57]}..."


def text(value: object) -> str:
    string = str(value) if type(value) is int else value
    if not isinstance(string, str) or not string:
        raise ValueError(f"must be a non-empty string, got {show(value)}")
    if "${" in string:
        raise ValueError(f"expressions aren't supported in configuration files, got {show(value)}")
    return string


def _number(value: object) -> object:
    """Convert a numeric string to a number. Any other value is returned unchanged."""
    if isinstance(value, str) and re.fullmatch(r"-?[0-9]{1,18}(\.[0-9]{1,18})?", value):
        return float(value) if "." in value else int(value)
    return value


def path(value: object) -> str:
    return expand_home(text(value))


def word(value: object) -> str:
    string = text(value)
    if any(character.isspace() or not character.isprintable() for character in string):
        raise ValueError(f"must be a single word, got {show(string)}")
    return string


def digest(value: object) -> str:
    """Validate a token's SHA-256 digest. The error omits the value, which could be the token itself."""
    if not isinstance(value, str) or not re.fullmatch("[0-9a-f]{64}", value):
        raise ValueError("must be a SHA-256 digest (64 hexadecimal digits)")
    return value


def gossip_key(value: object) -> bytes:
    """Decode a gossip key. The error omits the value because it's a secret."""
    try:
        key = base64.b64decode(text(value), validate=True)
    except ValueError:
        key = b""
    if len(key) not in GOSSIP_KEY_BYTES:
        command = "'raftsim operator gossip keyring generate'"
        raise ValueError(f"must be 16, 24, or 32 bytes encoded in base64; create a key with {command}")
    return key


def new_gossip_key() -> str:
    """Generate a random key, encoded for use in a configuration file."""
    return base64.b64encode(secrets.token_bytes(max(GOSSIP_KEY_BYTES))).decode()


def host(value: object) -> str:
    return host_of(expand_templates(text(value)))


def join_addresses(value: object) -> tuple[str, ...]:
    if not isinstance(value, list | tuple) or len(value) > MAX_SERVERS:
        raise ValueError(f"must be a list of at most {MAX_SERVERS} addresses, got {show(value)}")
    return tuple(_join_address(text(item)) for item in value if item != "")


def _join_address(address: str) -> str:
    if re.search(r"(^|\s)provider=|^\s*exec=", address):
        unsupported = "exec= isn't supported" if "exec=" in address else "cloud auto-join isn't supported"
        raise ValueError(f"{unsupported}, so list the server addresses instead of {show(address)}")
    return normalized(join_address(*split_address(address, RPC_PORT)))


def advertised(value: object) -> str:
    address = expand_templates(text(value))
    split_address(address, default_port=1)
    return address


def boolean(value: object) -> bool:
    lowered = str(value).lower()
    if lowered not in _BOOLEANS:
        raise ValueError(f"must be true or false, got {show(value)}")
    return _BOOLEANS[lowered]


def integer(lowest: int, highest: int) -> Callable[[object], int]:
    def check(value: object) -> int:
        number = _number(value)
        if type(number) is not int or not lowest <= number <= highest:  # bool is a subclass of int
            raise ValueError(f"must be an integer from {lowest} to {highest}, got {show(value)}")
        return number

    return check


def fraction(value: object) -> float:
    number = _number(value)
    if isinstance(number, bool) or not isinstance(number, int | float) or not 0 < number <= 10:
        raise ValueError(f"must be a number greater than 0 and at most 10, got {show(value)}")
    return float(number)


def raft_protocol(value: object) -> int:
    number = _number(value)
    if type(number) is not int or number not in {2, 3}:
        raise ValueError(f"raft_protocol must be 2 or 3, got {show(value)}")
    return number


def raft_multiplier(value: object) -> int:
    number = _number(value)
    if type(number) is not int or not 0 <= number <= MAX_MULTIPLIER:
        raise ValueError(f"raft_multiplier cannot be {show(value)}. Must be between 1 and {MAX_MULTIPLIER}")
    return number or 1  # 0 means the default


def log_level(value: object) -> str:
    level = text(value).upper()
    if level == "ERR":  # the spelling in older Nomad files
        return "ERROR"
    if level not in LOG_LEVELS:
        raise ValueError(f"Invalid log level: {show(value)}. Valid log levels are: {', '.join(LOG_LEVELS)}")
    return level


def duration(value: object) -> float:
    return parse_duration(text(value))


def retry_interval(value: object) -> float:
    return duration(value) or parse_duration(RETRY_INTERVAL)


def signed_duration(value: object) -> float:
    string = text(value)
    return -parse_duration(string[1:]) if string.startswith("-") else parse_duration(string)


def servers(value: object) -> tuple[dict[str, str], ...]:
    if not isinstance(value, list) or not 0 < len(value) <= MAX_SERVERS:
        raise ValueError(f"must be a list of 1 to {MAX_SERVERS} objects, got {show(value)}")
    return tuple(_server(item) for item in value)


def _server(value: object) -> dict[str, str]:
    if not isinstance(value, dict) or not {"address"} <= value.keys() <= {"id", "address", "name"}:
        raise ValueError(
            f"each server must be an object with an address and an optional id and name, got {show(value)}"
        )
    server = {key: word(item) for key, item in value.items()}
    endpoint(server["address"])
    return server


def headers(value: object) -> dict[str, str]:
    # Accept a list of blocks, as `config_sources` does.
    if isinstance(value, list) and all(isinstance(block, dict) for block in value):
        value = {name: text for block in value for name, text in block.items()}
    if not isinstance(value, dict) or len(value) > MAX_RESPONSE_HEADERS:
        raise ValueError(f"must map at most {MAX_RESPONSE_HEADERS} header names to strings, got {show(value)}")
    for name, text in value.items():
        if not (name.isascii() and name.replace("-", "").replace("_", "").isalnum()):
            raise ValueError(f"{show(name)} isn't a valid header name")
        if not (isinstance(text, str) and text.isascii() and (text.isprintable() or not text)):
            raise ValueError(f"{name}: must be a single line of ASCII text, got {show(text)}")
        if name.lower() in _RESERVED_HEADERS:
            raise ValueError(f"{name} is set by the server and can't be overridden")
    return dict(value)


def hosts(value: object) -> tuple[str, ...]:
    hosts = expand_templates(text(value)).split()
    if not 0 < len(hosts) <= MAX_HOSTS:
        raise ValueError(f"must be 1 to {MAX_HOSTS} space-separated addresses, got {show(value)}")
    return tuple(dict.fromkeys(map(host_of, hosts)))


def conns(value: object) -> int:
    number = _number(value)
    if type(number) is int and number < 0:
        raise ValueError("must be >= 0")
    return integer(0, MAX_CONNECTIONS)(value)


def handshake_timeout(value: object) -> float:
    """Validate a timeout like `timeout` does, but convert 0 (disabled) to the longest allowed value."""
    return timeout(value) if duration(value) else MAX_TIMEOUT_S


def timeout(value: object) -> float:
    seconds = duration(value)
    if not MIN_TIMEOUT_S <= seconds <= MAX_TIMEOUT_S:
        raise ValueError(f"must be between {MIN_TIMEOUT_S}s and {MAX_TIMEOUT_S}s, got {show(value)}")
    return seconds


def tls_version(value: object) -> str:
    if value in OLD_VERSIONS:
        return VERSIONS[0]
    if value not in VERSIONS:
        raise ValueError(f"must be {' or '.join(VERSIONS)}, got {show(value)}")
    return text(value)


def cipher_suites(value: object) -> tuple[str, ...]:
    names = [name.strip() for name in text(value).split(",")]
    strong = tuple(name for name in names if name not in WEAK_SUITES)
    unsupported = [name for name in strong or names if name not in CIPHER_SUITES]
    if unsupported:
        raise ValueError(f"unsupported TLS cipher {show(unsupported[0])}; choose from {', '.join(CIPHER_SUITES)}")
    return strong
