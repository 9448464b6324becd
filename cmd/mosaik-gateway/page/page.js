// The status page. It polls three routes and draws their answers, and it reads failed items on request.
// Text from the network only ever becomes a text node.

/**
 * The members of the answers that this page uses; see mosaik-status(1), mosaik-catalog(1) and mosaik-group(1).
 * @typedef {{node: string, host: ?string, role: string[], version: ?string, state: string, address?: ?string,
 *     free_bytes?: ?number}} Peer
 * @typedef {{store: string, kind: ?string, health: string, leader: ?string, voters: ?number, up: ?number,
 *     survives: ?number, lag: ?number, disk_bytes: ?number, hosts: ?string[]}} Store
 * @typedef {{stream: string, group: ?string, members: ?number, lag: ?number, oldest_s: ?number, failed: ?number, lost: ?number,
 *     in_flight: ?number, blocked: ?number, ready: ?number, delayed: ?number, is_on_hold: boolean, hosts: ?string[],
 *     kind: string}} Backlog
 * @typedef {{absent: string, kind: string, host: ?string, node: ?string, state: string}} Absent
 * @typedef {{gateway: string, host: ?string, address: ?string, version: string, age_s: number}} Gateway
 * @typedef {{problem?: string, note?: string, severity?: string, text: string, advice: string}} Reason
 * @typedef {{status: string, problems: Reason[], notes: Reason[], nodes: Peer[], stores: Store[],
 *     backlogs: Backlog[], absent: Absent[], gateways?: Gateway[], network: string}} Status
 * @typedef {{from: string, to: ?string, rtt_ms: ?number, way: ?string}} Link
 * @typedef {{name: string, host: ?string, certified_host: ?string, token: number, waiters: number, held_s: ?number}} HeldLock
 */

/** @typedef {Element | string | number | null} Content */
/** @typedef {{name: string, peers: Peer[], x: number, y: number}} Host */
/** @typedef {Content[] & {detail?: Element}} Row the detail is shown below the cells */
/** @typedef {{name: string, cause: string, content: ?string}} FailedItem */
/** @typedef {{failed: ?number, items: FailedItem[] | Error | null}} FailedList `failed` is the count when it was requested */
/** @typedef {{time: number, lag: number, afterGap: boolean}} Sample */

const POLL_MS = 2000;
const TIMEOUT_MS = 10000;
const SAMPLES_MAX = 300;
const RATE_SPAN_MS = 30000;
const REASONS_SHOWN = 3;
const ROWS_UNCOUNTED = 10;
const TOKEN_KEY = 'mosaik-token';
const SHORT_ID = 10;
const FAILED_SHOWN = 20;
const CONTENT_SHOWN = 200; // characters

/** A command in advice. A backslash escapes an apostrophe in a name. */
const COMMAND = /'(mosaik (?:\\.|[^'\\])*)'/g;

/** The statuses, besides 401, with which the gateway or a proxy refuses a token. */
const TOKEN_REFUSALS = [400, 403, 431];

/** @type {Record<string, string>} The names of the groups that mosaik runs for itself, by kind. */
const OWN_GROUPS = {locks: 'lock group', pool: 'pool registry'};

/** @type {Record<string, string>} The CSS class for each word that describes health. */
const TONES = {healthy: 'good', good: 'good', up: 'good', degraded: 'warn', weak: 'warn', silent: 'warn', stopped: 'note'};

/** Problems that can cause those after them, and all others. */
const CAUSES = ['isolated', 'disk-full', 'disk-stalled', 'voter-down', 'silent', 'partitioned', 'fault', 'absent', 'split',
	'no-quorum'];

/** @type {Map<string, () => void>} Draws each table again. */
const tables = new Map();
/** @type {Map<string, Sample[]>} The history of each backlog. */
const series = new Map();
/** @type {Map<string, FailedList>} The backlogs that the user has opened. */
const opened = new Map();
/** @type {Map<string, string>} The advice that each group of reasons shows. */
let shownAdvice = new Map();
/** Draws the backlogs of the last status again. */
let redrawBacklogs = () => {};
/** @type {Peer[]} */
let peers = [];
/** @type {Set<string>} In lower case. */
let hostNames = new Set();
/** @type {Link[] | Error} */
let links = [];
/** When the last status arrived, in milliseconds since the epoch; 0 before the first. */
let updatedAt = 0;

