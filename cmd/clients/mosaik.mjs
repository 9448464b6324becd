/**
 * A client of mosaik-gateway(1), for Node.js 26 or later. mosaik-clients(7) is its manual.
 *
 *     const client = new Client(['http://a:6680', 'http://b:6680'], token);
 *     await client.call('map/conf/put', {key: 'motd', value: 'hello'});
 *
 * All durations are in seconds, as at the gateway.
 */
import {randomInt, randomUUID} from 'node:crypto';
import http from 'node:http';
import https from 'node:https';
import {buffer} from 'node:stream/consumers';
import {setTimeout as delay} from 'node:timers/promises';

/** @typedef {Record<string, any>} Members */
/**
 * A claimed job or record, or a held lock, with the members of the gateway's response. `signal` aborts when the lease has
 * ended. Another holder may then exist, so stop the work.
 * @typedef {Members & {readonly signal: AbortSignal}} Lease
 */
/**
 * A copy of a map. `changed` has the keys that the last update has written or removed.
 * @typedef {Map<any, any> & {changed: Set<any>}} Entries
 */

// Reads, and the verbs of leases. A lease whose response is lost expires.
const REPEATABLE = new Set(('get has ttl len ls keys values index-of min max info read mark groups failed result ' +
	'claim acquire renew ack fail release').split(' '));
const ANSWER_TIME = 15; // beyond a request's `wait`; an idle watch sends a line every 10 s
const IDLE_MAX = 30; // the gateway closes an idle connection after 60 s
const WAIT_MAX = 600;
const CLAIM_WAIT = 2; // stop() lets a claim finish, because a lost response costs the job an attempt
const LOCK_WAIT = 30;
const RENEW_PAUSE = 0.1; // at least, between renewals

/** A failed request. */
export class MosaikError extends Error {
	name = 'MosaikError';

	/** @param {Members} problem */
	constructor(problem) {
		super(`${problem.error}: ${problem.detail}`);
		/** @type {number} 0: no gateway has answered */
		this.status = problem.status;
		/** @type {string} */
		this.error = problem.error;
		/** @type {'no' | 'unknown'} whether a write may have taken effect */
		this.applied = problem.applied ?? 'no';
		this.problem = problem;
	}
}

/** Thrown by a handler to mark its job as failed, without further attempts. */
export class Reject extends Error {
	name = 'Reject';
}

const now = () => performance.now() / 1000;

/** @type {WeakSet<MosaikError>} those with status 401 after which another gateway is tried */
const localRefusals = new WeakSet();

/** @param {unknown} error */
const isTransient = error => error instanceof MosaikError && ([0, 503, 504].includes(error.status) || localRefusals.has(error));

/** @param {unknown} error @param {string} word */
const isError = (error, word) => error instanceof MosaikError && error.error === word;

/** @param {Buffer} text */
const parse = text => decode(JSON.parse(text.toString()));

/** @param {unknown} value @param {typeof refuseOpaque} [replacer] */
const toText = (value, replacer) =>
	(typeof value === 'string' || value instanceof Uint8Array ? value : JSON.stringify(value, replacer));

/** JSON.stringify would write {} for an ArrayBuffer, a Map, a Promise and the like. @param {string} _ @param {any} value */
function refuseOpaque(_, value) {
	if (typeof value === 'object' && value?.[Symbol.toStringTag] && Object.keys(value).length === 0)
		throw new TypeError(`${value[Symbol.toStringTag]} has no JSON form; pass plain data, or bytes as a Uint8Array`);
	return value;
}

/** Bytes go into the member NAME_b64. @param {Members} members @returns {Members} */
function encode(members) {
	return Object.fromEntries(Object.entries(members).map(([name, value]) => {
		if (value instanceof Uint8Array)
			return [`${name}_b64`, Buffer.from(value).toString('base64')];
		if (Array.isArray(value) && value.some(item => item instanceof Uint8Array))
			return [`${name}_b64`, value.map(item => Buffer.from(item).toString('base64'))];
		return [name, name === 'steps' ? value.map(encode) : value];
	}));
}

