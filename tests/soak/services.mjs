// One instance of a service for tests/soak/services: node services.mjs CLIENT GROUP TOKEN URL...
// It appends what it does to the file GROUP.log, and uses nothing but the generated CLIENT.
import {appendFileSync} from 'node:fs';
import {setTimeout as pause} from 'node:timers/promises';

const [client, group, token, ...urls] = process.argv.slice(2);
const {Api} = await import(client);
const gateways = urls.map(baseUrl => new Api({baseUrl, baseApiParams: {headers: {Authorization: `Bearer ${token}`}}}).v1);

function log(what, record) {
	const {user, number} = JSON.parse(record.data);
	appendFileSync(`${group}.log`, `${what} ${process.pid} ${record.seq} ${record.try} ${user} ${number}\n`);
}

/** Repeats the request at random gateways until one decides it. Returns null for status 404 and 410. */
async function call(operation, body) {
	for (;;) {
		try {
			return (await gateways[Math.floor(Math.random() * gateways.length)][operation]('events', body)).data ?? {};
		} catch (failure) {
			if (failure.status === 404 || failure.status === 410)
				return null;
			if (failure.status < 503 && failure.status !== 200)
				throw new Error(JSON.stringify(failure.error));
			await pause(50);
		}
	}
}

for (;;) {
	const claim = await call('streamClaim', {as: group, count: 10, wait: 2, ttl: 8});
	const records = claim?.found ?? [];

	records.forEach(record => log('work', record));
	await pause(Math.random() * 100);
	if (records.length > 0)
		await call('streamAck', {leases: records.map(record => record.lease)});
	records.forEach(record => log('done', record));
}
