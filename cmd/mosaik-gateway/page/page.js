// The status page. It polls three routes and draws their answers. Text from the network only ever becomes a text node.

/**
 * The members of the answers that this page uses; see mosaik-status(1), mosaik-catalog(1) and mosaik-group(1).
 * @typedef {{node: string, host: ?string, role: string[], version: ?string, state: string}} Peer
 * @typedef {{store: string, kind: ?string, health: string, leader: ?string, voters: ?number, up: ?number,
 *     survives: ?number, lag: ?number, disk: ?string}} Store
 * @typedef {{stream: string, group: ?string, members: ?number, lag: ?number, oldest_s: ?number, failed: ?number, lost: ?number,
 *     blocked: ?number, kind: string}} Backlog
 * @typedef {{absent: string, kind: string, host: ?string, node: ?string, state: string}} Absent
 * @typedef {{problem?: string, note?: string, severity?: string, text: string, advice: string}} Reason
 * @typedef {{status: string, problems: Reason[], notes: Reason[], nodes: Peer[], stores: Store[],
 *     backlogs: Backlog[], absent: Absent[]}} Status
 * @typedef {{from: string, to: ?string, rtt_ms: ?number, way: ?string}} Link
 * @typedef {{name: string, host: ?string, certified_host: ?string, token: number, waiters: number}} HeldLock
 */

/** @typedef {Element | string | number | null} Content */
/** @typedef {{name: string, peers: Peer[], x: number, y: number}} Host */
/** @typedef {{time: number, lag: number, afterGap: boolean}} Sample */

const POLL_MS = 2000;
const TIMEOUT_MS = 10000;
const SAMPLES_MAX = 300;
const TOKEN_KEY = 'mosaik-token';
const SHORT_ID = 10;

/** @type {Record<string, string>} The CSS class for each word that describes health. */
const TONES = {healthy: 'good', good: 'good', up: 'good', degraded: 'warn', weak: 'warn', silent: 'warn', stopped: 'note'};

/** @type {Map<string, Sample[]>} The history of each backlog. */
const series = new Map();
/** @type {Peer[]} */
let peers = [];
/** @type {Link[] | Error} */
let links = [];
/** When the last status arrived, in milliseconds since the epoch; 0 before the first. */
let updatedAt = 0;

// ---- elements ----

/** @param {string} id */
function byId(id) {
	return /** @type {HTMLElement} */ (document.getElementById(id));
}

/** @param {Element} element @param {Record<string, string | number>} attributes @param {Content[]} children */
function fill(element, attributes, children) {
	for (const [name, value] of Object.entries(attributes))
		element.setAttribute(name, String(value));
	for (const child of children)
		element.append(child instanceof Element ? child : String(child === null ? '-' : child));
	return element;
}

/** @param {string} tag @param {Record<string, string>} attributes @param {Content[]} children */
function html(tag, attributes, ...children) {
	return fill(document.createElement(tag), attributes, children);
}

/** @param {string} tag @param {Record<string, string | number>} attributes @param {Content[]} children */
function svg(tag, attributes, ...children) {
	return fill(document.createElementNS('http://www.w3.org/2000/svg', tag), attributes, children);
}

/**
 * Replaces the content of an element only if it differs, which keeps a selection and spares screen readers a repetition.
 * @param {string} id @param {Content[]} children
 */
function show(id, ...children) {
	const current = byId(id);
	const next = fill(/** @type {Element} */ (current.cloneNode()), {}, children);
	if (!next.isEqualNode(current))
		current.replaceChildren(...next.childNodes);
}

/** @param {string} word */
function toneOf(word) {
	return TONES[word] || 'bad';
}

/** @param {string} text */
function badge(text, tone = toneOf(text)) {
	return html('span', {class: `badge ${tone}`}, text);
}

/** @param {string} text */
function muted(text) {
	return html('p', {class: 'muted'}, text);
}

/** @param {string[]} headings @param {Content[][]} rows @param {string} ifEmpty */
function table(headings, rows, ifEmpty) {
	if (rows.length === 0)
		return muted(ifEmpty);
	return html('table', {},
		html('thead', {}, html('tr', {}, ...headings.map(heading => html('th', {scope: 'col'}, heading)))),
		html('tbody', {}, ...rows.map(row => html('tr', {}, ...row.map(cell => html('td', {}, cell))))));
}

/** @param {number} number @param {string} noun */
function count(number, noun, plural = `${noun}s`) {
	return `${number.toLocaleString('en')} ${number === 1 ? noun : plural}`;
}

/** @param {number} time milliseconds since the epoch */
function clock(time) {
	const date = new Date(time);
	return date.toDateString() === new Date().toDateString() ? date.toLocaleTimeString() : date.toLocaleString();
}

// ---- verdict, stores and locks ----

