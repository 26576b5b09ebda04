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
    ],
)
def test_malformed_response(data: bytes) -> None:
    with pytest.raises(ValueError):
        ResponseParser().feed(data)
