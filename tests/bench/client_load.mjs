// client_load.mjs GATEWAY TOKEN CALL STORE COUNT - one call of the Node.js client, for tests/bench/everyday.
import assert from 'node:assert';
import process from 'node:process';
import {Client} from '../../cmd/clients/mosaik.mjs';

const [gateway, token, call, store] = process.argv.slice(2), count = Number(process.argv[6]);
const client = new Client(gateway, token);
let handled = 0;

function handle() {
	if (++handled === count)
		client.stop();
	return 'ok';
}

if (call === 'publish') {
	for (let n = 0; n < count; n++)
		await client.publish(store, {n}, n);
} else if (call === 'queue') {
	await client.work(store, handle);
} else if (call === 'group') {
	await client.work(store, handle, {group: 'g'});
} else if (call === 'watch') {
	for await (const entries of client.watch(store)) {
		assert.equal(entries.size, count);
		client.stop();
	}
} else {
	assert.equal(call, 'lock');
	for (let n = 0; n < count; n++)
		await (await client.lock(store)).release();
}
