"""WSGI response bodies that end their request's hold."""

from collections.abc import Callable, Iterable, Iterator, Sized
from contextlib import suppress
from itertools import islice
from typing import Any, cast
from wsgiref.util import FileWrapper

from ._client import Hold


def settle_on_close(body: Iterable[bytes], hold: Hold, file_wrapper: object) -> Iterable[bytes]:
    """Return a body that settles the hold when it is closed, and that the server sends as it would send body."""
    if isinstance(file_wrapper, type) and isinstance(body, file_wrapper):
        # waitress closes its wrapper in its I/O loop, which a settle would block.
        settle = hold._settle_in_background if file_wrapper.__module__.startswith("waitress") else hold.settle
        # A server recognizes its own wrapper by the type, and then uses sendfile or sets Content-Length.
        with suppress(AttributeError):  # a wrapper that is written in C cannot be changed
            body.__dict__["close"] = HeldBody(body, settle).close
            return body
    if _is_bare_file(body):
        return HeldBody(FileWrapper(cast(Any, body)), hold.settle)
    if isinstance(body, Sized):
        return _SizedBody(body, hold.settle)
    return HeldBody(body, hold.settle)


def _is_bare_file(body: object) -> bool:
    """The file_wrapper of uWSGI returns the file itself, which needs no method but read."""
    return hasattr(body, "read") and not isinstance(body, Iterable)


class HeldBody:
    """Settles the hold when the server closes the body."""

    def __init__(self, body: Iterable[bytes], settle: Callable[[], object]) -> None:
        self._body = body
        self._close_body = getattr(body, "close", None)
        self._settle = settle
        self._closed = False

    def __iter__(self) -> Iterator[bytes]:
        return iter(self._body)

    def close(self) -> None:
        if self._closed:
            return
        self._closed = True
        try:
            if self._close_body:
                self._close_body()
        finally:
            self._settle()


class _SizedBody(HeldBody):
    """Servers set Content-Length for a body that has exactly one chunk."""

    def __len__(self) -> int:
        return len(cast(Sized, self._body))


class SelfClosingBody(HeldBody):
    """Closes itself once it is complete, for callers that never close a body or read only its first chunk."""

    def __init__(self, body: Iterable[bytes], hold: Hold, length: int | None) -> None:
        super().__init__(body, hold.settle)
        self._length = length

    def __iter__(self) -> Iterator[bytes]:
        produced = 0
        last_chunks: list[bytes] = []
        try:
            chunks = iter(self._body)
            for chunk in chunks:
                produced += len(chunk)
                if produced == self._length:
                    last_chunks = [chunk, *islice(chunks, 1)]  # a generator may have work to do after its last chunk
                    break
                yield chunk
        except Exception:
            self.close()
            raise
        self.close()
        yield from last_chunks
