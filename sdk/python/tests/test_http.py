import random
from contextlib import suppress

import pytest

from ringlimit._http import Response, ResponseParser


@pytest.mark.parametrize(
    "rest",
    [
        b"Content-Length: 9\r\n\r\nab\r\n\r\ncde",
        b"Transfer-Encoding: chunked\r\n\r\n6\r\nab\r\n\r\n\r\n3;x=y\r\ncde\r\n0\r\n\r\n",
    ],
)
def test_response_may_arrive_byte_by_byte(rest: bytes) -> None:
    parser = ResponseParser()
    *incomplete, last = [parser.feed(bytes([byte])) for byte in b"HTTP/1.1 200 OK\r\nConnection: close\r\n" + rest]
    assert not any(incomplete)
    assert last == Response(200, b"ab\r\n\r\ncde", closes=True)


@pytest.mark.parametrize(
    "data",
    [
        b"SSH-2.0\r\n\r\n",
        b"HTTP/1.1 200 OK\r\n\r\n",
        b"HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\nab",
        b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n-6\r\n",
        b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nabc0\r\n\r\n",
        b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\nextra",
        b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\nextra\r\n\r\n",
    ],
)
def test_malformed_response(data: bytes) -> None:
    with pytest.raises(ValueError):
        ResponseParser().feed(data)


def test_explains_the_refusal_of_a_tls_port() -> None:
    with pytest.raises(ValueError, match="require TLS"):
        ResponseParser().feed(b"HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n")


FRAGMENTS = [b"\r\n", b"\r", b"0", b"0\r\n\r\n", b"-", b";", b"\xff", b"f" * 20, b"\r\nContent-Length: 1"]


def split(choices: random.Random, data: bytes) -> list[bytes]:
    pieces = []
    while data:
        size = choices.randint(1, 40)
        pieces.append(data[:size])
        data = data[size:]
    return pieces


def random_response(choices: random.Random) -> tuple[bytes, Response]:
    body = b"".join(choices.choices(FRAGMENTS, k=choices.randrange(10)))
    response = Response(choices.choice([200, 400, 503]), body, closes=choices.random() < 0.5)
    headers = [b"X-Content-Length: 3", b"Connection: close" if response.closes else b"Connection: keep-alive"]
    if choices.random() < 0.5:
        headers.append(b"content-LENGTH: %d" % len(body))
    else:
        headers.append(b"Transfer-Encoding: chunked")
        body = b"".join(b"%x\r\n%b\r\n" % (len(chunk), chunk) for chunk in [*split(choices, body), b""])
    choices.shuffle(headers)
    return b"HTTP/1.1 %d X\r\n%b\r\n\r\n%b" % (response.status, b"\r\n".join(headers), body), response


def test_random_responses_may_arrive_in_any_pieces() -> None:
    choices = random.Random(1)
    for _ in range(3000):
        data, response = random_response(choices)
        *incomplete, last = map(ResponseParser().feed, split(choices, data))
        assert not any(incomplete), data
        assert last == response, data


def test_damaged_responses_raise_only_value_error() -> None:
    choices = random.Random(2)
    for _ in range(10_000):
        data, _ = random_response(choices)
        start = choices.randrange(len(data))
        damaged = data[:start] + choices.choice(FRAGMENTS) + data[start + choices.randrange(4) :]
        parser = ResponseParser()
        with suppress(ValueError):
            for piece in split(choices, damaged):
                parser.feed(piece)
