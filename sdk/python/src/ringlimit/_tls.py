"""TLS for a blocking connection. This module does no I/O.

It does not use wrap_socket, which fails if gevent or eventlet has patched the process since the context was created.
"""

import ssl
from contextlib import suppress

_RECORD_BYTES = 16384


class TlsSession:
    def __init__(self, context: ssl.SSLContext, host: str) -> None:
        self._incoming = ssl.MemoryBIO()
        self._outgoing = ssl.MemoryBIO()
        self._tls = context.wrap_bio(self._incoming, self._outgoing, server_hostname=host)

    def continue_handshake(self, received: bytes) -> tuple[bytes, bool]:
        """Return the bytes to send, and whether the handshake is then complete."""
        self._incoming.write(received)
        try:
            self._tls.do_handshake()
        except ssl.SSLWantReadError:
            return self._outgoing.read(), False
        return self._outgoing.read(), True

    def encrypt(self, data: bytes) -> bytes:
        while data:
            written = self._tls.write(data)
            data = data[written:]
        return self._outgoing.read()

    def decrypt(self, received: bytes) -> bytes:
        """Return the content of the records that are now complete."""
        self._incoming.write(received)
        records = []
        with suppress(ssl.SSLWantReadError, ssl.SSLZeroReturnError):
            while record := self._tls.read(_RECORD_BYTES):
                records.append(record)
        return b"".join(records)
