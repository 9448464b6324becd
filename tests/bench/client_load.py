"""client_load.py GATEWAY TOKEN CALL STORE COUNT - one call of the Python client, for tests/bench/everyday."""

import itertools
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "cmd/clients"))
from mosaik import Client  # noqa: E402

gateway, token, call, store = sys.argv[1:5]
count = int(sys.argv[5])
client = Client(gateway, token)
handled = itertools.count(1)


def handle(_job):
    if next(handled) == count:
        client.stop()
    return "ok"


if call == "publish":
    for number in range(count):
        client.publish(store, {"n": number}, id=number)
elif call == "queue":
    client.work(store, handle)
elif call == "group":
    client.work(store, handle, group="g")
elif call == "watch":
    assert len(next(client.watch(store))) == count
elif call == "lock":
    for _ in range(count):
        with client.lock(store):
            pass
else:
    sys.exit(f"no call {call}")
