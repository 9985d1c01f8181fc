"""Connections between servers and clients: every fault of a link delays the data, and loses none."""

import errno
from collections.abc import Callable

import pytest

from raftsim.server.faults.link_model import CUT, LOSS, NetworkModel
from raftsim.sim.connections import Connections, End
from raftsim.sim.world import World
from raftsim.trace.event_json import plain
from raftsim.trace.event_schema import FIELDS, fits
from raftsim.trace.events import DELIVER, DROP, FAULT, SEND, Event
from raftsim.trace.sentences import message_text
from raftsim.trace.server_names import Names

PORT = 4646
WORDS = [f"{number} ".encode() for number in range(50)]


class Program:
    """Records what one end of a connection receives; `reply`: sends it back."""

    def __init__(self, end: End, reply: bool = False) -> None:
        end.receiver = self
        self.end = end
        self.data = b""
        self.ended = False
        self.error = 0
        self._reply = reply

    def receive(self, data: bytes) -> None:
        self.data += data
        self.end.read(len(data))
        if self._reply:
            self.end.send(data)

    def receive_end(self) -> None:
        self.ended = True

    def lose(self, error: int) -> None:
        self.error = error

    def sent(self) -> None: ...


class Net:
    """A world whose server n1 sends back everything that it gets."""

    def __init__(self, **options: object) -> None:
        self.events: list[Event] = []
        self.world = World(3, checkers=False, observers=[self.events.append], **options)  # type: ignore[arg-type]
        self.connections = Connections(self.world, "client")
        self.servers: list[Program] = []
        self.connections.listen("n1", PORT, lambda end: self.servers.append(Program(end, reply=True)))

    def connect(self, server: str = "n1") -> tuple[Program, list[int]]:
        results: list[int] = []
        return Program(self.connections.connect("client", server, PORT, results.append)), results

    def until(self, predicate: Callable[[], bool], within_s: float = 1.0) -> None:
        assert self.world.run_until(predicate, within_s), self.world.now

    def opened(self) -> Program:
        client, results = self.connect()
        self.until(lambda: bool(results), 200)
        assert results == [0]
        return client

    def packets(self, kind: str) -> list[tuple[str, str]]:
        subjects = [event.subject for event in self.events if event.kind == kind and "client" in str(event.subject)]
        return [(packet.src.rpartition(":")[2], packet.kind) for packet in subjects]


def test_echo_takes_one_round_trip() -> None:
    net = Net()
    client = net.opened()
    began = net.world.now
    client.end.send(b"GET /v1/status/leader HTTP/1.1\r\nHost: n1\r\n\r\n")
    net.until(lambda: client.data.startswith(b"GET"))
    assert 0.001 <= net.world.now - began <= 0.004
    assert net.packets(SEND) == [("client", "connect"), ("4647", "accept"), ("client", "data"), ("4647", "data")]
    assert net.packets(DELIVER) == net.packets(SEND)
    assert [event.subject.text for event in net.events if "GET" in str(event.subject)] == [
        "GET /v1/status/leader HTTP/1.1"
    ] * 4


@pytest.mark.parametrize("model", [NetworkModel(loss=0.4), NetworkModel(duplicate=0.5), NetworkModel(bytes_per_s=3000)])
def test_unreliable_link_delivers_all_data_in_order(model: NetworkModel) -> None:
    net = Net(network=model)
    client = net.opened()
    for word in WORDS:
        client.end.send(word)
    net.until(lambda: len(client.data) == len(b"".join(WORDS)), 600)
    assert client.data == b"".join(WORDS)
    assert client.end.unread == 0


def test_partition_delays_data_until_healed() -> None:
    net = Net()
    client = net.opened()
    net.world.cut("client", "n1")
    client.end.send(b"late")
    net.world.run(5)
    assert not client.data
    tries = net.world.network.effect_counts[("client", net.world.ids["n1"]), CUT]
    assert tries == 5  # after 0.2, 0.6, 1.4 and 3 s again
    net.world.heal()
    net.until(lambda: client.data == b"late", 2)


def test_partitioned_client_times_out() -> None:
    net = Net()
    net.world.cut("n1", "client")
    _, results = net.connect()
    net.until(lambda: bool(results), 1100)
    assert results == [errno.ETIMEDOUT]


def test_crash_resets_connections_and_refuses_new_ones() -> None:
    net = Net()
    client = net.opened()
    net.world.crash("n1")
    net.until(lambda: client.ended)
    client.end.send(b"too late")
    net.until(lambda: client.error == errno.ECONNRESET)
    _, results = net.connect()
    net.until(lambda: bool(results))
    assert results == [errno.ECONNREFUSED]


def test_a_paused_server_accepts_and_reads_later() -> None:
    net = Net()
    net.world.pause("n1")
    client = net.opened()
    client.end.send(b"hello")
    net.world.run(5)
    assert (client.data, net.servers) == (b"", [])
    net.world.resume("n1")
    net.until(lambda: client.data == b"hello")


def test_killing_paused_server_resets_unread_connections() -> None:
    net = Net()
    client = net.opened()
    net.world.pause("n1")
    client.end.send(b"hello")
    net.world.run(1)
    net.world.crash("n1")
    net.until(lambda: client.error == errno.ECONNRESET)


def test_close_delivers_pending_data() -> None:
    net = Net(network=NetworkModel(loss=0.3))
    client = net.opened()
    for word in WORDS:
        client.end.send(word)
    client.end.close()
    net.until(lambda: bool(net.servers) and net.servers[0].ended, 600)
    assert net.servers[0].data == b"".join(WORDS)


def test_clients_do_not_change_the_messages_between_servers() -> None:
    def between_servers(net: Net) -> list[Event]:
        net.world.run(3)
        return [event for event in net.events if "client" not in str(event.subject)]

    busy = Net()
    client, _ = busy.connect()
    busy.world.after(1, lambda: client.end.send(b"hello"))
    assert between_servers(busy) == between_servers(Net())


def test_packet_drop_reason_is_recorded() -> None:
    net = Net(network=NetworkModel(loss=0.5))
    client = net.opened()
    net.world.cut("client", "n1")
    client.end.send(b"lost")
    net.world.run(3)
    reasons = {event.subject[1] for event in net.events if event.kind == DROP and event.subject[0].src == "client"}
    assert reasons == {CUT, LOSS}


def test_packets_are_described() -> None:
    net = Net()
    client = net.opened()
    client.end.send(b"GET /v1/jobs HTTP/1.1\r\n\r\n")
    client.end.send(b"\0\1")
    net.until(lambda: len(client.data) == 27)
    client.end.abort()
    net.until(lambda: bool(net.servers[0].error))
    names = Names(net.world.ids)
    packets = [event.subject for event in net.events if event.kind == SEND and "client" in str(event.subject)]
    assert all(fits(FIELDS[SEND])(plain(packet)) for packet in packets)
    assert [message_text(plain(packet), names) for packet in packets if packet.src == "client"] == [
        "a request for connection 1",
        "GET /v1/jobs HTTP/1.1 on connection 1",
        "2 bytes on connection 1",
        "a reset of connection 1",
    ]


def test_client_stays_cut_off_when_other_links_heal() -> None:
    world = World(3)
    Connections(world, "client")
    faults: list[Event] = []
    world.cut_links([("client", "n1"), ("n2", "client"), ("n2", "n3")])
    world.listeners[FAULT].append(faults.append)
    world.heal(but=[("client", "n1")])
    assert world.network.cuts == {("client", world.ids["n1"])}
    assert [event.subject for event in faults] == [("heal",), ("cut", "client", "n1")]
