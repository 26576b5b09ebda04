"""Reports the requests that Flask-Limiter denies after it has only read a count, as it does with deduct_when.

A storage cannot tell such a read from one for the headers, so this module asks the limiter after each request.
"""

import sys
from collections.abc import Callable
from contextlib import suppress
from typing import Any
from weakref import WeakKeyDictionary

_HITS = "ringlimit.hits"  # in the request's WSGI environment

_reporters: WeakKeyDictionary[object, Callable[[Any, str], None]] = WeakKeyDictionary()


def watch_requests(storage: object, report: Callable[[Any, str], None]) -> None:
    """Call report with the storage and the key for each denial that the nodes have not seen."""
    if "flask_limiter" not in sys.modules:
        return
    with suppress(RuntimeError):  # before version 2.3, Flask has signals only if blinker is installed
        sys.modules["flask"].request_finished.connect(_report_denials)
        _reporters[storage] = report


def note_hit(key: str) -> None:
    """The nodes count the decision of a hit themselves, even if deduct_when causes it after a denial."""
    if not _reporters:
        return
    flask = sys.modules["flask"]
    if flask.has_request_context():
        flask.request.environ.setdefault(_HITS, set()).add(key)


def _report_denials(app: Any, **_: Any) -> None:
    limiters = app.extensions.get("limiter")
    if not isinstance(limiters, set):
        return
    for limiter in limiters:
        for limit in limiter.current_limits:
            if not limit.breached or limit.key in sys.modules["flask"].request.environ.get(_HITS, ()):
                continue
            storage = limiter.limiter.storage  # is in memory during a fallback
            if storage in _reporters:
                _reporters[storage](storage, limit.limit.key_for(*limit.request_args))
