"""A proxy for the gateway at ./g that disturbs chosen requests. It prints its URL.

proxy/VERB/plan   {} drops the response to the next request with that verb. {status, lines} replaces it, and then disconnects.
proxy/VERB/await  {count} waits for that many requests with the verb since its last plan, and returns their bodies.
"""
import collections
import http.client
import http.server
import json
import socket
import threading

plans: dict[str, dict] = {}
seen: dict[str, list] = collections.defaultdict(list)
arrival = threading.Condition()


class Proxy(http.server.BaseHTTPRequestHandler):
    def begin(self, status: int, length: int | None = None) -> None:
        self.send_response(status)
        self.send_header("Content-Type", "application/json" if status == 200 else "application/problem+json")
        if length is not None:
            self.send_header("Content-Length", str(length))
        self.end_headers()

    def answer(self, status: int, lines: list) -> None:
        text = "".join(json.dumps(line) + "\n" for line in lines).encode()
        self.begin(status, len(text))
        self.wfile.write(text)

    def control(self, verb: str, action: str, members: dict) -> None:
        with arrival:
            if action == "plan":
                plans[verb], seen[verb] = members, []
            arrival.wait_for(lambda: len(seen[verb]) >= members.get("count", 0))
            self.answer(200, [seen[verb]])

    def forward(self, body: bytes, drops: bool) -> None:
        connection = http.client.HTTPConnection("localhost")
        connection.sock = socket.socket(socket.AF_UNIX)
        connection.sock.connect("g")
        connection.request("POST", self.path, body, {"Accept": self.headers["Accept"]})
        response = connection.getresponse()
        if not drops:
            self.begin(response.status)
            while data := response.read1():
                self.wfile.write(data)

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        kind, name, verb = self.path.split("/")[2:]
        if kind == "proxy":
            return self.control(name, verb, json.loads(body))
        with arrival:
            plan = plans.pop(verb, None)
            seen[verb].append(json.loads(body))
            arrival.notify_all()
        if plan:
            self.answer(plan["status"], plan["lines"])
        else:
            self.forward(body, plan is not None)


server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Proxy)
print(f"http://127.0.0.1:{server.server_port}", flush=True)
server.serve_forever()