/** @param {Status} status */
function showVerdict(status) {
	const reasons = [...status.problems, ...status.notes].map(reason => html('li', {},
		badge(reason.problem || `note: ${reason.note}`, reason.severity ? toneOf(reason.severity) : 'note'), ' ',
		html('strong', {}, reason.text), html('p', {}, reason.advice)));
	const totals = `No problem in ${count(status.nodes.length, 'node')} and ${count(status.stores.length, 'store')}.`;

	document.title = `${status.status} - mosaik`;
	byId('summary').className = toneOf(status.status);
	show('verdict', status.status);
	show('reasons', ...(status.problems.length === 0 ? [html('li', {}, totals)] : []), ...reasons);
}

/** @param {Store} store */
function survives(store) {
	if (store.survives === null || store.health === 'down')
		return null;
	return store.survives === 0 ? badge('no crash', 'warn') : count(store.survives, 'crash', 'crashes');
}

/** @param {Absent} absent */
function isNode(absent) {
	return ['daemon', 'node', 'producer'].includes(absent.kind);
}

/** @param {Store[]} stores @param {Absent[]} absent */
function showStores(stores, absent) {
	const worstFirst = ['down', 'weak', 'good'];
	const rows = [...stores].sort((a, b) => worstFirst.indexOf(a.health) - worstFirst.indexOf(b.health)).map(store => [
		store.kind === 'locks' ? html('em', {}, 'lock group') : store.store,
		badge(store.health === 'weak' ? 'degraded' : store.health), survives(store),
		store.voters === null ? null : `${store.up} of ${store.voters}`, store.leader, store.kind, store.lag, store.disk,
	]);
	const gone = absent.filter(store => !isNode(store)).map(store => [
		store.absent, badge(store.state), null, null, null, store.kind, null, null,
	]);
	const headings = ['Name', 'Health', 'Survives', 'Voters up', 'Leader', 'Kind', 'Lag', 'Disk'];

	show('stores', table(headings, [...gone, ...rows], 'No store is served.'));
}

/** @param {HeldLock[] | Error} locks */
function showLocks(locks) {
	if (locks instanceof Error) {
		show('locks', muted(`The locks are unknown: ${locks.message}`));
		return;
	}
	const rows = locks.map(lock => [lock.name, lock.certified_host || lock.host, lock.waiters, lock.token]);
	show('locks', table(['Name', 'Holder', 'Waiters', 'Fencing token'], rows, 'No lock is held.'));
}

// ---- hosts ----

/**
 * Adds the nodes that have left the catalog, and marks those that a problem names.
 * @param {Status} status
 */
function updatePeers(status) {
	/** @param {Peer} peer */
	const problemOf = peer => status.problems.find(problem => problem.text.includes(peer.node.slice(0, SHORT_ID)));
	const gone = status.absent.filter(isNode).map(absent => (
		{node: String(absent.node), host: absent.host, role: [absent.kind], version: null, state: absent.state}));

	peers = [...status.nodes, ...gone].map(peer => {
		const problem = problemOf(peer);
		return problem ? {...peer, state: String(problem.problem)} : peer;
	});
}

/** Places the hosts on an ellipse, in the order of their names, so that they keep their positions between polls. */
function placeHosts() {
	/** @param {Peer} peer */
	const nameOf = peer => peer.host || peer.node.slice(0, SHORT_ID);
	const names = [...new Set(peers.map(nameOf))].sort((a, b) => a.localeCompare(b, 'en', {numeric: true}));
	const radius = Math.max(140, names.length * 21);

	return names.map((name, index) => {
		const angle = 2 * Math.PI * index / names.length;
		const own = peers.filter(peer => nameOf(peer) === name);
		return {name, peers: own, x: radius * Math.sin(angle), y: -0.7 * radius * Math.cos(angle)};
	});
}

/** @param {Host} host */
function drawHost(host) {
	const worst = host.peers.find(peer => toneOf(peer.state) === 'bad') || host.peers.find(peer => peer.state !== 'up');
	const letters = [...host.name];

	return svg('g', {class: toneOf(worst ? worst.state : 'up'), transform: `translate(${host.x} ${host.y})`},
		svg('title', {}, host.name),
		svg('rect', {x: -56, y: -21, width: 112, height: 42, rx: 6}),
		svg('text', {y: -2}, letters.length > 12 ? [...letters.slice(0, 6), '…', ...letters.slice(-5)].join('') : host.name),
		svg('text', {y: 13}, worst ? worst.state : `${count(host.peers.length, 'node')} up`));
}

/**
 * Draws one line for each pair of connected hosts. It is dashed if any of their links is not direct.
 * @param {Host[]} hosts @param {Link[]} known
 */
