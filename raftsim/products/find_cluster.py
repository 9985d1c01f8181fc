"""Find the cluster that a command should query, using -address or the products' environment variables.

A token is only sent to a server of the product it belongs to, using that product's header. Every server is first probed
without a token, because the name of a variable doesn't prove what's listening at its address.
"""

import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cache, partial
from typing import Final

from raftsim.api_client.client import TOKEN, ApiError, Client, is_header_value
from raftsim.base.errors import Failure
from raftsim.local_cluster.shell_address import clusters_at_address
from raftsim.products.facts import RAFTSIM
from raftsim.products.finder import Finder, variable
from raftsim.products.observer import AUTHORIZATION, request_through_proxy
from raftsim.products.parallel_tasks import ParallelTasks
from raftsim.products.raftsim.endpoints import STATUS
from raftsim.products.registry import ADDRESS_VARIABLES, FALLBACK, PRODUCTS, REAL_PRODUCTS, load
from raftsim.products.servers import Servers

_PROBE_TIMEOUT_S: Final = 3.5  # servers respond to probes even without a leader
_BETTER_MATCH_S: Final = 0.3
_GENERAL_ADDRESS: Final = PRODUCTS[RAFTSIM].address_variable  # read by the general options


@dataclass(frozen=True, slots=True, kw_only=True)
class GivenOptions:
    """Which of the general options the user set."""

    address_flag: bool
    address_variable: bool
    token_flag: bool
    tls_flags: bool


def find_cluster(clients: Sequence[Client], options: GivenOptions, notify: Callable[[str], None]) -> Servers:
    """Choose between `clients`, which come from the general options, and clusters set in other products' variables.

    A raftsim server at the default address takes precedence over those variables, so that drills work even when they're
    set. The exception is a variable that points to a local cluster, as in a drill on another product. Calls `notify`
    with a message if a variable is ignored. Raises Failure.
    """
    if options.address_flag:
        return identified(Servers(clients), options)
    others = [key for key in REAL_PRODUCTS if _has_own_address(key)]
    if not others:
        return Servers(clients)
    if options.address_variable:
        notify(_choice(_GENERAL_ADDRESS, clients[0].address, ignored=others))
        return Servers(clients)
    if not clusters_at_address(ADDRESS_VARIABLES) and _is_raftsim(clients[0]):
        notify(_choice("a raftsim server", clients[0].address, ignored=others))
        return Servers(clients, RAFTSIM)
    product, *rest = others
    servers = _from_variables(product, clients[0].headers.get(TOKEN, ""), options)
    if rest:
        notify(_choice(PRODUCTS[product].address_variable, servers.address, ignored=rest))
    return servers


def identified(servers: Servers, options: GivenOptions) -> Servers:
    """Identify the product, attach its token, and move a reachable server to the front.

    If no server is reachable, all tokens are removed.
    """
    matches: list[Servers] = []
    responsive: list[Servers] = []  # not identified yet; `product` is the owner of the certificates that worked

    def probe(owner: str, client: Client, clients: Sequence[Client]) -> None:
        anonymous = client.without_nomad({}).within(_PROBE_TIMEOUT_S)
        reordered = replace(servers, clients=[client, *(other for other in clients if other is not client)])
        with suppress(ApiError):
            for product in _probe(anonymous, client.headers.get(AUTHORIZATION, "")):
                if product is None:
                    responsive.append(replace(reordered, product=owner))
                elif owner in ("", product):
                    matches.append(replace(reordered, product=product, is_first_confirmed=product != FALLBACK.key))

    def has_certain_match() -> bool:
        return any(match.product != FALLBACK.key for match in matches)

    _finders()  # import the modules before the threads need them
    tasks = ParallelTasks()
    for owner, clients in _with_certificates(servers.clients, options):
        for client in clients:
            tasks.start(client, partial(probe, owner, client, clients))
    finished = tasks.wait(time.monotonic() + _PROBE_TIMEOUT_S, lambda: bool(matches))
    if not finished and responsive:  # a slow server deserves more time than a silent one
        tasks.wait(time.monotonic() + _PROBE_TIMEOUT_S, lambda: bool(matches))
    if not matches:
        matches += [candidate for candidate in responsive if candidate.product][:1]
    # Any web server passes for the fallback product, so give the other addresses a moment to show a better match.
    tasks.wait(time.monotonic() + (_BETTER_MATCH_S if matches else 0), has_certain_match)
    if not matches:
        return replace(servers, clients=[client.without_nomad({}) for client in servers.clients])
    return _with_token(min(matches, key=lambda match: match.product == FALLBACK.key), options)


def shares_credentials(client: Client, product: str) -> bool:
    """Return whether the server expects its token in the same header as `product` does. Raises ApiError."""
    anonymous, proxy_login = client.without_nomad({}), client.headers.get(AUTHORIZATION, "")
    *_, actual = _probe(anonymous, proxy_login)
    request = partial(request_through_proxy, anonymous, proxy_login)
    if actual == FALLBACK.key and not load(FALLBACK.key, "find").may_get_token(request):
        return False
    return _token_headers(actual or "") == _token_headers(product)


