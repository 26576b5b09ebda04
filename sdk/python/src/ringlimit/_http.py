"""The part of HTTP/1.1 that the nodes use. General HTTP clients take more CPU time than all the rest of a check."""

from typing import NamedTuple

_MAX_RESPONSE_BYTES = 64 << 20

# The head, in lowercase, with which a TLS port answers a request in plain text.
_TLS_REFUSAL = b"http/1.0 400 bad request"


class Response(NamedTuple):
    status: int
    body: bytes
    closes: bool
    """Whether the other side closes the connection after this response."""
    overloaded: bool = False
    """Whether the node has shed the call, or a part of it."""
    draining: bool = False
    """Whether the node is shutting down. Behind a proxy, the connection may stay open."""


class ResponseParser:
    """Reads one response from the bytes of a connection."""

    def __init__(self) -> None:
        self._data = b""

    def feed(self, data: bytes) -> Response | None:
        """Return the response once it is complete. Raise ValueError if it is malformed."""
        self._data += data
        if len(self._data) > _MAX_RESPONSE_BYTES:
            raise ValueError("the response is too large")
        head, complete, rest = self._data.partition(b"\r\n\r\n")
        if not complete:
            return None
        if not head.startswith(b"HTTP/1."):
            raise ValueError("the response is not HTTP/1.1")
        head = head.lower()
        body = _read_body(head, rest)
        if body is None:
            return None
        closes = _header(head, b"\r\nconnection:") == b"close"
        return Response(
            _status(head), body, closes, b"\r\nringlimit-overloaded:" in head, b"\r\nringlimit-draining:" in head
        )


def _status(head: bytes) -> int:
    return int(head[9:12])


def _header(head: bytes, prefix: bytes) -> bytes:
    return head.partition(prefix)[2].partition(b"\r\n")[0].strip()


def _read_body(head: bytes, data: bytes) -> bytes | None:
    if length := _header(head, b"\r\ncontent-length:"):
        if len(data) > int(length):
            raise ValueError("the response is longer than its Content-Length")
        return data if len(data) == int(length) else None
    if _header(head, b"\r\ntransfer-encoding:") == b"chunked":
        return _read_chunks(data)
    if head == _TLS_REFUSAL:
        raise ValueError("the node seems to require TLS; set tls or use an https:// address")
    raise ValueError(f"the response has status {_status(head)} and no length")


def _read_chunks(data: bytes) -> bytes | None:
    chunks: list[bytes] = []
    position = 0
    while (line_end := data.find(b"\r\n", position)) >= 0:
        size = int(data[position:line_end].partition(b";")[0], 16)
        if size < 0:
            raise ValueError("a chunk has a negative size")
        if size == 0:
            _, complete, extra = data[line_end:].partition(b"\r\n\r\n")
            if extra:
                raise ValueError("the response continues after its last chunk")
            return b"".join(chunks) if complete else None
        start = line_end + 2
        end = start + size
        if not b"\r\n".startswith(data[end : end + 2]):
            raise ValueError("a chunk is longer than its size")
        chunks.append(data[start:end])
        position = end + 2
    return None