function drawLinks(hosts, known) {
	/** @type {Map<?string, Host>} */
	const hostOf = new Map(hosts.flatMap(host => host.peers.map(peer => [peer.node, host])));
	/** @type {Map<string, Element>} */
	const lines = new Map();

	for (const link of known) {
		const from = hostOf.get(link.from);
		const to = hostOf.get(link.to);
		if (!from || !to || from === to)
			continue;
		const pair = [from.name, to.name].sort().join(' and ');
		const way = link.way || 'direct';
		if (way !== 'direct' || !lines.has(pair))
			lines.set(pair, svg('line', {class: way === 'direct' ? way : 'indirect', x1: from.x, y1: from.y, x2: to.x, y2: to.y},
				svg('title', {}, `${pair}: ${way}, ${link.rtt_ms} ms`)));
	}
	return lines.values();
}

function showHosts() {
	const hosts = placeHosts();
	const halfWidth = Math.max(150, ...hosts.map(host => host.x)) + 60;
	const top = Math.min(0, ...hosts.map(host => host.y)) - 30;
	const bottom = Math.max(top, ...hosts.map(host => host.y)) + 30;
	const viewBox = [-halfWidth, top, 2 * halfWidth, bottom - top].join(' ');

	show('hosts',
		svg('svg', {viewBox, role: 'group', 'aria-label': 'Hosts and their links'},
			...drawLinks(hosts, links instanceof Error ? [] : links), ...hosts.map(drawHost)),
		muted(links instanceof Error ? `The links are unknown: ${links.message}` : 'Solid: direct. Dashed: relayed or piped.'));
	show('nodes', table(['Host', 'State', 'Node', 'Version', 'Role'],
		peers.map(peer => [peer.host, badge(peer.state), peer.node.slice(0, SHORT_ID), peer.version, peer.role.join(', ')]),
		'No node answered.'));
}

// ---- backlogs ----

/**
 * Keeps the highest sample of each time slot, so that a page can stay open for months without losing a peak.
 * @param {Sample[]} samples at least two, oldest first
 */
function downsample(samples) {
	const slot = (samples[samples.length - 1].time - samples[0].time) / (SAMPLES_MAX / 2);
	const kept = [samples[0]];

	for (const sample of samples) {
		const last = kept[kept.length - 1];
		if (sample.time - last.time > slot)
			kept.push(sample);
		else
			last.lag = Math.max(last.lag, sample.lag);
	}
	return kept;
}

/**
 * Adds a sample to the history of a backlog, and returns that history.
 * @param {Backlog} backlog with a known lag @param {number} time @param {number} previousTime of the preceding poll, or 0 if that failed
 */
function addSample(backlog, time, previousTime) {
	const key = JSON.stringify([backlog.kind, backlog.stream, backlog.group]);
	const earlier = series.get(key) || [];
	const afterGap = earlier.length === 0 || earlier[earlier.length - 1].time !== previousTime;
	const sample = {time, lag: Number(backlog.lag), afterGap};
	const samples = [...(earlier.length < SAMPLES_MAX ? earlier : downsample(earlier)), sample];

	series.set(key, samples);
	return samples;
}

/** @param {Sample[]} samples at least one, oldest first */
function drawPlot(samples) {
	const [left, right, top, bottom] = [40, 316, 10, 80];
	const start = samples[0].time;
	const span = Math.max(1, samples[samples.length - 1].time - start);
	const peak = Math.max(...samples.map(sample => sample.lag));
	const scale = Math.max(1, peak);
	const path = samples.map(sample => {
		const point = [left + (right - left) * (sample.time - start) / span, bottom - (bottom - top) * sample.lag / scale];
		return sample.afterGap ? `M${point}h0` : `L${point}`;
	});

	return svg('svg', {viewBox: '0 0 320 100', role: 'img', 'aria-label': `At most ${count(peak, 'record')} since ${clock(start)}`},
		...[[top, scale], [bottom, 0]].flatMap(([y, lag]) => [
			svg('line', {x1: left, x2: right, y1: y, y2: y}),
			svg('text', {x: left - 6, y: y + 4, 'text-anchor': 'end'}, lag.toLocaleString('en', {notation: 'compact'})),
		]),
		svg('text', {x: left, y: 96}, clock(start)),
		svg('text', {x: right, y: 96, 'text-anchor': 'end'}, clock(start + span)),
		svg('path', {d: path.join('')}));
}

/** @param {Backlog} backlog */
function describeBacklog(backlog) {
	if (backlog.lag === null)
		return backlog.members === null ? 'The backlog is unknown.' : backlog.kind === 'file' ? 'Followed files' : 'Spool';
	return [
		count(backlog.lag, backlog.kind === 'queue' ? 'job' : 'record') + (backlog.kind === 'spool' ? ' in the spool' : ''),
		...(backlog.lag > 0 && backlog.oldest_s !== null ? [`oldest ${backlog.oldest_s} s`] : []),
		...(backlog.blocked ? [count(backlog.blocked, 'blocked key')] : []),
		...(backlog.kind === 'group' ? [count(Number(backlog.members), 'consumer')] : []),
	].join(', ');
}

