"""WSGI response bodies that end their request's hold."""

from collections.abc import Iterable, Iterator

from ._client import Hold


class HeldBody:
    """Settles the hold when the server closes the body."""

    def __init__(self, body: Iterable[bytes], hold: Hold) -> None:
        self._body = body
        self._hold = hold
        self._closed = False

    def __iter__(self) -> Iterator[bytes]:
        return iter(self._body)

    def close(self) -> None:
        if self._closed:
            return
        self._closed = True
        try:
            if hasattr(self._body, "close"):
                self._body.close()
        finally:
            self._hold.settle()


class SelfClosingBody(HeldBody):
    """Closes itself once it is complete, for callers that never close a body or read only its first chunk."""

    def __init__(self, body: Iterable[bytes], hold: Hold, length: int | None) -> None:
        super().__init__(body, hold)
        self._length = length

    def __iter__(self) -> Iterator[bytes]:
        produced = 0
        try:
            for chunk in self._body:
                produced += len(chunk)
                if produced == self._length:
                    break
                yield chunk
            else:
                chunk = b""
        except Exception:
            self.close()
            raise
        self.close()
        if chunk:
            yield chunk
