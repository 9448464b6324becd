"""Tests mosaik.py, like client.mjs. The gateway listens on ./g, and $PROXY is the URL of proxy.py."""
import os
import unittest

from mosaik import Client, Error, Lease, Reject

LONG = 3600  # a ttl that never ends in a test
BUSY = {"status": 503, "error": "busy", "detail": "planned", "applied": "no"}


class ClientTest(unittest.TestCase):
    def setUp(self) -> None:
        self.client = Client(os.environ["PROXY"])

    def plan(self, verb: str, **answer: object) -> None:
        self.client.call(f"proxy/{verb}/plan", **answer)

    def test_a_write_skips_a_dead_gateway_and_keeps_its_bytes(self) -> None:
        for _ in range(8):
            client = Client(["./missing", "./g"])
            client.call("map/conf/put", key=b"\xff", value=b"\xfe")
            self.assertEqual(client.call("map/conf/get", keys=[b"\xff"]), {"found": [{"key": b"\xff", "value": b"\xfe"}]})
        with self.assertRaises(Error) as caught:
            client.call("map/conf/get", key="none")
        self.assertEqual((caught.exception.status, caught.exception.error), (404, "not-found"))

    def test_a_refused_token_is_tried_at_each_gateway(self) -> None:
        refusal = BUSY | {"status": 401, "error": "token"}
        self.plan("len", status=401, lines=[refusal])
        Client([os.environ["PROXY"]] * 2).call("map/conf/len", {})
        self.plan("len", status=401, lines=[refusal])
        with self.assertRaisesRegex(Error, "^token"):
            self.client.call("map/conf/len")

    def test_a_ttl_must_be_a_number(self) -> None:
        with self.assertRaises(TypeError), self.client.lock("b", ttl="5s"):
            pass

    def test_an_id_must_be_a_string_or_an_integer(self) -> None:
        with self.assertRaises(TypeError):
            self.client.publish("orders", "x", object())

    def test_a_write_is_repeated_only_if_that_is_safe(self) -> None:
        self.plan("incr", status=503, lines=[BUSY])
        self.client.call("map/conf/incr", key="n")
        self.plan("incr")
        with self.assertRaises(Error) as caught:
            self.client.call("map/conf/incr", key="n")
        self.assertEqual(caught.exception.applied, "unknown")
        self.plan("get")
        self.assertEqual(self.client.call("map/conf/get", key="n")["value"], "2")
        self.plan("put")
        self.client.call("map/conf/put", key="n", value="0", idempotent=True)

    def test_a_record_is_stored_once_and_reaches_its_group(self) -> None:
        self.plan("append")
        self.assertEqual(self.client.publish("orders", {"n": 1})["skipped"], 1)
        self.assertEqual([self.client.publish("orders", b"\xff", 2)["added"] for _ in range(2)], [1, 0])
        received = []

        def receive(record: Lease) -> str:
            received.append(record["data"])
            if len(received) == 2:
                self.client.stop()
            return "a record has no result"

        self.client.work("orders", receive, group="billing", ttl=LONG, from_=0)
        self.assertEqual(received, ['{"n":1}', b"\xff"])
        self.assertEqual(self.client.call("stream/orders/groups", as_="billing")[0]["backlog"], 0)

    def test_a_handler_finishes_retries_or_rejects_its_job(self) -> None:
        for priority, key in enumerate(["bad", "flaky"]):
            self.client.call("pqueue/jobs/push", priority=priority, key=key, value="")

        def run(job: Lease) -> dict:
            if job["key"] == "bad":
                raise Reject("é" * 300)
            if job["try"] == 1:
                raise OSError("try again")
            self.plan("ack")
            self.client.stop()
            return {"try": job["try"]}

        self.client.work("jobs", run, ttl=LONG)
        self.assertEqual(self.client.call("pqueue/jobs/result", key="flaky")["result"], '{"try":2}')
        failed, = self.client.call("pqueue/jobs/ls", failed=True)
        self.assertRegex(failed["last_error"], "^Reject: é+$")

    def test_a_watch_resumes_at_a_whole_write_and_starts_again_after_a_reset(self) -> None:
        put = {"op": "put", "key": "a", "value": "1"}
        self.plan("watch", status=200, lines=[put, {"op": "ready", "cursor": "one"}, put | {"key": "half", "cursor": "two"}])
        watch = self.client.watch("watched")
        self.assertEqual(next(watch), {"a": "1"})
        self.plan("watch", status=200, lines=[{"op": "reset"}, put | {"key": "b"}, {"op": "ready", "cursor": "three"}])
        entries = next(watch)
        self.assertEqual((entries, entries.changed), ({"b": "1"}, {"a", "b"}))
        self.assertEqual(self.client.call("proxy/watch/await", count=1)[0]["cursor"], "one")

        watch = self.client.watch("watched")
        self.assertEqual(next(watch), {})
        self.client.call("map/watched/txn", steps=[put, put | {"key": b"\xff"}])
        self.assertEqual(next(watch), {"a": "1", b"\xff": "1"})
        self.client.call("map/watched/del", key=b"\xff")
        self.assertEqual(next(watch), {"a": "1"})
        self.client.stop()
        self.assertEqual(list(watch), [])

    def test_a_lock_excludes_others_and_signals_its_loss(self) -> None:
        with self.client.lock("a", ttl=LONG) as first:
            self.assertFalse(first.lost)
            with self.assertRaisesRegex(Error, "^held"), self.client.lock("a", wait=0):
                pass
        with self.client.lock("a", ttl=LONG) as second:
            self.assertGreater(second["token"], first["token"])

        # This lease is renewed at once. The gateway refuses the second renewal, because it was released.
        self.plan("acquire", status=200, lines=[dict(second, valid_ms=LONG * 1000)])
        self.plan("renew", status=200, lines=[dict(second, valid_ms=LONG * 1000)])
        with self.client.lock("a", ttl=2 * LONG) as lease:
            self.assertTrue(lease.wait())
        self.assertEqual(len(self.client.call("proxy/renew/await", count=2)), 2)

        self.plan("acquire", status=200, lines=[dict(second, valid_ms=0)])
        with self.assertRaisesRegex(Error, "^lost"), self.client.lock("a", wait=0):
            pass
        self.plan("acquire", status=200, lines=[dict(second, valid_ms=0)])
        with self.client.lock("a", ttl=LONG) as lease:
            self.assertGreater(lease["token"], second["token"])
        self.client.stop()
        with self.assertRaisesRegex(Error, "^stopped"), self.client.lock("a"):
            pass

    def test_a_job_is_released_if_its_lease_has_expired_or_its_handler_is_asynchronous(self) -> None:
        async def later(_: Lease) -> None:
            pass

        def run(job: Lease) -> None:
            runs.append((job["try"], job.lost))
            self.client.stop()

        runs: list[tuple[int, bool]] = []
        self.client.call("pqueue/jobs/push", priority=0, key="late", value="")
        with self.assertRaises(TypeError):
            self.client.work("jobs", later, ttl=LONG)
        self.plan("claim", status=200, lines=[self.client.call("pqueue/jobs/claim", ttl=LONG, wait=600) | {"valid_ms": 0}])
        self.client.work("jobs", run, ttl=LONG)
        self.assertEqual(runs, [(1, False)])

    def test_a_handler_that_returns_after_a_loss_fails_its_attempt(self) -> None:
        def run(job: Lease) -> None:
            job.wait()
            self.client.stop()

        self.client.call("pqueue/jobs/push", priority=0, key="cut", value="")
        self.plan("claim", status=200, lines=[self.client.call("pqueue/jobs/claim", ttl=LONG, wait=600)])
        self.plan("renew", status=410, lines=[BUSY | {"status": 410, "error": "lost"}])
        self.client.work("jobs", run, ttl=2 * LONG)  # renews at once
        self.assertNotEqual(self.client.call("pqueue/jobs/get", key="cut")["state"], "done")
        self.client.call("pqueue/jobs/rm", key="cut")


unittest.main()
