// One instance of the service of tests/soak/services, like services.py: services.mjs GATEWAYS TOKEN GROUP.
// Like an application, it runs beside a copy of the installed client.
import {writeSync} from 'node:fs';
import {setTimeout as delay} from 'node:timers/promises';
import {Client} from './mosaik.mjs';

const [gateways, token, group] = process.argv.slice(2);

// ---- the application ----

function log(what, facts) {
	writeSync(1, `${JSON.stringify({what, pid: process.pid, group, ...facts})}\n`);
}

async function handleEvent(record) {
	const event = JSON.parse(record.data);

	log('event', event);
	await delay(Math.random() * 20);
	return {...event, group};
}

function handleJob(job) {
	log('job', {key: job.key});
	return job.value.toUpperCase();
}

async function lead(lease) {
	for (let i = 0; i < 5; i++) {
		await delay(50);
		if (!lease.signal.aborted)
			log('lead', {token: String(lease.token)});
	}
}

// ---- the glue ----

async function takeTurns() {
	while (!client.stopped) {
		await using lease = await client.lock('leader');
		await lead(lease);
	}
}

const client = new Client(gateways, token);
process.on('SIGTERM', () => client.stop());
takeTurns().catch(error => client.stopped || Promise.reject(error));
client.work('jobs', handleJob);
client.work('events', async record => client.publish('out', await handleEvent(record), group + record.seq), {group});
for await (const conf of client.watch('conf'))
	log('conf', {conf: Object.fromEntries(conf)});