/** The reverse of encode. It leaves the content of JSON values alone. @param {any} answer @returns {any} */
function decode(answer) {
	if (Array.isArray(answer))
		return answer.map(decode);
	return Object.fromEntries(Object.entries(answer).map(([name, value]) => {
		if (name.endsWith('_b64'))
			return [name.slice(0, -'_b64'.length), Buffer.from(value, 'base64')];
		return [name, name === 'found' ? decode(value) : value];
	}));
}

/** @param {Members[]} changes @param {Entries} entries @param {Map<string, Buffer>} binaryKeys */
function apply(changes, entries, binaryKeys) {
	entries.changed = new Set();
	for (const change of changes) {
		// A Map compares Buffers by identity.
		const hex = Buffer.isBuffer(change.key) ? change.key.toString('hex') : '';
		const key = binaryKeys.get(hex) ?? change.key;

		if (change.op === 'put') {
			entries.set(key, change.value).changed.add(key);
			if (hex)
				binaryKeys.set(hex, key);
		} else if (change.op === 'remove') {
			entries.delete(key);
			entries.changed.add(key);
			binaryKeys.delete(hex);
		} else if (change.op === 'clear' || change.op === 'reset') {
			entries.changed = entries.changed.union(entries);
			entries.clear();
			binaryKeys.clear();
		}
	}
	return entries;
}

/** @param {string} address */
function gatewayAt(address) {
	const isUrl = address.includes('://');
	const url = new URL(isUrl ? address : 'http://localhost');
	const protocol = url.protocol === 'https:' ? https : http;

	if (!/^https?:$/.test(url.protocol) || !address.includes('/'))
		throw new TypeError(`'${address}' is neither an HTTP URL nor a path with a slash`);
	const agent = new protocol.Agent({keepAlive: true, timeout: IDLE_MAX * 1000});

	return {address, url, protocol, agent, socketPath: isUrl ? undefined : address};
}

export class Client {
	#gateways;
	#current;
	#headers;
	#retryFor;
	#warn;
	#refusing = new Set(); // the gateways that have answered 401 since the last success
	#stopping = new AbortController();

	/**
	 * @param {string | string[]} gateways URLs, or paths of Unix sockets
	 * @param {string} [token]
	 * @param {{retryFor?: number, warn?: (message: string) => void}} [options] `retryFor`: how long a call is repeated.
	 *     `warn` receives retries and failed jobs.
	 */
	constructor(gateways, token, {retryFor = 60, warn = message => console.warn(`mosaik: ${message}`)} = {}) {
		this.#gateways = (typeof gateways === 'string' ? gateways.split(',') : gateways).map(gatewayAt);
		this.#current = randomInt(this.#gateways.length);
		this.#headers = {Accept: 'application/json', ...(token ? {Authorization: `Bearer ${token}`} : {})};
		this.#retryFor = retryFor;
		this.#warn = warn;
	}

	/**
	 * Sends KIND/NAME/VERB, and returns its JSON response. A write that may have taken effect is repeated only if it is
	 * `idempotent`, or if the gateway recognises the repetition.
	 * @param {string} route
	 * @param {Members & {idempotent?: boolean}} [members]
	 * @returns {Promise<any>}
	 */
	async call(route, {idempotent = false, ...members} = {}) {
		const verb = route.slice(route.lastIndexOf('/') + 1), end = now() + this.#retryFor;
		const identity = members.id ?? members.id_by ?? members.number_by ?? members.after ?? null;
		const mayRepeat = idempotent || (verb === 'append' && identity !== null) || REPEATABLE.has(verb);

		for (let failures = 1, isUncertain = false; ; failures++) {
			try {
				return await this.#request(route, members);
			} catch (error) {
				if (!(error instanceof MosaikError))
					throw error;
				isUncertain ||= error.applied === 'unknown';
				error.applied = isUncertain ? 'unknown' : 'no';
				const isUnfinished = error.status === 504 && (verb === 'result' || verb === 'pause');

				if (!isTransient(error) || isUnfinished || (isUncertain && !mayRepeat) || now() >= end)
					throw error;
				await this.#pause(error, failures);
			}
		}
	}

