"""MessagePack that takes far more memory than its size. Each function takes an approximate size in bytes."""

from functools import partial


def array_header(length: int) -> bytes:
    return b"\xdd" + length.to_bytes(4)


def repeated(item: bytes, size: int) -> bytes:
    count = size // len(item)
    return array_header(count) + item * count


def tree(size: int) -> bytes:
    data = b"\x80"
    while len(data) < size // 2:
        data = b"\x92" + data * 2
    return data


def distinct_keys(size: int) -> bytes:
    count = size // 6
    data = bytearray(b"\xdf" + count.to_bytes(4))
    for number in range(count):
        data += b"\xc4\x03%b\x80" % number.to_bytes(3)
    return bytes(data)


SHAPES = {
    "empty maps": partial(repeated, b"\x80"),
    "nested maps": partial(repeated, b"\x81\xa0" * 20 + b"\x80"),
    "nested arrays": partial(repeated, b"\x91" * 20 + b"\x00"),
    "short strings": partial(repeated, b"\xa2ab"),
    "short bytes": partial(repeated, b"\xc4\x02ab"),
    "negative integers": partial(repeated, b"\xe0"),
    "nils": partial(repeated, b"\xc0"),
    "timestamps": partial(repeated, b"\xd6\xff\x00\x00\x00\x01"),
    "records": partial(repeated, b"\x82\xa4name\xa2ab\xa2id\xcd\x10\x00"),
    "triples": partial(repeated, b"\x93\x80\x80\x80"),
    "tree": tree,
    "distinct keys": distinct_keys,
    "extensions": partial(repeated, b"\xc7\x00\x01"),
    "deep nesting": lambda size: b"\x91" * size + b"\x00",
    "declared arrays": lambda size: array_header(size // 2) * min(1000, size // 10) + bytes(size),
    "declared short arrays": lambda size: (array_header(1024) + b"\xa2ab" * 1023) * (size // 3000),
    "declared maps": lambda size: (b"\xdf" + (size // 4).to_bytes(4) + b"\xa0") * (size // 6),
}
