// Tests mosaik.mjs, like client.py. The gateway listens on ./g, and $PROXY is the URL of proxy.py.
import assert from 'node:assert/strict';
import {once} from 'node:events';
import {beforeEach, test} from 'node:test';
import {Client, Reject} from '../../../cmd/clients/mosaik.mjs';

const LONG = 3600; // a ttl that never ends in a test
const BUSY = {status: 503, error: 'busy', detail: 'planned', applied: 'no'};
const BYTES = Buffer.of(0xff);
let client;

const plan = (verb, answer) => client.call(`proxy/${verb}/plan`, answer);
const next = async watch => [...(await watch.next()).value];

beforeEach(() => {
	client = new Client(process.env.PROXY);
});

test('a write skips a dead gateway, and keeps its bytes', async () => {
	for (let i = 0; i < 8; i++) {
		client = new Client(['./missing', './g']);
		await client.call('map/conf/put', {key: BYTES, value: BYTES});
		assert.deepEqual(await client.call('map/conf/get', {keys: [BYTES]}), {found: [{key: BYTES, value: BYTES}]});
	}
	await assert.rejects(client.call('map/conf/get', {key: 'none'}), {status: 404, error: 'not-found'});
});

test('a refused token is tried at each gateway', async () => {
	const refusal = {status: 401, lines: [{...BUSY, status: 401, error: 'token'}]};

	await plan('len', refusal);
	await new Client([process.env.PROXY, process.env.PROXY]).call('map/conf/len');
	await plan('len', refusal);
	await assert.rejects(client.call('map/conf/len'), {error: 'token'});
});

test('a ttl must be a number', () => assert.rejects(client.lock('b', {ttl: '5s'}), TypeError));

test('an id must be a string or an integer', async () => {
	for (const id of [{id: 'a'}, Buffer.from([0xff]), new Date(1), 2 ** 60])
		await assert.rejects(client.publish('orders', 'x', id), TypeError);
});

test('a write is repeated only if that is safe', async () => {
	await plan('incr', {status: 503, lines: [BUSY]});
	await client.call('map/conf/incr', {key: 'n'});
	await plan('incr');
	await assert.rejects(client.call('map/conf/incr', {key: 'n'}), {applied: 'unknown'});
	await plan('get');
	assert.equal((await client.call('map/conf/get', {key: 'n'})).value, '2');
	await plan('put');
	await client.call('map/conf/put', {key: 'n', value: '0', idempotent: true});
});

test('a record is stored once, and reaches its group', async () => {
	const received = [];

	await plan('append');
	assert.equal((await client.publish('orders', {n: 1})).skipped, 1);
	assert.equal((await client.publish('orders', BYTES, 2)).added, 1);
	assert.equal((await client.publish('orders', BYTES, 2)).added, 0);
	await client.work('orders', record => {
		if (received.push(record.data) === 2)
			client.stop();
		return 'a record has no result';
	}, {group: 'billing', ttl: LONG, from: 0});
	assert.deepEqual(received, ['{"n":1}', BYTES]);
	assert.equal((await client.call('stream/orders/groups', {as: 'billing'}))[0].backlog, 0);
});

test('a handler finishes, retries or rejects its job', async () => {
	for (const [priority, key] of ['bad', 'flaky'].entries())
		await client.call('pqueue/jobs/push', {priority, key, value: ''});
	await client.work('jobs', async job => {
		if (job.key === 'bad')
			throw new Reject('é'.repeat(300));
		if (job.try === 1)
			throw new Error('try again');
		await plan('ack');
		client.stop();
		return {try: job.try};
	}, {ttl: LONG});
	assert.equal((await client.call('pqueue/jobs/result', {key: 'flaky'})).result, '{"try":2}');
	assert.match((await client.call('pqueue/jobs/ls', {failed: true}))[0].last_error, /^Reject: é+$/);
});