	/**
	 * Appends a string, bytes, or any other value as JSON. The stream stores each id once; the default is random.
	 * @param {string} stream
	 * @param {unknown} data
	 * @param {string | number} [id]
	 * @returns {Promise<Members>}
	 */
	async publish(stream, data, id) {
		// Other values can differ and still have the same text, so the stream would skip their records.
		if (id !== undefined && id !== null && typeof id !== 'string' && !Number.isSafeInteger(id))
			throw new TypeError('id must be a string or an integer');
		return this.call(`stream/${stream}/append`, {data: toText(data, refuseOpaque), id: String(id ?? randomUUID())});
	}

	/**
	 * Calls the handler for each job of a queue, or with `group` for each record of a stream, until stop().
	 * Its return value is a job's result, and an exception fails the attempt.
	 * @param {string} name
	 * @param {(job: Lease) => unknown} handler
	 * @param {Members & {group?: string, ttl?: number}} [options] also further members for `claim`
	 */
	async work(name, handler, {group, ttl = 10, ...members} = {}) {
		const store = group === undefined ? `pqueue/${name}` : `stream/${name}`;

		if ('count' in members)
			throw new TypeError('work() takes no count; call it several times');
		for (let failures = 0; !this.stopped;) {
			try {
				using job = await this.#lease(store, 'claim', {...members, as: group, wait: CLAIM_WAIT, ttl});

				failures = 0;
				await this.#run(store, job, handler);
			} catch (error) {
				if (isTransient(error))
					await this.#pause(error, ++failures);
				else if (!isError(error, 'not-found') && !isError(error, 'lost'))
					throw error;
			}
		}
	}

	/**
	 * Yields a copy of the map, and the same object after each write, until stop().
	 * @param {string} name
	 * @param {Members} [members] `key` or `prefix`
	 * @returns {AsyncGenerator<Entries, void>}
	 */
	async *watch(name, members = {}) {
		const entries = Object.defineProperty(new Map(), 'changed', {writable: true}), binaryKeys = new Map();

		for (let cursor, failures = 0; !this.stopped;) {
			/** @type {Members[]} */
			const pending = cursor ? [] : [{op: 'reset'}];
			const lines = this.#exchange(`map/${name}/watch`, {...members, initial: true, cursor});

			try {
				for await (const line of lines) {
					if (line.op !== 'ready')
						pending.push(line);
					if (line.op !== 'ready' && !line.last)
						continue;
					cursor = line.cursor;
					failures = 0;
					if (pending.length > 0)
						yield apply(pending.splice(0), /** @type {Entries} */ (entries), binaryKeys);
				}
			} catch (error) {
				if (!isTransient(error))
					throw error;
				if (!this.stopped)
					await this.#pause(error, ++failures);
			}
		}
	}

	/**
	 * Acquires the lock, for `await using`. Throws after `wait`, or with the word `stopped` after stop().
	 * @param {string} name
	 * @param {{wait?: number, ttl?: number}} [options]
	 * @returns {Promise<Lease & AsyncDisposable & {release(): Promise<void>}>}
	 */
	async lock(name, {wait = Infinity, ttl = 10} = {}) {
		if (typeof wait !== 'number')
			throw new TypeError('wait must be a number of seconds');
		for (let end = now() + wait, failures = 0; ;) {
			try {
				const rest = Number(Math.max(0, Math.min(LOCK_WAIT, end - now())).toFixed(3));
				const lease = await this.#lease(`lock/${name}`, 'acquire', {wait: rest, ttl});
				const release = async () => {
					lease[Symbol.dispose]();
					await this.#finish(`lock/${name}/release`, lease);
				};

				return Object.assign(lease, {release, [Symbol.asyncDispose]: release});
			} catch (error) {
				if (this.stopped)
					throw new MosaikError({status: 0, error: 'stopped', detail: 'the client was stopped'});
				if (!(isTransient(error) || isError(error, 'held') || isError(error, 'lost')) || now() >= end)
					throw error;
				if (isTransient(error))
					await this.#pause(error, ++failures);
			}
		}
	}

