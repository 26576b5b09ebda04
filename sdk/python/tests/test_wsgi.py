"""An allowed request behaves as it does without the WSGI middleware, even while it holds a limit."""

import io
import threading
from collections.abc import Callable, Iterable, Iterator
from types import SimpleNamespace
from typing import Any
from wsgiref.handlers import SimpleHandler
from wsgiref.types import StartResponse, WSGIApplication, WSGIEnvironment
from wsgiref.util import FileWrapper, setup_testing_defaults

import pytest
from cluster import wait_until

from ringlimit import Client, Hold
from ringlimit.wsgi import RateLimitMiddleware

Body = Callable[[WSGIEnvironment], Iterable[bytes]]

BODIES: dict[str, Body] = {
    "one chunk": lambda environ: [b"hello"],
    "two chunks": lambda environ: [b"hel", b"lo"],
    "no chunk": lambda environ: [],
    "stream": lambda environ: iter([b"hello"]),
    "file": lambda environ: environ["wsgi.file_wrapper"](io.BytesIO(b"hello")),
}


def request(key: str, **more: str) -> WSGIEnvironment:
    environ = {"PATH_INFO": "/single", "REMOTE_ADDR": "127.0.0.1", "HTTP_X_API_KEY": key, **more}
    setup_testing_defaults(environ)
    return environ


def noting_status(events: list[str]) -> Any:
    """Return a start_response that takes only two arguments, as that of simple middleware does."""
    return lambda status, headers: events.append(status)


class Server(SimpleHandler):
    server_software = "test"

    def sendfile(self) -> bool:
        self.write(b"sent as a file: ")
        return False


def serve(app: WSGIApplication, key: str) -> list[bytes]:
    """Return the lines of the response, without the date and the rate limit headers."""
    output = io.BytesIO()
    Server(io.BytesIO(), output, io.StringIO(), request(key)).run(app)
    ignored = (b"date:", b"ratelimit", b"x-ratelimit")
    return [line for line in output.getvalue().splitlines() if not line.lower().startswith(ignored)]


@pytest.mark.parametrize("body", BODIES.values(), ids=BODIES)
def test_server_sends_the_same_response(client: Client, key: str, body: Body) -> None:
    def app(environ: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]:
        start_response("200 OK", [])
        return body(environ)

    assert serve(RateLimitMiddleware(app, client), key) == serve(app, key)
    assert client.peek(key, route="GET /single")


def test_file_is_closed(client: Client, key: str) -> None:
    file = io.BytesIO(b"hello")

    def app(environ: WSGIEnvironment, start_response: StartResponse) -> Any:
        start_response("200 OK", [])
        return environ["wsgi.file_wrapper"](file)

    serve(RateLimitMiddleware(app, client), key)
    assert file.closed


def send_file(client: Client, key: str, file_wrapper: Any) -> Any:
    """Return the body that a server with this file_wrapper gets for a file that can only be read."""

    def app(environ: WSGIEnvironment, start_response: StartResponse) -> Any:
        start_response("200 OK", [])
        return environ["wsgi.file_wrapper"](SimpleNamespace(read=io.BytesIO(b"hello").read))

    environ = request(key, SERVER_SOFTWARE="test") | {"wsgi.file_wrapper": file_wrapper}
    return RateLimitMiddleware(app, client)(environ, noting_status([]))


def test_file_wrapper_may_return_the_file_as_in_uwsgi(client: Client, key: str) -> None:
    body = send_file(client, key, lambda file: file)
    assert list(body) == [b"hello"]
    body.close()
    assert client.peek(key, route="GET /single")


def test_waitress_gets_its_wrapper_and_does_not_wait_for_the_settle(
    client: Client, key: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    threads: list[threading.Thread] = []
    settle = Hold.settle

    def note_thread(hold: Hold) -> bool:
        threads.append(threading.current_thread())
        return settle(hold)

    monkeypatch.setattr(Hold, "settle", note_thread)
    file_wrapper = type("Buffer", (FileWrapper,), {"__module__": "waitress.buffers"})
    body = send_file(client, key, file_wrapper)
    body.close()
    assert type(body) is file_wrapper
    wait_until(lambda: client.peek(key, route="GET /single"))
    assert threading.current_thread() not in threads


def test_generator_runs_to_its_end_behind_a_simple_adapter(client: Client, key: str) -> None:
    events: list[str] = []

    def chunks() -> Iterator[bytes]:
        yield b"hello"
        events.append("finished")

    def app(environ: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]:
        start_response("200 OK", [("Content-Length", "5")])
        return chunks()

    assert list(RateLimitMiddleware(app, client)(request(key), noting_status(events))) == [b"hello"]
    assert events == ["200 OK", "finished"]


def test_no_header_changes_the_route(client: Client, key: str) -> None:
    def app(environ: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]:
        raise AssertionError("a blocked route has reached the application")

    statuses: list[str] = []
    environ = request(key, PATH_INFO="/closed", HTTP_X_FORWARDED_URI="/open", HTTP_X_FORWARDED_METHOD="POST")
    RateLimitMiddleware(app, client)(environ, noting_status(statuses))
    assert statuses == ["429 Too Many Requests"]
