"""Uses a client before and after a library patches the process, as under a server that preloads the application.

Arguments: gevent or eventlet, the node's address, the node's process ID, and the node's certificate if it has one.
"""

import importlib
import os
import signal
import ssl
import sys
import threading
import time
import uuid

from ringlimit import Client

library, address, node_id, *certificate = sys.argv[1:]
tls = ssl.create_default_context(cafile=certificate[0]) if certificate else None
client = Client(address, deadline=2, tls=tls)
assert client.check(uuid.uuid4().hex)

blocking_sleep = time.sleep
if library == "gevent":
    importlib.import_module("gevent.monkey").patch_all()
else:
    importlib.import_module("eventlet").monkey_patch()

errors: list[object] = []


def check() -> None:
    errors.append(client.check(uuid.uuid4().hex).error)


# The checks can succeed only if they let this thread run, which wakes the node.
os.kill(int(node_id), signal.SIGSTOP)
threads = [threading.Thread(target=check) for _ in range(8)]
for thread in threads:
    thread.start()
time.sleep(0.05)
os.kill(int(node_id), signal.SIGCONT)

# A busy request keeps all others waiting, for longer than their deadline.
blocking_sleep(2.1)

for thread in threads:
    thread.join()
assert errors == [None] * 8, errors
with client.reserve(uuid.uuid4().hex, cost=1) as hold:
    assert hold.settle()