	get stopped() {
		return this.#stopping.signal.aborted;
	}

	/** Ends watches and waits for locks, and makes work() return after its current job. */
	stop() {
		this.#stopping.abort();
	}

	/** @param {string} store @param {Lease} job @param {(job: Lease) => unknown} handler */
	async #run(store, job, handler) {
		let refusal;

		try {
			const result = await handler(job) ?? undefined;
			const hasResult = result !== undefined && store.startsWith('pqueue/');

			// The handler may have stopped early, and after an election the store would accept an ack.
			job.signal.throwIfAborted();
			refusal = await this.#finish(`${store}/ack`, job, hasResult ? {result: toText(result)} : {});
			if (refusal?.status === 400 || refusal?.status === 413) // the result is too large
				throw refusal;
		} catch (error) {
			const text = String(error).toWellFormed(), reject = error instanceof Reject;
			const {read} = new TextEncoder().encodeInto(text, new Uint8Array(256));

			this.#warn(`${store}: the handler has failed: ${error instanceof Error ? error.stack : text}`);
			refusal = await this.#finish(`${store}/fail`, job, {error: text.slice(0, read), reject});
		}
		if (refusal?.status === 410) // a replaced job blocks its key until it is released
			await this.#finish(`${store}/release`, job);
	}

	/**
	 * Returns a failure without throwing it, because the lease then expires.
	 * @param {string} route @param {Lease} lease @param {Members} [members]
	 */
	async #finish(route, lease, members) {
		try {
			await this.call(route, {lease: lease.lease, ...members});
			return null;
		} catch (error) {
			if (!(error instanceof MosaikError))
				throw error;
			// After a lost response, the first attempt has probably ended the lease.
			if (error.status !== 410 || (error.applied === 'no' && !route.endsWith('/release')))
				this.#warn(`${route}: ${error.message}`);
			return error;
		}
	}

	/**
	 * Requests a lease, and renews it until it is lost or disposed of.
	 * If it has expired on arrival, as after a freeze of this process, throws `lost`.
	 * @param {string} store @param {string} verb @param {Members & {ttl: number}} members
	 * @returns {Promise<Lease & Disposable>}
	 */
	async #lease(store, verb, members) {
		if (typeof members.ttl !== 'number')
			throw new TypeError('ttl must be a number of seconds');
		const {ttl} = members, asked = now(), lease = await this.#request(`${store}/${verb}`, members);
		const ended = new AbortController();
		/** @type {NodeJS.Timeout | undefined} */
		let expiry;
		/** @type {NodeJS.Timeout | undefined} */
		let renewal;
		let until = 0;
		const end = () => {
			clearTimeout(expiry);
			clearTimeout(renewal);
			ended.abort(new MosaikError({status: 410, error: 'lost', detail: `the lease of ${store} has ended`}));
		};
		const extend = (/** @type {number} */ sent, /** @type {Members} */ answer) => {
			lease.lease = answer.lease;
			until = sent + answer.valid_ms / 1000;
			clearTimeout(expiry);
			expiry = setTimeout(end, Math.max(0, until - now()) * 1000);
			renewal = setTimeout(renew, Math.max(RENEW_PAUSE, until - now() - ttl * 2 / 3) * 1000);
		};
		const renew = async () => {
			for (let failures = 1; !lease.signal.aborted; failures++) {
				try {
					// The short timeout leaves time for another gateway.
					const sent = now();
					const answer = await this.#request(`${store}/renew`, {lease: lease.lease}, ttl / 4);

					return lease.signal.aborted ? undefined : extend(sent, answer);
				} catch (error) {
					if (!isTransient(error))
						return end();
					await this.#pause(error, failures);
				}
			}
		};
		// The getter reads the clock, because a blocked event loop delays the timer.
		const signal = () => {
			if (now() >= until)
				end();
			return ended.signal;
		};

		extend(asked, lease);
		if (signal().aborted) {
			this.#warn(`${store}: the lease has expired before its use`);
			await this.#finish(`${store}/release`, lease);
			throw ended.signal.reason;
		}
		return Object.defineProperties(lease, {signal: {get: signal}, [Symbol.dispose]: {value: end}});
	}

	/** @param {unknown} error @param {number} failures */
	async #pause(error, failures) {
		this.#warn(`${/** @type {Error} */ (error).message}; retrying`);
		const most = Math.min(1000, 20 * 2 ** failures);

		await delay(randomInt(most / 2, most));
	}

	/** @param {string} route @param {Members} members @param {number} [timeout] */
	async #request(route, members, timeout) {
		return (await Array.fromAsync(this.#exchange(route, members, timeout)))[0];
	}

	/**
	 * One attempt at the current gateway. It yields the response, or each line of a watch.
	 * Every failure is a MosaikError, and a transient one selects the next gateway.
	 * @param {string} route @param {Members} members @param {number} [timeout]
	 * @returns {AsyncGenerator<any, void>}
	 */
	async *#exchange(route, members, timeout) {
		const seconds = timeout ?? ANSWER_TIME + (typeof members.wait === 'string' ? WAIT_MAX : members.wait ?? 0);
		const number = this.#current, {address, url, protocol, agent, socketPath} = this.#gateways[number];
		const [kind, ...name] = route.split('/'), verb = name.pop(), body = JSON.stringify(encode(members), refuseOpaque);
		const path = `${url.pathname.replace(/\/$/, '')}/v1/${kind}/${encodeURIComponent(name.join('/'))}/${verb}`;
		const signal = verb === 'watch' || verb === 'acquire' ? AbortSignal.any([this.#stopping.signal]) : undefined;
		const request = protocol.request(url, {method: 'POST', path, headers: this.#headers, agent, socketPath, signal,
			timeout: seconds * 1000});
		let applied = 'no';

		request.on('timeout', () => request.destroy(new Error('timed out')));
		request.on('socket', socket => {
			if (socket.connecting)
				socket.once('connect', () => (applied = 'unknown'));
			else
				applied = 'unknown';
		});
		try {
			/** @type {http.IncomingMessage} */
			const response = await new Promise((resolve, reject) => {
				request.on('response', resolve).on('error', reject).end(body);
			});
			const status = response.statusCode ?? 0;

			applied = 'unknown';
			if (status === 200)
				this.#refusing.clear();
			if (status === 200 && verb === 'watch')
				yield* readLines(response);
			else if (status === 200)
				yield parse(await buffer(response));
			else if (response.headers['content-type']?.startsWith('application/problem+json'))
				throw new MosaikError(parse(await buffer(response)));
			else if (status < 500)
				throw new MosaikError({status, error: 'http', detail: `${address}: ${response.statusMessage}`});
			else
				throw new Error(`a proxy has answered with status ${status}`);
		} catch (cause) {
			const error = cause instanceof MosaikError ? cause
				: new MosaikError({status: 0, error: 'no-answer', detail: `${address}: ${cause}`, applied});

			// During a rotation, another gateway may know the token.
			if (error.status === 401 && this.#refusing.add(number).size < this.#gateways.length)
				localRefusals.add(error);
			else if (error.status === 401)
				this.#refusing.clear();
			if (isTransient(error))
				this.#current = (number + 1) % this.#gateways.length;
			if (error.status === 0 || error.error === 'http')
				request.destroy();
			throw error;
		}
	}
}

/** @param {http.IncomingMessage} response */
async function* readLines(response) {
	let rest = Buffer.alloc(0);

	for await (const chunk of response) {
		rest = Buffer.concat([rest, chunk]);
		for (let end; (end = rest.indexOf('\n')) >= 0; rest = rest.subarray(end + 1)) {
			const line = parse(rest.subarray(0, end));

			if ('error' in line)
				throw new MosaikError(line);
			yield line;
		}
	}
	throw new Error('the watch has ended');
}