/** An error whose message is meant for the user. */
class Failure extends Error {}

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
 * Nodes with the same key stand for the same thing in two drawings.
 * @param {Node} node
 */
function keyOf(node) {
	return `${node.nodeName} ${node instanceof Element ? node.getAttribute('data-key') : ''}`;
}

/**
 * Puts the nodes into the parent, in this order. A node that moves loses its selection, so the others move around it.
 * @param {Element} parent @param {ChildNode[]} nodes
 */
function arrange(parent, nodes) {
	const selection = /** @type {Selection} */ (getSelection());
	const fixed = Math.max(0, nodes.findIndex(node => node.parentNode === parent && selection.containsNode(node, true)));

	if (nodes.length > 0 && nodes[fixed].parentNode !== parent)
		parent.prepend(nodes[fixed]);
	for (let i = fixed - 1; i >= 0; i--)
		if (nodes[i + 1].previousSibling !== nodes[i])
			nodes[i + 1].before(nodes[i]);
	for (let i = fixed + 1; i < nodes.length; i++)
		if (nodes[i - 1].nextSibling !== nodes[i])
			nodes[i - 1].after(nodes[i]);
}

/**
 * Makes a node equal to another with the same key, which it takes apart. Returns the first.
 * @param {ChildNode} current @param {ChildNode} next
 */
function patch(current, next) {
	if (current.isEqualNode(next))
		return current;
	if (!(current instanceof Element && next instanceof Element)) {
		current.nodeValue = next.nodeValue;
		return current;
	}
	/** @type {Map<string, ChildNode[]>} */
	const unused = new Map();

	for (const child of current.childNodes)
		unused.set(keyOf(child), [...unused.get(keyOf(child)) || [], child]);
	const children = [...next.childNodes].map(child => {
		const old = (unused.get(keyOf(child)) || []).shift();
		return old ? patch(old, child) : child;
	});
	[...unused.values()].flat().forEach(child => child.remove());
	arrange(current, children);
	current.getAttributeNames().filter(name => !next.hasAttribute(name)).forEach(name => current.removeAttribute(name));
	for (const {name, value} of next.attributes)
		if (current.getAttribute(name) !== value)
			current.setAttribute(name, value);
	return current;
}

/**
 * Changes only the parts of an element that differ, which keeps a selection and spares screen readers a repetition.
 * @param {string} id @param {Content[]} children
 */