def _token_headers(product: str) -> set[str]:
    finder = _finders().get(product)
    return {name for name, value in finder.headers(TOKEN).items() if value == TOKEN} if finder else {TOKEN}


@cache
def _finders() -> dict[str, Finder]:
    """Load the finders for products that have their own environment variables, in registry order."""
    finders = {key: load(key, "find").FINDER for key in REAL_PRODUCTS}
    return {key: finder for key, finder in finders.items() if finder is not None}


def _has_own_address(product: str) -> bool:
    name = PRODUCTS[product].address_variable
    return name != _GENERAL_ADDRESS and bool(variable(name))


def _with_certificates(clients: Sequence[Client], options: GivenOptions) -> Iterator[tuple[str, Sequence[Client]]]:
    """Yield the clients unchanged, and then with each product's certificates unless TLS flags were given."""
    yield "", clients
    if options.tls_flags or not clients[0].address.startswith("https:"):
        return
    for product, finder in _finders().items():
        tls = finder.tls_options()
        if any(tls):
            yield product, [Client(client.address, token=client.headers.get(TOKEN, ""), tls=tls) for client in clients]


def _probe(client: Client, proxy_login: str, expected: str = "") -> Iterator[str | None]:
    """Yield None for each response that doesn't identify the server, and finally its product. Raises ApiError.

    `expected` only decides between products that the response fits equally well.
    """
    finders = _finders()
    request = cache(partial(request_through_proxy, client, proxy_login))  # a fork has the same probes as its original
    for product in sorted(finders, key=lambda key: finders[key].probe_order):
        for path in finders[product].probe_paths:
            response = request(path)
            finder, document = finders[product], response.document()
            if response.raftsim or finder.recognizes(document) or (product == expected and finder.may_be(document)):
                yield RAFTSIM if response.raftsim else product
                return
            yield None
    yield FALLBACK.key


def _with_token(servers: Servers, options: GivenOptions) -> Servers:
    """Configure the clients to send the token from -token, or else from the product's own variable."""
    finder = _finders().get(servers.product)
    if finder is None:  # The general options have already read this product's variables.
        return servers
    token = servers.clients[0].headers.get(TOKEN, "") if options.token_flag else variable(finder.token_variable)
    if not is_header_value(token):
        raise Failure(f"{finder.token_variable} has a character that an HTTP header cannot have")
    headers = finder.headers(token)
    return replace(servers, token=token, clients=[client.without_nomad(headers) for client in servers.clients])


def _from_variables(product: str, general_token: str, options: GivenOptions) -> Servers:
    """Return the servers in a product's address variable, as the product that they turn out to be."""
    finder = _finders()[product]
    tls = finder.tls_options()
    scheme = "https" if finder.uses_https(tls) else "http"
    addresses = [address.strip() for address in variable(PRODUCTS[product].address_variable).split(",")]
    urls = [address if "://" in address else f"{scheme}://{address}" for address in addresses if address]
    clients = [Client(url, token=general_token, tls=tls) for url in urls]
    actual = _actual_product(clients, product)
    # A fork's CLI also reads its original's variables, and the address and the token were set as a pair.
    uses_paired_token = _original(actual) == _original(product) and variable(finder.token_variable)
    servers = _with_token(Servers(clients, product if uses_paired_token else actual), options)
    return replace(servers, product=actual)


def _actual_product(clients: Sequence[Client], expected: str) -> str:
    """Return the product that the servers identify as, or `expected` if none of them does."""
    found: list[str] = []

    def probe(client: Client) -> None:
        anonymous = client.without_nomad({}).within(_PROBE_TIMEOUT_S)
        with suppress(ApiError):
            *_, product = _probe(anonymous, "", expected)
            if product and (product != FALLBACK.key or load(product, "find").identifies_itself(anonymous.request)):
                found.append(product)

    def related() -> list[str]:
        return [product for product in found if _original(product) == _original(expected)]

    tasks = ParallelTasks()
    for client in clients:
        tasks.start(client, partial(probe, client))
    tasks.wait(time.monotonic() + _PROBE_TIMEOUT_S, lambda: bool(related()))
    return (related() or found or [expected])[0]


def _original(product: str) -> str:
    return PRODUCTS[product].fork_of or product


def _is_raftsim(client: Client) -> bool:
    try:
        return client.without_nomad({}).within(_PROBE_TIMEOUT_S).request(STATUS).raftsim
    except ApiError:
        return False


def _choice(chosen: str, address: str, *, ignored: Sequence[str]) -> str:
    names = [PRODUCTS[product].address_variable for product in ignored]
    verb = "is" if len(names) == 1 else "are"
    advice = f"To query it instead, pass -address=${names[0]}."
    return f"Reading {chosen}, {address}. {' and '.join(names)} {verb} also set. {advice}"
