"""Validates the OpenAPI document of $GATEWAY, calls each of its routes, and checks the requests and responses against it.

The network must serve one empty store named s of each kind. The queue has a capacity of 2.
It also needs a pool, and the gateway needs --allow-create.
"""
import http.client
import json
import os
from pathlib import Path
from typing import Any

import jsonschema
import yaml

SPECIFICATION = Path("/usr/share/openapi-specification/schemas/v3.0/schema.yaml")
BINARY = "/w=="


def send(method: str, path: str, body: dict | bytes | None = None) -> http.client.HTTPResponse:
    connection = http.client.HTTPConnection(os.environ["GATEWAY"].removeprefix("http://"))
    data = json.dumps(body) if body and isinstance(body, dict) else body or None
    connection.request(method, path, data, {"Authorization": f"Bearer {os.environ['TOKEN']}"})
    return connection.getresponse()


def strict(node: Any, document: dict) -> Any:
    """Resolves references, converts to JSON Schema, and forbids members that the document lacks."""
    if isinstance(node, list):
        return [strict(element, document) for element in node]
    if not isinstance(node, dict):
        return node
    if "$ref" in node:
        section, name = node["$ref"].removeprefix("#/components/").split("/")
        return strict(document["components"][section][name], document)
    node = {name: strict(value, document) for name, value in node.items()}
    if node.get("nullable"):
        node["type"] = [node["type"], "null"]
    if "properties" in node:
        node["additionalProperties"] = False
    return node


class Gateway:
    def __init__(self) -> None:
        document = json.load(send("GET", "/v1/openapi.json"))
        jsonschema.validate(document, yaml.safe_load(SPECIFICATION.read_text()))
        self.paths = strict(document["paths"], document)
        self.unused = set(self.paths)
        self.watches: list[tuple[http.client.HTTPResponse, dict]] = []
        assert len({one["operationId"] for path in self.paths.values() for one in path.values()}) == len(self.paths)

    def request(self, path: str, expected: int, body: dict | bytes, name: str = "s") -> Any:
        print(path, body)
        (method, operation), = self.paths[path].items()
        if isinstance(body, bytes):
            assert "application/octet-stream" in operation["requestBody"]["content"]
        elif body or operation.get("requestBody", {}).get("required"):
            jsonschema.Draft4Validator(operation["requestBody"]["content"]["application/json"]["schema"]).validate(body)
        response = send(method.upper(), path.format(name=name), body)
        assert response.status == expected, response.read()
        media = response.headers.get_content_type()
        schema = operation["responses"]["200" if expected == 200 else "default"]["content"][media]["schema"]
        if expected == 200:
            self.unused.discard(path)
        if media == "application/x-ndjson":
            return self.watches.append((response, schema))
        answer = response.read().decode() if media == "text/plain" else json.load(response)
        jsonschema.Draft4Validator(schema).validate(answer)
        return answer

    def __call__(self, route: str, expected: int = 200, /, **body: Any) -> Any:
        """The route is a kind and one or more verbs. Returns the last answer."""
        kind, *verbs = route.split()
        body = {name.rstrip("_"): value for name, value in body.items()}
        paths = [f"/v1/{kind}/{{name}}/{verb}{'' if verb == 'watch' else '.json'}" for verb in verbs]
        return [self.request(path, expected, body) for path in paths][-1]

    def read_watches(self) -> None:
        for response, schema in self.watches:
            change = {"op": ""}
            while change["op"] != "clear" and change.get("value") != "final":
                change = json.loads(response.readline())
                jsonschema.Draft4Validator(schema).validate(change)


def use_revisions(call: Gateway) -> None:
    first = call("map put", key="r", value="1", if_revision=0, revisions=True)["revision"]
    entry = {"key": "r", "value": "1", "revision": first}
    assert call("map get", key="r", revisions=True) == entry
    assert call("map values ls", revisions=True) == [entry]
    call("map watch", initial=True, revisions=True)
    assert json.loads(call.watches[-1][0].readline())["revision"] == first
    assert call("map del", 409, key="r", if_revision=first - 1)["found"] == [entry]
    steps = [{"op": "revision", "key": "r", "revision": first}, {"op": "put", "key": "r", "value": "2"}]
    second = call("map txn", steps=steps, revisions=True)["revision"]
    call("map txn", 409, steps=steps)
    assert call("map del", key="r", if_revision=second) == {}