function show(id, ...children) {
	const current = byId(id);
	patch(current, fill(/** @type {Element} */ (current.cloneNode()), {}, children));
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

/**
 * A name that may wrap.
 * @param {Content[]} parts
 */
function nameCell(...parts) {
	return html('span', {class: 'name'}, ...parts);
}

/** @param {Element[]} list */
function badges(list) {
	return nameCell(...list.flatMap((one, index) => index > 0 ? [' ', one] : [one]));
}

/**
 * The visible text. A drawing has only a tooltip.
 * @param {Content} cell
 */
function textOf(cell) {
	if (cell instanceof SVGElement)
		return '';
	return cell instanceof Element ? String(cell.textContent) : String(cell);
}

/**
 * Whether a row contains a word of the filter. The name of a host must match in full, so that web1 does not find web10.
 * @param {Content[]} row @param {string} word in lower case
 */
function matches(row, word) {
	const text = row.filter(cell => cell !== null).map(textOf).join(' ').toLowerCase();
	return hostNames.has(word) ? text.split(/[\s,:]+/).includes(word) : text.includes(word);
}

/**
 * Shows the rows that match every word of the filter. The first cell identifies a row between redraws.
 * @param {string} id @param {string[]} headings @param {Row[]} rows @param {string} ifEmpty
 */
function showTable(id, headings, rows, ifEmpty) {
	const words = /** @type {HTMLInputElement} */ (byId('filter')).value.toLowerCase()
		.split(/\s+|(?<=(?:^|\s)on)-(?=hold(?:\s|$))/); // the summary's note is spelled on-hold
	/** @param {Content} cell */
	const copy = cell => cell instanceof Element ? /** @type {Element} */ (cell.cloneNode(true)) : cell;
	const matching = rows.filter(row => words.every(word => matches(row, word)));
	const total = (matching.length < rows.length ? `${matching.length} of ` : '') + count(rows.length, 'row');

	tables.set(id, () => showTable(id, headings, rows, ifEmpty));
	show(id, rows.length === 0 ? muted(ifEmpty) : html('table', {},
		matching.length < rows.length || rows.length > ROWS_UNCOUNTED ? html('caption', {}, total) : '',
		html('thead', {}, html('tr', {}, ...headings.map(heading => html('th', {scope: 'col'}, heading)))),
		html('tbody', {}, ...matching.flatMap(row => [
			html('tr', {'data-key': textOf(row[0])}, ...row.map(cell => html('td', {}, copy(cell)))),
			row.detail ? html('tr', {class: 'detail', 'data-key': `${textOf(row[0])} detail`},
				html('td', {colspan: String(row.length)}, copy(row.detail))) : [],
		].flat()))));
}

// ---- text ----

const byName = new Intl.Collator('en', {numeric: true}).compare;

/** @param {?number} seconds */
function duration(seconds) {
	if (seconds === null)
		return null;
	const [unit, size] = Object.entries({d: 86400, h: 3600, min: 60}).find(entry => seconds >= 2 * entry[1]) || ['s', 1];
	return `${Math.round(seconds / size)} ${unit}`;
}

/** @param {?number} bytes */
function byteSize(bytes) {
	if (bytes === null || !Number.isFinite(bytes))
		return null;
	const power = Math.floor(Math.log2(Math.max(bytes, 1024)) / 10);
	const size = bytes / 1024 ** power;
	return `${size.toFixed(size < 10 ? 1 : 0)} ${'KMGTPE'[power - 1]}iB`;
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

/**
 * Groups the reasons whose advice differs only in the operands of its commands. Causes precede their effects.
 * The reason whose advice is shown stays the first of its group, so that a selected command does not change.
 * @param {Reason[]} reasons
 */
function groupReasons(reasons) {
	/** @param {Reason} reason */
	const rank = reason => [...CAUSES, reason.problem].indexOf(reason.problem);
	/** @type {Map<string, Reason[]>} */
	const groups = new Map();

	for (const reason of [...reasons].sort((a, b) => rank(a) - rank(b) || byName(a.text, b.text))) {
		const key = reason.advice.replace(COMMAND, (_, command) => command.split(' ', 3).join(' '));
		const others = groups.get(key) || [];
		const isShown = reason.advice === shownAdvice.get(key) && !others.some(other => other.advice === reason.advice);
		groups.set(key, isShown ? [reason, ...others] : [...others, reason]);
	}
	return [...groups];
}

/** @param {[string, Reason[]]} group */
function drawReasons([key, reasons]) {
	const lines = reasons.map(reason => html('p', {},
		badge(reason.problem || `note: ${reason.note}`, reason.severity ? toneOf(reason.severity) : 'note'), ' ',
		html('strong', {}, reason.text)));
	const rest = lines.length > REASONS_SHOWN + 1 ? lines.splice(REASONS_SHOWN) : [];
	const isOpen = [...document.querySelectorAll('details')].some(old => old.open && old.dataset.key === key);
	const advice = reasons[0].advice;
	const parts = (advice[0].toUpperCase() + advice.slice(1)).split(COMMAND);

	return html('li', {'data-key': key}, ...lines,
		rest.length === 0 ? '' : html('details', {'data-key': key, ...(isOpen && {open: ''})},
			html('summary', {}, `${rest.length} more`), ...rest),
		html('p', {'data-key': 'advice'}, ...parts.map((part, index) => index % 2 ? html('code', {}, part) : part),
			reasons.some(reason => reason.advice !== advice) ? '. Do the same for the others.' : '.'));
}

/** @param {Status} status */
function showVerdict(status) {
	const groups = [status.problems, status.notes].flatMap(groupReasons);
	const reasons = groups.map(drawReasons);
	const totals = `No problem in ${count(status.nodes.length, 'node')} and ${count(status.stores.length, 'store')}.`;

	shownAdvice = new Map(groups.map(([key, [first]]) => [key, first.advice]));
	document.title = `${status.status} - mosaik`;
	byId('summary').className = toneOf(status.status);
	show('network', `network ${status.network}`);
	show('verdict', status.status);
	show('reasons', ...(status.problems.length === 0 ? [html('li', {}, totals)] : []), ...reasons);
}

/** @param {Store} store */
function survives(store) {
	if (store.survives === null || store.health === 'down')
		return null;
	return store.survives === 0 ? badge('no crash', 'warn') : count(store.survives, 'crash', 'crashes');
}

/** @param {Store} store */
function votersUp(store) {
	if (store.voters === null || store.up === null)
		return null;
	return `${store.up} of ${store.voters}${store.up < store.voters ? `, ${store.voters - store.up} down` : ''}`;
}

/** @param {Absent} absent */
function isNode(absent) {
	return ['daemon', 'node', 'producer'].includes(absent.kind);
}

/** @param {string} name @param {?string} kind */
function storeName(name, kind) {
	return kind !== null && kind in OWN_GROUPS ? html('em', {}, OWN_GROUPS[kind]) : nameCell(name);
}

/**
 * A host without a name appears as a peer id, which is shortened.
 * @param {?string[]} hosts
 */
function hostsCell(hosts) {
	const names = (hosts || []).map(host => /^[0-9a-f]{64}$/.test(host) ? host.slice(0, SHORT_ID) : host);
	return names.length === 0 ? null : nameCell([...new Set(names)].sort(byName).join(', '));
}

/** @param {Store[]} stores @param {Absent[]} absent */
function showStores(stores, absent) {
	const worstFirst = ['down', 'weak', 'good'];
	const sorted = [...stores].sort((a, b) => (
		worstFirst.indexOf(a.health) - worstFirst.indexOf(b.health) || byName(a.store, b.store)));
	const rows = sorted.map(store => [
		storeName(store.store, store.kind),
		badge(store.health === 'weak' ? 'degraded' : store.health), survives(store),
		votersUp(store), store.leader, hostsCell(store.hosts), store.kind,
		store.lag, byteSize(store.disk_bytes),
	]);
	const gone = absent.filter(store => !isNode(store)).map(store => [
		storeName(store.absent, store.kind), badge(store.state), null, null, null, store.host, store.kind, null, null,
	]);
	const headings = ['Name', 'Health', 'Survives', 'Voters up', 'Leader', 'Hosts', 'Kind', 'Lag', 'Size'];

	showTable('stores', headings, [...gone, ...rows], 'No store is served.');
}

/** @param {HeldLock[] | Error} locks */
function showLocks(locks) {
	if (locks instanceof Error) {
		showTable('locks', [], [], `The locks are unknown: ${locks.message}`);
		return;
	}
	const rows = locks.map(lock => [
		nameCell(lock.name), lock.certified_host || lock.host, duration(lock.held_s), lock.waiters, lock.token,
	]);
	showTable('locks', ['Name', 'Holder', 'Held for', 'Waiters', 'Fencing token'], rows, 'No lock is held.');
}

/** @param {Gateway[]} gateways */
function showGateways(gateways) {
	const rows = gateways.map(one => [one.gateway.slice(0, SHORT_ID), one.host, one.address, one.version, duration(one.age_s)]);

	showTable('gateways', ['Gateway', 'Host', 'Address', 'Version', 'Up for'], rows, 'No node reports a gateway.');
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
	hostNames = new Set([...peers.map(peer => peer.host), ...status.stores.flatMap(store => store.hosts)]
		.flatMap(host => host ? [host.toLowerCase()] : []));
}

/** Places the hosts on an ellipse, in the order of their names, so that they keep their positions between polls. */
function placeHosts() {
	/** @param {Peer} peer */
	const nameOf = peer => peer.host || peer.node.slice(0, SHORT_ID);
	const names = [...new Set(peers.map(nameOf))].sort(byName);
	const radius = Math.max(140, names.length * 21);

	return names.map((name, index) => {
		const angle = 2 * Math.PI * index / names.length;
		const own = peers.filter(peer => nameOf(peer) === name);
		return {name, peers: own, x: radius * Math.sin(angle), y: (names.length > 4 ? -0.7 : -0.45) * radius * Math.cos(angle)};
	});
}

/** @param {Host} host */
function worstPeer(host) {
	return host.peers.find(peer => toneOf(peer.state) === 'bad') || host.peers.find(peer => peer.state !== 'up');
}

/** @param {Host} host */
function hostRow(host) {
	const main = host.peers.find(peer => peer.role.includes('daemon')) || host.peers[0];
	const free = Math.min(...host.peers.map(peer => typeof peer.free_bytes === 'number' ? peer.free_bytes : Infinity));
	const faults = [...new Set(host.peers.map(peer => peer.state))].filter(state => state !== 'up');

	return [nameCell(host.name), badges((faults.length > 0 ? faults : ['up']).map(state => badge(state))), byteSize(free),
		main.address || null];
}

/** @param {Host} host */
function drawHost(host) {
	const worst = worstPeer(host);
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
	showTable('addresses', ['Name', 'State', 'Free disk', 'Address'], hosts.map(hostRow), 'No node answered.');
	showTable('nodes', ['Host', 'State', 'Node', 'Version', 'Role'],
		peers.map(peer => [peer.host, badge(peer.state), peer.node.slice(0, SHORT_ID), peer.version, peer.role.join(', ')]),
		'No node answered.');
}

// ---- failed jobs and records ----

/**
 * The start of a member that holds data. Bytes that are not UTF-8 stay in base64.
 * @param {Record<string, any>} line @param {string} name
 */
function dataOf(line, name) {
	const value = name in line ? line[name] : `base64: ${line[`${name}_b64`]}`;
	const text = typeof value === 'string' ? value : JSON.stringify(value);
	const start = [...text.slice(0, 2 * CONTENT_SHOWN)].slice(0, CONTENT_SHOWN).join('');
	return start.length < text.length ? `${start}…` : text;
}

/** @param {Record<string, any>} line a failed job or record @param {?number} attempts */
function causeOf(line, attempts) {
	const facts = [
		attempts && count(attempts, 'attempt'), line.status && `status ${line.status}`, line.host && `on ${line.host}`,
		line.failed_at && `at ${clock(line.failed_at)}`,
	];
	return [facts.filter(Boolean).join(', '), line.last_error].filter(Boolean).join(': ');
}

/** @param {Backlog} backlog @returns {Promise<FailedItem[]>} */
async function readFailed(backlog) {
	const name = encodeURIComponent(backlog.stream);

	if (backlog.kind === 'queue') {
		const jobs = await query(`v1/pqueue/${name}/ls`, {failed: true}, FAILED_SHOWN);
		return jobs.map(job => ({name: dataOf(job, 'key'), cause: causeOf(job, job.try), content: dataOf(job, 'value')}));
	}
	const records = await query(`v1/stream/${name}/failed`, {as: backlog.group}, FAILED_SHOWN);

	return Promise.all(records.map(async record => {
		const [read] = await query(`v1/stream/${name}/read`, {from: record.offset, count: 1}, 1).catch(() => []);
		const content = read && read.seq === record.offset ? dataOf(read, 'data') : null;
		return {name: `offset ${record.offset}`, cause: causeOf(record, record.attempts), content};
	}));
}

/**
 * Requests the items of an open backlog whenever their number has changed.
 * @param {Backlog} backlog @param {FailedList} list
 */
function refreshFailed(backlog, list) {
	if (list.failed === backlog.failed)
		return;
	list.failed = backlog.failed;
	readFailed(backlog).catch(asFailure).then(items => {
		if (list.failed === backlog.failed)
			list.items = items;
		redrawBacklogs();
	});
}

/** @param {FailedList} list */
function drawFailed({failed, items}) {
	if (items === null || items instanceof Error)
		return html('div', {}, muted(items ? `They cannot be shown: ${items.message}` : 'Loading'));
	return html('div', {}, html('dl', {}, ...items.map(item => html('div', {'data-key': item.name},
		html('dt', {}, item.name), html('dd', {}, item.cause),
		html('dd', {}, item.content === null ? muted('Its content is unavailable.') : html('pre', {}, item.content))))),
	Number(failed) > items.length ? muted(`The first ${items.length} of ${Number(failed).toLocaleString('en')}.`) : '');
}

// ---- backlogs ----

/** @param {Backlog} backlog */
function backlogKey(backlog) {
	return JSON.stringify([backlog.kind, backlog.stream, backlog.group]);
}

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
 * Adds a sample to the history of a backlog.
 * @param {Backlog} backlog with a known lag @param {number} time @param {number} previousTime of the preceding poll, or 0 if that failed
 */
function addSample(backlog, time, previousTime) {
	const key = backlogKey(backlog);
	const earlier = series.get(key) || [];
	const afterGap = earlier.length === 0 || earlier[earlier.length - 1].time !== previousTime;
	const sample = {time, lag: Number(backlog.ready), afterGap};

	series.set(key, [...(earlier.length < SAMPLES_MAX ? earlier : downsample(earlier)), sample]);
}

/** @param {Sample[]} samples at least one, oldest first */
function drawPlot(samples) {
	const [left, right, top, bottom] = [2, 158, 2, 22];
	const start = samples[0].time;
	const span = Math.max(1, samples[samples.length - 1].time - start);
	const peak = Math.max(...samples.map(sample => sample.lag));
	const scale = Math.max(1, peak);
	const path = samples.map(sample => {
		const point = [left + (right - left) * (sample.time - start) / span, bottom - (bottom - top) * sample.lag / scale];
		return sample.afterGap ? `M${point}h0` : `L${point}`;
	});

	return svg('svg', {width: 160, height: 24, role: 'img'},
		svg('title', {}, `At most ${peak.toLocaleString('en')} since ${clock(start)}`),
		svg('path', {d: path.join('')}));
}

/**
 * The recent growth of a backlog.
 * @param {Sample[]} samples oldest first
 */
function describeRate(samples) {
	const last = samples[samples.length - 1];
	const first = samples.find(sample => last.time - sample.time <= RATE_SPAN_MS);
	if (!first || first === last)
		return null;
	const rate = 1000 * (last.lag - first.lag) / (last.time - first.time);
	const text = `${rate > 0 ? '+' : ''}${rate.toLocaleString('en', {maximumSignificantDigits: 2})}/s`;

	return rate === 0 ? 'steady' : rate < 0 && last.lag > 0 ? `${text}, empty in ${duration(last.lag / -rate)}` : text;
}

/** @param {Backlog} backlog @param {boolean} canOpen */
function failedBadge(backlog, canOpen) {
	const text = count(Number(backlog.failed), 'failed', 'failed');
	const key = backlogKey(backlog);

	return canOpen ? html('button', {class: 'badge bad', value: key, 'aria-expanded': String(opened.has(key))}, text) : badge(text);
}

/** @param {Backlog} backlog @param {boolean} canOpen */
function backlogBadges(backlog, canOpen) {
	return [
		backlog.lost ? badge(backlog.kind === 'file' ? count(backlog.lost, 'gap') : count(backlog.lost, 'lost', 'lost')) : [],
		backlog.failed ? failedBadge(backlog, canOpen) : [],
		backlog.blocked ? badge(count(backlog.blocked, 'blocked key')) : [],
		backlog.is_on_hold ? badge('on hold', 'warn') : [],
		backlog.lag === null ? badge('unknown', 'warn') : [],
		backlog.members === 0 ? badge(backlog.kind === 'group' ? 'no consumer' : 'stopped', backlog.lag ? 'warn' : 'note') : [],
	].flat();
}

/** @param {Backlog} backlog @param {boolean} canOpen only queues and replicated streams list their failures */
function backlogRow(backlog, canOpen) {
	const samples = backlog.lag === null ? [] : series.get(backlogKey(backlog)) || [];
	const states = backlogBadges(backlog, canOpen);
	const members = backlog.kind === 'group' ? count(Number(backlog.members), 'consumer') : null;
	const list = opened.get(backlogKey(backlog));
	/** @type {Row} */
	const row = [
		nameCell(backlog.stream, backlog.group === null ? '' : html('span', {class: 'muted'}, ` / ${backlog.group}`)),
		states.length > 0 ? badges(states) : members,
		...[backlog.ready, backlog.in_flight, backlog.delayed, backlog.failed].map(figure => figure && figure.toLocaleString('en')),
		backlog.lag ? duration(backlog.oldest_s) : null,
		describeRate(samples), backlog.kind === 'group' && backlog.group === null ? 'stream' : backlog.kind,
		hostsCell(backlog.hosts), samples.length > 0 ? drawPlot(samples) : null,
	];

	if (list && backlog.failed) {
		refreshFailed(backlog, list);
		row.detail = drawFailed(list);
	} else {
		opened.delete(backlogKey(backlog));
	}
	return row;
}

/** @param {Status} status @param {number} previousTime see addSample */
function showBacklogs(status, previousTime) {
	/** @param {Backlog} backlog */
	const rank = backlog => backlog.lost || backlog.failed ? 0 : backlog.lag === null ? 1 : backlog.oldest_s ? 2 : 3;
	const streams = new Set(status.stores.filter(store => store.kind === 'stream').map(store => store.store));
	/** @param {Backlog} backlog */
	const isReplicated = backlog => backlog.kind === 'group' && streams.has(backlog.stream);
	// A replicated stream without groups has no backlog.
	const backlogs = status.backlogs.filter(backlog => !isReplicated(backlog) || backlog.group !== null || backlog.lag === null)
		.sort((a, b) => rank(a) - rank(b) || byName(a.stream, b.stream));
	const headings = ['Name', 'State', 'Waiting', 'Running', 'Delayed', 'Failed', 'Oldest', 'Growth', 'Kind', 'Hosts', 'History'];

	backlogs.filter(backlog => backlog.lag !== null).forEach(backlog => addSample(backlog, updatedAt, previousTime));
	redrawBacklogs = () => showTable('backlogs', headings,
		backlogs.map(backlog => backlogRow(backlog, backlog.kind === 'queue' || isReplicated(backlog))),
		'No queue or consumer group is listed.');
	redrawBacklogs();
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

	showVerdict(status);
	updatePeers(status);
	showStores(status.stores, status.absent);
	showHosts();
	showGateways(status.gateways || []);
	showBacklogs(status, previousTime);
	show('updated', `Updated ${clock(updatedAt)}`);
	byId('stale').hidden = true;
	byId('data').hidden = false;
}

/**
 * Shows the form, and resolves when the user has submitted a token.
 * @param {?string} refused the token that the gateway refused, if any @param {?string} reason
 */
async function askForToken(refused, reason) {
	if (refused !== sessionStorage.getItem(TOKEN_KEY))
		return;
	document.title = 'token needed - mosaik';
	show('updated');
	show('login-error', refused ? `The gateway refused the token${reason ? `: ${reason}` : ''}.` : '');
	byId('data').hidden = byId('stale').hidden = true;
	byId('login').hidden = false;
	byId('token').focus();
	await new Promise(resolve => byId('login').addEventListener('submit', resolve, {once: true}));
}

/** @param {string} route @param {?string} token @param {Record<string, string>} headers */
function send(route, token, headers) {
	const timeout = new AbortController();

	setTimeout(() => timeout.abort(), TIMEOUT_MS);
	// Mosaik-Page keeps the gateway from offering Basic authentication, which would open the browser's own dialog.
	return fetch(route, {
		headers: {...headers, 'Mosaik-Page': '1', ...(token ? {Authorization: `Bearer ${token}`} : {})},
		cache: 'no-store', signal: timeout.signal,
	}).catch(() => {
		throw new Failure('the gateway does not answer');
	});
}

/** @param {Response} response an error @returns {Promise<?string>} */
async function detailOf(response) {
	const problem = await response.json().catch(() => ({}));
	return problem.detail ? problem.detail.replace(/^mosaik-\w+: /, '') : null;
}

/**
 * Returns the first JSON lines, and reads no further. Throws a Failure, or a SyntaxError for an answer that is not JSON.
 * @param {Response} response @param {number} max @returns {Promise<any[]>}
 */
async function readLines(response, max) {
	if (!response.ok || !response.body)
		throw new Failure(await detailOf(response) || `HTTP status ${response.status}`);
	const reader = response.body.getReader();
	const decoder = new TextDecoder();
	let text = '';

	for (let lines = 0; lines < max;) {
		const {done, value} = await reader.read().catch(() => {
			throw new Failure('the answer of the gateway was cut off');
		});
		if (done)
			break;
		const part = decoder.decode(value, {stream: true});
		text += part;
		lines += part.split('\n').length - 1;
	}
	reader.cancel().catch(() => {});
	return text.split('\n').filter(Boolean).slice(0, max).map(line => JSON.parse(line));
}

/** @param {string} route @returns {Promise<any[]>} as readLines; it asks for another token until one is accepted */
async function get(route) {
	const token = sessionStorage.getItem(TOKEN_KEY);
	const response = await send(route, token, {});

	if (response.status === 401 || (token && TOKEN_REFUSALS.includes(response.status))) {
		await askForToken(token, response.status === 403 ? await detailOf(response) : null);
		return get(route);
	}
	return readLines(response, Infinity);
}

/**
 * The gateway accepts no POST from a browser, so the request travels in a header, which must be ASCII.
 * @param {string} route one that only reads @param {object} request @param {number} max see readLines
 */
async function query(route, request, max) {
	const json = JSON.stringify(request).replace(/[^ -~]/g, unit => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);
	const lines = await readLines(await send(route, sessionStorage.getItem(TOKEN_KEY), {'Mosaik-Read': json}), max);
	const problem = lines.find(line => 'error' in line && 'detail' in line); // a list can fail after its first line

	if (problem)
		throw new Failure(problem.detail);
	return lines;
}

/**
 * Any other error than a Failure means that the answer had an unexpected form. Its text goes only to the console.
 * @param {unknown} error
 */
function asFailure(error) {
	if (error instanceof Failure)
		return error;
	console.error(error);
	return new Failure('this page cannot read the answer; reload it, and check any proxy before the gateway');
}

/**
 * Each route has its own loop, so that a lock group without a quorum does not delay the verdict.
 * @param {string} route @param {(answer: any[] | Error) => void} receive
 */
function poll(route, receive) {
	get(route).then(receive).catch(error => receive(asFailure(error))).finally(() => setTimeout(poll, POLL_MS, route, receive));
}

byId('login').addEventListener('submit', event => {
	const input = /** @type {HTMLInputElement} */ (byId('token'));
	event.preventDefault();
	sessionStorage.setItem(TOKEN_KEY, input.value.trim());
	input.value = '';
	byId('login').hidden = true;
	show('updated', 'Loading');
});

byId('backlogs').addEventListener('click', ({target}) => {
	if (!(target instanceof HTMLButtonElement))
		return;
	if (!opened.delete(target.value))
		opened.set(target.value, {failed: null, items: null});
	redrawBacklogs();
});

byId('filter').addEventListener('input', () => tables.forEach(draw => draw()));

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
