"""Sends each route of the OpenAPI document with each kind of token, and checks which are refused.

With the argument "file", it prints the token file instead. A new route fails until VERBS names its permission.
"""
import base64
import hmac
import http.client
import json
import os
import sys

PERMISSIONS = ["all", "metrics", "status", "read:*/*", "write:*/*", "work:*/*", "serve:*/*", "peek:*/*",
               "read:*/other write:*/other work:*/other serve:*/other add:*/other", "add:*/*"]
SECRETS = {"stream": "hmac=X-Signature add:stream/s", "pqueue": "hmac=X-Signature add:pqueue/s"}
ADDITIONS = "append append.raw append.lines push add add.raw".split()
VERBS = {
    "read": "get has ttl len ls keys values index-of min max watch info read mark result failed",
    "write": "put del cas incr txn add add.raw rm push push-front insert swap truncate pop pop-front set clear reprio rm-range "
             "take retry dismiss claim renew ack fail acquire release append append.raw append.lines pause resume",
    "serve": "create edit destroy",
}
STREAM_VERBS = {
    "read": "groups failed",
    "work": "claim renew ack fail release create-group edit-group delete-group pause resume retry dismiss rewind",
}


def token(permission: str) -> str:
    return f"abcdefgh{[*PERMISSIONS, *SECRETS.values()].index(permission):024}"


def send(method: str, path: str, authorization: str) -> http.client.HTTPConnection:
    connection = http.client.HTTPConnection(os.environ["GATEWAY"].removeprefix("http://"))
    headers = {"Authorization": authorization}
    if method == "POST":  # the gateway must decide without the body
        headers |= {"Content-Length": "1", "Expect": "100-continue"}
    connection.request(method, path, None, headers)
    return connection


def first_status(connection: http.client.HTTPConnection) -> int:
    status = int(connection.sock.makefile("rb").readline().split()[1])
    connection.close()
    return status


def is_admitted(method: str, path: str, authorization: str) -> bool:
    status = first_status(send(method, path, authorization))
    assert status in (100, 200, 403), (path, status)
    return status != 403


def check_secrets(method: str, path: str) -> None:
    """A secret is no bearer token, and its signature counts only on the plain routes of its store."""
    for kind, line in SECRETS.items():
        assert first_status(send(method, path, "Bearer " + token(line))) == 401, path
        signature = hmac.new(token(line).encode(), b"x", "sha256").hexdigest()
        connection = http.client.HTTPConnection(os.environ["GATEWAY"].removeprefix("http://"))
        connection.request(method, path, "x" if method == "POST" else None, {"X-Signature": signature})
        is_own = path.startswith(f"/v1/{kind}/") and path.removesuffix(".json").endswith((".raw", ".lines"))
        assert first_status(connection) == (200 if is_own else 401), (path, kind)


def sufficient(method: str, path: str) -> set[str]:
    """Returns the permissions that allow the route, apart from all."""
    if path in ("/health", "/v1/openapi.json"):
        return set(PERMISSIONS)
    if method == "GET":
        return {"metrics" if path == "/metrics" else "status"}
    kind, _, verb = path.removesuffix(".json").split("/")[2:]
    tables = [STREAM_VERBS, VERBS] if kind == "stream" else [VERBS]
    needed = next(name for table in tables for name, verbs in table.items() if verb in verbs.split())
    if kind != "stream":
        held = ["read", "write", "serve"][["read", "write", "serve"].index(needed):]
    elif needed == "read":
        held = ["read", "work"] + ["write"] * (verb in ("info", "mark"))
    else:
        held = [needed]
    return {f"{name}:*/*" for name in held + ["add"] * (verb in ADDITIONS)}


def main() -> None:
    document = json.load(send("GET", "/v1/openapi.json", "Bearer " + token("all")).getresponse())
    assert len(document["paths"]) > 100
    for template, item in document["paths"].items():
        method, path = next(iter(item)).upper(), template.format(name="s")
        if path != "/health":
            check_secrets(method, path)
        for permission in PERMISSIONS:
            expected = permission in sufficient(method, path) | {"all"}
            basic = base64.b64encode(f"user:{token(permission)}".encode()).decode()
            for authorization in "Bearer " + token(permission), "Basic " + basic:
                assert is_admitted(method, path, authorization) == expected, (path, permission)
    refusal = send("GET", "/metrics", "Basic " + base64.b64encode(token("all").encode()).decode()).getresponse()
    assert (refusal.status, refusal.headers["WWW-Authenticate"]) == (401, 'Bearer realm="mosaik"')


if sys.argv[1:] == ["file"]:
    print("\n".join(f"{token(permission)} {permission}" for permission in [*PERMISSIONS, *SECRETS.values()]))
else:
    main()