def use_map(call: Gateway) -> None:
    assert call("map ls") == []
    assert call("map put", key="a", value_b64=BINARY) == {}
    call("map get has ttl", key="a")
    call("map incr", key="n", by=2)
    assert call("map get", keys=["n"]) == {"found": [{"key": "n", "value": "2"}]}
    call("map get", 404, keys=["n", "missing"])
    call("map cas", 409, key="n", from_="1", to="3")
    call("map cas", key="n", from_="2", to="3", ttl=3600)
    call("map txn", 409, steps=[{"op": "is", "key": "n", "value": "2"}])
    call("map txn", steps=[{"op": "has", "key": "n"}, {"op": "put", "key": "ab", "value": ""}])
    call("map ls keys values len")
    call("map del", 400, prefix="")
    assert call("map del", prefix="a") == {"count": 2}
    assert call("map keys") == [{"key": "n"}]
    call("map clear")


def use_small_kinds(call: Gateway) -> None:
    call("set add", keys=["a", "b"])
    call("set has ttl", key="a")
    assert call("set rm", prefix="a") == {"count": 1}
    call("set ls len clear")
    call("vec push", values=list("abcde"))
    call("vec push-front index-of", value="z")
    call("vec insert", index=1, value="y")
    call("vec get", indexes=[0, 1])
    call("vec swap", index=0, other=1)
    call("vec get rm", index=0)
    call("vec truncate", length=3)
    call("vec pop pop-front ls len clear")
    call("cell cas", absent=True, to="a")
    call("cell set", value="final")
    call("cell get clear")
    call("once set", value="final")
    call("once set", 409, value="b")
    call("once get")


def use_queue(call: Gateway) -> None:
    call.request("/v1/pqueue/{name}/add.raw.json", 200, b"x")
    call("pqueue take")
    call("pqueue add", priority=1, value="x")
    call("pqueue push", priority=2, key="a", value="x")
    call("pqueue push", 409, priority=2, key="a", value="y")
    call("pqueue push", priority=2, key="a", value="y", replace=True)
    call("pqueue push", 409, priority=3, key="b", value="x")
    assert "evicted" in call("pqueue push", priority=3, key="b", value="x", evict=True)
    call("pqueue reprio", key="a", priority=1)
    call("pqueue set", key="a", value="y")
    call("pqueue cas", key="a", from_="y", to="z")
    call("pqueue get", keys=["a", "b"])
    call("pqueue dismiss min max len ls")
    call("pqueue fail", lease=call("pqueue claim", retry=0)["lease"], status=7)
    lease = call("pqueue claim", retry=0, ttl=600)["lease"]
    assert [job["key"] for job in call("pqueue ls", taken=True)] == ["b"]
    call("pqueue renew fail", lease=lease)
    call("pqueue ack", 410, lease=lease)
    assert [job["status"] for job in call("pqueue ls", failed=True)] == [7, None]
    assert call("pqueue len", failed=True) == {"count": 2}
    assert call("pqueue retry", keys=["a", "a"]) == {"count": 1}
    call("pqueue retry", 404, key="a")
    assert call("pqueue retry", all=True) == {"count": 1}
    leases = [job["lease"] for job in call("pqueue claim", count=2, attempts=9)["found"]]
    assert len(call("pqueue renew", leases=leases)["found"]) == 2
    assert call("pqueue len", running=True) == {"count": 2}
    call("pqueue fail", lease=leases[0], error="no such user", delay=600)
    assert len(call("pqueue ls", delayed=True)) == 1
    assert call("pqueue release", 410, leases=leases)["found"] == [{"index": 0}]
    call("pqueue pause", wait=5)
    assert call("pqueue retry", all=True, now=True) == {"count": 1}
    call("pqueue resume")
    call("pqueue release", lease=call("pqueue claim")["lease"])
    call("pqueue ack", lease=call("pqueue claim")["lease"])
    call("pqueue take")
    call("pqueue push", priority=9, key="c", value="final")
    call("pqueue rm", key="a")
    call("pqueue rm-range", range="1..5")
    call("pqueue edit", keep_done=3600)
    call("pqueue clear")
    assert call("pqueue push", priority=1, key="a", value="x", at="2020-01-01Z") == {"added": True}
    call("pqueue ack", lease=call("pqueue claim")["lease"], result="y")
    assert call("pqueue result", key="a", wait=5)["result"] == "y"
    assert len(call("pqueue ls", done=True)) == 1
    call("pqueue push", priority=1, key="b", value="x", every=86400)
    assert call("pqueue get", key="b")["every_ms"] == 86400000
    call("pqueue failed")
    call("pqueue clear")