test('a watch resumes at a whole write, and starts again after a reset', async () => {
	const put = {op: 'put', key: 'a', value: '1'};
	let watch = client.watch('watched');

	await plan('watch', {status: 200, lines: [put, {op: 'ready', cursor: 'one'}, {...put, key: 'half', cursor: 'two'}]});
	assert.deepEqual(await next(watch), [['a', '1']]);
	await plan('watch', {status: 200, lines: [{op: 'reset'}, {...put, key: 'b'}, {op: 'ready', cursor: 'three'}]});
	const {value: entries} = await watch.next();

	assert.deepEqual([[...entries], entries.changed], [[['b', '1']], new Set(['a', 'b'])]);
	assert.equal((await client.call('proxy/watch/await', {count: 1}))[0].cursor, 'one');

	watch = client.watch('watched');
	assert.deepEqual(await next(watch), []);
	await client.call('map/watched/txn', {steps: [put, {...put, key: BYTES}]});
	assert.deepEqual(await next(watch), [['a', '1'], [BYTES, '1']]);
	await client.call('map/watched/del', {key: BYTES});
	assert.deepEqual(await next(watch), [['a', '1']]);
	client.stop();
	assert.deepEqual(await Array.fromAsync(watch), []);
});

test('a lock excludes others, and signals its loss', async () => {
	let first;

	{
		await using held = first = await client.lock('a', {ttl: LONG});

		assert.equal(held.signal.aborted, false);
		await assert.rejects(client.lock('a', {wait: 0}), {error: 'held'});
	}
	const second = await client.lock('a', {ttl: LONG}), stale = {lease: second.lease, token: 1, valid_ms: LONG * 1000};

	assert.ok(second.token > first.token);
	await second.release();

	// This lease is renewed at once. The gateway refuses the second renewal, because it was released.
	await plan('acquire', {status: 200, lines: [stale]});
	await plan('renew', {status: 200, lines: [stale]});
	await once((await client.lock('a', {ttl: 2 * LONG})).signal, 'abort');
	assert.equal((await client.call('proxy/renew/await', {count: 2})).length, 2);

	await plan('acquire', {status: 200, lines: [{...stale, valid_ms: 0}]});
	await assert.rejects(client.lock('a', {wait: 0}), {error: 'lost'});
	await plan('acquire', {status: 200, lines: [{...stale, valid_ms: 0}]});
	await using third = await client.lock('a', {ttl: LONG});

	assert.ok(third.token > second.token);
	const waiting = client.lock('a');

	client.stop();
	await assert.rejects(waiting, {error: 'stopped'});
});

test('a job is released if its lease has expired', async () => {
	const runs = [];

	await client.call('pqueue/jobs/push', {priority: 0, key: 'late', value: ''});
	await plan('claim', {status: 200, lines: [{...await client.call('pqueue/jobs/claim', {ttl: LONG}), valid_ms: 0}]});
	await client.work('jobs', job => {
		runs.push([job.try, job.signal.aborted]);
		client.stop();
	}, {ttl: LONG});
	assert.deepEqual(runs, [[1, false]]);
});

test('a handler that returns after a loss fails its attempt', async () => {
	await client.call('pqueue/jobs/push', {priority: 0, key: 'cut', value: ''});
	await plan('claim', {status: 200, lines: [await client.call('pqueue/jobs/claim', {ttl: LONG})]});
	await plan('renew', {status: 410, lines: [{...BUSY, status: 410, error: 'lost'}]});
	await client.work('jobs', async job => {
		await once(job.signal, 'abort');
		client.stop();
	}, {ttl: 2 * LONG}); // renews at once
	assert.notEqual((await client.call('pqueue/jobs/get', {key: 'cut'})).state, 'done');
});

test('a value without a JSON form is refused', async () => {
	for (const value of [new ArrayBuffer(1), {tags: new Set([1])}, Promise.resolve(1)]) {
		await assert.rejects(client.publish('orders', value), TypeError);
		await assert.rejects(client.call('map/conf/put', {key: 'k', value}), TypeError);
	}
});