/** @param {Backlog} backlog @param {Sample[]} samples none if the lag is not known */
function drawBacklog(backlog, samples) {
	const isUnknown = backlog.lag === null && backlog.members === null;
	const lost = backlog.kind === 'file' ? count(Number(backlog.lost), 'gap') : `${backlog.lost} lost`;

	return html('figure', {},
		html('figcaption', {},
			html('strong', {}, backlog.stream), backlog.group === null ? ' ' : ` / ${backlog.group} `,
			isUnknown ? badge('unknown', 'warn') : '',
			backlog.members === 0 ? badge(backlog.kind === 'group' ? 'no consumer' : 'stopped', 'warn') : '', ' ',
			backlog.failed ? badge(`${backlog.failed} failed`, 'bad') : '',
			backlog.failed && backlog.lost ? ' ' : '',
			backlog.lost ? badge(lost, 'bad') : '',
			muted(describeBacklog(backlog))),
		samples.length > 0 ? drawPlot(samples) : '');
}

// ---- polling ----

/** @param {string} cause */
function showStale(cause) {
	document.title = 'no current data - mosaik';
	show('stale', updatedAt ? `Stale: the data below is from ${clock(updatedAt)}. ` : 'No data. ', `Cause: ${cause}`);
	byId('stale').hidden = false;
}

/** @param {Status[] | Error} answer */
function showStatus(answer) {
	if (answer instanceof Error) {
		showStale(answer.message);
		return;
	}
	const [status] = answer;
	const previousTime = byId('stale').hidden ? updatedAt : 0;
	updatedAt = Date.now();
	const plots = status.backlogs.map(backlog => (
		drawBacklog(backlog, backlog.lag === null ? [] : addSample(backlog, updatedAt, previousTime))));

	showVerdict(status);
	showStores(status.stores, status.absent);
	updatePeers(status);
	showHosts();
	show('backlogs', ...(plots.length > 0 ? plots : [muted('No stream or queue is listed.')]));
	show('updated', `Updated ${clock(updatedAt)}`);
	byId('stale').hidden = true;
	byId('data').hidden = false;
}

/**
 * Shows the form, and resolves when the user has submitted a token.
 * @param {?string} refused the token that the gateway refused, if any
 */
async function askForToken(refused) {
	if (refused !== sessionStorage.getItem(TOKEN_KEY))
		return;
	document.title = 'token needed - mosaik';
	show('updated');
	show('login-error', refused ? 'The gateway refused the token.' : '');
	byId('data').hidden = byId('stale').hidden = true;
	byId('login').hidden = false;
	byId('token').focus();
	await new Promise(resolve => byId('login').addEventListener('submit', resolve, {once: true}));
}

/**
 * Returns the JSON lines of a route. Throws an Error whose message is meant for the user.
 * @param {string} route @returns {Promise<any[]>}
 */
async function get(route) {
	const token = sessionStorage.getItem(TOKEN_KEY);
	const timeout = new AbortController();
	setTimeout(() => timeout.abort(), TIMEOUT_MS);
	const response = await fetch(route, {
		headers: token ? {Authorization: `Bearer ${token}`} : {}, cache: 'no-store', signal: timeout.signal,
	}).catch(() => {
		throw new Error('the gateway does not answer');
	});

	if (response.status === 401) {
		await askForToken(token);
		return get(route);
	}
	if (!response.ok) {
		const problem = await response.json().catch(() => ({}));
		throw new Error(problem.detail || `HTTP status ${response.status}`);
	}
	return (await response.text()).split('\n').filter(Boolean).map(line => JSON.parse(line));
}

/**
 * Each route has its own loop, so that a lock group without a quorum does not delay the verdict.
 * @param {string} route @param {(answer: any[] | Error) => void} receive
 */
function poll(route, receive) {
	get(route).then(receive).catch(receive).finally(() => setTimeout(poll, POLL_MS, route, receive));
}

byId('login').addEventListener('submit', event => {
	const input = /** @type {HTMLInputElement} */ (byId('token'));
	event.preventDefault();
	sessionStorage.setItem(TOKEN_KEY, input.value.trim());
	input.value = '';
	byId('login').hidden = true;
	show('updated', 'Loading');
});

// Browsers suspend the timers of hidden pages.
document.addEventListener('visibilitychange', () => {
	if (!byId('data').hidden && byId('stale').hidden && Date.now() - updatedAt > POLL_MS + TIMEOUT_MS)
		showStale('the browser paused this page');
});

poll('v1/status', showStatus);
poll('v1/locks', showLocks);
poll('v1/graph', answer => {
	links = answer;
	showHosts();
});