def use_stream(call: Gateway) -> None:
    call("stream append", records=["a", "b", "c"])
    call("stream append", data_b64=BINARY, publisher="p", number=0, after=0)
    call("stream append", 409, data="", publisher="p", number=5, after=0)
    call("stream info read")
    assert [record["data"] for record in call("stream read", from_=1, count=2)] == ["b", "c"]
    assert call("stream read", from_=4, wait=0.01) == []
    assert call("stream read", prefix="a", next_=True)[-1]["next"] == 4
    call("stream append", data='{"id":3}', as_="outbox", number_by="id", no_compress=True)
    call("stream append", 409, data='{"id":5}', as_="outbox", number_by="id", after_mark=4)
    assert call("stream mark", as_="outbox") == {"mark": 3, "mark_str": "3"}
    call("stream append", data='{"id":"9007199254740993"}', as_="outbox", number_by="id", after_mark="3")
    assert call("stream mark", as_="outbox")["mark_str"] == "9007199254740993"
    assert call.request("/v1/stream/{name}/append.raw.json", 200, b"a\nb")["added"] == 1
    assert call.request("/v1/stream/{name}/append.lines.json", 200, b"a\nb")["added"] == 2


def administer_groups(call: Gateway) -> None:
    call("stream create-group", as_="admin", from_="end-1", where=["a=1"], order_by="k", attempts=2, backoff="1s..1h")
    call("stream edit-group", as_="admin", attempts="inf")
    assert call("stream pause", as_="admin", wait=600) == {"running": 0}
    assert [group["is_on_hold"] for group in call("stream groups", as_="admin")] == [True]
    assert call("stream rewind", as_="admin", to="begin") == {"offset": 0, "skipped": 0}
    assert call("stream retry", as_="admin", all=True, now=True) == {"count": 0}
    call("stream dismiss", 404, as_="admin", offsets=[1])
    call("stream dismiss", as_="admin", all=True)
    call("stream failed", delayed=True)
    call("stream resume delete-group", as_="admin")


def use_leases(call: Gateway) -> None:
    one = call("stream claim", as_="leases", from_=1, ttl=600)
    assert (one["seq"], one["try"]) == (1, 1)
    call("stream renew release", lease=one["lease"])
    assert call("stream ack", 410, leases=[one["lease"]])["found"] == [{"index": 0}]
    leases = [record["lease"] for record in call("stream claim", as_="leases", count=3, wait=600, ttl=600)["found"]]
    assert len(call("stream renew", leases=leases)["found"]) == 3
    call("stream fail", lease=leases.pop(), status=1, error="busy", delay=600, reject=False)
    call("stream ack", leases=leases)


def use_pool(call: Gateway) -> None:
    options = {"stream": {"keep": 604800, "keep_bytes": 1 << 20, "attempts": 2}, "pqueue": {"capacity": 2, "quota": 1 << 20},
               "map": {"types": "str:json", "replicas": 1, "on": "bootstrap"}}
    for kind in "map", "set", "vec", "cell", "once", "pqueue", "stream":
        call(f"{kind} create", 409)
        call(f"{kind} edit", 409, replicas=1)
        call(f"{kind} info")
        call.request(f"/v1/{kind}/{{name}}/create.json", 200, options.get(kind, {}), "placed")
        call.request(f"/v1/{kind}/{{name}}/create.json", 200, {"if_absent": True, "replicas": 3}, "placed")
        edits = [{"quota": 1 << 21}, {"quota": "none"}]
        if kind == "stream":
            edits = [{"keep": 60, "force": True}, {"keep": "none"}]
        for edit in edits:
            call.request(f"/v1/{kind}/{{name}}/edit.json", 200, edit, "placed")
            call.request(f"/v1/{kind}/{{name}}/info.json", 200, {}, "placed")
        call.request(f"/v1/{kind}/{{name}}/destroy.json", 200, {"force": True}, "placed")


def main() -> None:
    call = Gateway()
    for kind in "map", "set", "vec", "cell", "once":
        call(f"{kind} watch")
    call("pqueue watch", outcomes=True)
    for use in use_revisions, use_map, use_small_kinds, use_queue, use_stream, administer_groups, use_leases, use_pool:
        use(call)
    call.read_watches()
    lease = call("lock acquire", wait=600, ttl=600)["lease"]
    call("lock acquire", 409)
    for path, item in call.paths.items():
        if "get" in item:
            call.request(path, 200, {})
    call("lock renew release", lease=lease)
    assert not call.unused, call.unused


main()
