/*
 * runtime.c - see runtime.h.
 *
 * Everything happens between two polls of libuv. The callbacks of links pass events straight to the node. What the
 * node wants done waits in its outbox until on_turn, the only place where effects are carried out. So no machine is
 * ever entered while it runs, and no packet leaves before everything that arrived has been looked at.
 */
#include "io/runtime/runtime_internal.h"

#include <errno.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <uv.h>

#include "io/allocator/allocator.h"
#include "node/holders.h"
#include "node/node_lookup.h"
#include "node/node_memory.h"
#include "node/node_obsolete.h"
#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/text.h"
#include "io/links/links.h"
#include "io/os/log_queue.h"
#include "io/quic/quic.h"
#include "io/quic/relay.h"
#include "io/udp/udp.h"
#include "io/local/arbiter.h"
#include "io/runtime/bearer.h"
#include "io/runtime/issuer_keys.h"
#include "io/runtime/validators.h"
#include "io/os/netmon.h"
#include "io/locate/dht_loop.h"
#include "io/os/host.h"
#include "io/links/unix_links.h"
#include "io/keys/key.h"
#include "io/locate/mdns.h"
#include "io/os/needs.h"
#include "io/os/orphans.h"
#include "io/locate/named_peers.h"
#include "io/runtime/spin.h"
#include "io/os/stdio.h"
#include "core/wire/limits.h"
#include "core/wire/link_load.h"

#define ROUNDS_A_TURN 8          /* of effects and what follows from them, before the loop polls again */
#define TURN_TIME_MAX 5          /* msec after which the loop polls, although the node has more work */
#define HOUSEKEEPING 1000        /* msec between updates of round-trip times, tickets and the rendezvous */
#define GIVE_BACK 10000          /* msec between returns of unused memory */
#define LINE_SIZE 1280           /* a program name, and a line of base/log.h */

msec runtime_now(struct runtime *runtime)
{
	return (msec)uv_now(&runtime->loop);
}

msec runtime_now_after_wait(struct runtime *runtime)
{
	uv_update_time(&runtime->loop);
	return runtime_now(runtime);
}

msec runtime_wall(struct runtime *runtime)
{
	(void)runtime;
	return host_wall();
}

/* ---- events from links ---- */

static void note_way(struct runtime *runtime, const struct id_table *index, const struct id *peer)
{
	const struct links_path path = links_path_to(runtime->links, index, peer);
	uint64_t local_us = unix_links_rtt(runtime->unix_links, peer), rtt_us = local_us > 0 ? local_us : path.rtt_us;

	node_set_relay(runtime->node, peer, &path.relay);
	node_set_way(runtime->node, peer, local_us > 0 ? WAY_DIRECT : path.way);
	if (rtt_us > 0)
		node_set_rtt(runtime->node, peer, rtt_us);
}

static void note_host(struct runtime *runtime, const struct address *from)
{
	if (runtime->other_host.port != 0 || (!runtime->mdns && !runtime->dht) || address_is_loopback(from))
		return;
	const struct dial own = runtime_token(runtime);
	for (size_t i = 0; i < own.count; i++)
		if (memcmp(own.address[i].ip, from->ip, sizeof from->ip) == 0)
			return;
	runtime->other_host = *from;
}

bool runtime_has_met_other_host(const struct runtime *runtime)
{
	return runtime->other_host.port != 0;
}

static void on_met(void *self, const struct id *peer, const struct address *from, struct bytes hello)
{
	struct runtime *runtime = self;
	const struct address where = relay_advertised(from);

	runtime->events++;
	if (hello.size > 0) {
		named_peers_set_key(runtime->named_peers, peer, from);
		note_host(runtime, from);
	}
	node_met(runtime->node, runtime_now(runtime), peer, &where, hello);
	relays_on_met(runtime, runtime_now(runtime), peer, &where);
	runtime->has_met_relay |= (catalog_skills(node_catalog(runtime->node), peer) & SKILL_RELAYING) != 0;
	note_way(runtime, NULL, peer);
}

static void on_linked(void *self, enum protocol protocol, const struct link *link)
{
	struct runtime *runtime = self;

	runtime->events++;
	if (node_memory_lets_grow(runtime->node, protocol, link))
		links_allow_growth(runtime->links, link->id);
	if (!runtime_hold_link(runtime, protocol, link))
		node_linked(runtime->node, runtime_now(runtime), protocol, link);
}

static void on_unlinked(void *self, enum protocol protocol, link_id link, enum error reason)
{
	struct runtime *runtime = self;

	runtime->events++;
	if (protocol == PROTOCOL_REPORT)
		relays_on_unlinked(runtime, runtime_now(runtime), link, reason);
	runtime_note_refusal(runtime, reason);
	if (runtime_is_held(runtime, link))
		runtime_drop_held(runtime, link);
	else
		node_unlinked(runtime->node, runtime_now(runtime), protocol, link, reason);
}

static void prepare_report(struct runtime *runtime)
{
	const struct udp_counters *counters = links_traffic(runtime->links);

	runtime_report_refusal(runtime);
	node_set_traffic(runtime->node, &(struct node_traffic){.sent = counters->bytes_sent, .received = counters->bytes_received,
		.connections = links_handshakes(runtime->links)});
}

void runtime_report(struct runtime *runtime, report_sink *told, void *self)
{
	prepare_report(runtime);
	node_report(runtime->node, runtime_now(runtime), told, self);
}

static enum error on_received(void *self, enum protocol protocol, link_id link, struct blob *message)
{
	struct runtime *runtime = self;

	runtime->events++;
	if (protocol == PROTOCOL_REPORT)
		prepare_report(runtime);
	if (runtime_is_held(runtime, link))
		return runtime_hold_message(runtime, link, message);
	return node_received(runtime->node, runtime_now(runtime), protocol, link, message);
}

static void on_sent(void *self, enum protocol protocol, link_id link, size_t bytes)
{
	struct runtime *runtime = self;

	runtime->events++;
	if (protocol == PROTOCOL_STREAMS) {
		struct links_queue queue = links_send_queue(runtime->links, link);

		node_report_link_load(runtime->node, runtime_now(runtime), link,
			&(struct link_load){bytes, queue.waiting, queue.awaits_credit});
	}
	node_sent(runtime->node, runtime_now(runtime), protocol, link, bytes);
}

static void on_growth(void *self, enum protocol protocol, link_id link, size_t bytes)
{
	struct runtime *runtime = self;

	node_memory_on_growth(runtime->node, protocol, link, bytes);
}

static bool credit_at_once(void *self, enum protocol protocol)
{
	(void)self;
	return node_credit_at_once(protocol);
}

static const struct links_ops links_ops = {on_met, on_linked, on_unlinked, on_received, on_sent};

/* ---- the turn ---- */

static void open_paths(struct runtime *runtime, struct dial *dial)
{
	relays_open_paths(runtime, runtime_now(runtime), dial);
	named_peers_add_paths(runtime->named_peers, dial);
}

static void locate(void *self, struct dial *dial)
{
	struct runtime *runtime = self;

	runtime_resolve_if_silent(runtime);
	node_fill_dial(runtime->node, dial);
	open_paths(runtime, dial);
}

static uint64_t process_of(struct bytes entry)
{
	struct entry_label label;

	return entry.size > 0 && entry_peek(entry, &label) == OK ? label.version.start : 0;
}

_Static_assert(EXCERPT_QUERY_MAX <= HELLO_QUERY_MAX, "a hello has room for every query");

static struct bytes own_query(void *self)
{
	const struct runtime *runtime = self;

	return node_lookup_query(runtime->node);
}

static struct blob *own_excerpt(void *self, struct bytes query)
{
	const struct runtime *runtime = self;

	return node_lookup_hello(runtime->node, query);
}

static bool refuses_entry(void *self, struct bytes entry)
{
	struct runtime *runtime = self;

	return node_refuses_entry(runtime->node, runtime_now(runtime), entry);
}

static void connect_link(struct runtime *runtime, const struct effect *effect)
{
	struct dial *dial = effect->dial;
	struct id held;

	/* Relayed packets need a direct or tunnelled QUIC connection at each hop. */
	if (effect->protocol == PROTOCOL_REPORT && node_held_peer(runtime->node, effect->link, &held)) {
		relays_remove_paths(dial);
		named_peers_add_paths(runtime->named_peers, dial);
		links_connect_direct(runtime->links, effect->protocol, effect->link, dial);
		return;
	}
	if (runtime->options.brief && unix_links_connect(runtime->unix_links, effect->protocol, effect->link, dial))
		return;
	open_paths(runtime, dial);
	links_connect(runtime->links, effect->protocol, effect->link, dial);
}

static bool carry_out(struct runtime *runtime)
{
	struct effect effect;
	bool any = false;

	while (node_next_effect(runtime->node, &effect)) {
		any = true;
		switch (effect.kind) {
		case EFFECT_CONNECT:
			connect_link(runtime, &effect);
			memory_free(effect.dial);
			break;
		case EFFECT_SEND:
			if (!unix_links_send(runtime->unix_links, effect.link, effect.payload))
				links_send(runtime->links, effect.link, effect.payload);
			break;
		case EFFECT_CONSUMED:
			if (!unix_links_consumed(runtime->unix_links, effect.link, effect.bytes))
				links_consumed(runtime->links, effect.link, effect.bytes);
			break;
		case EFFECT_CLOSE:
			if (!unix_links_end(runtime->unix_links, effect.link, effect.reason))
				links_close(runtime->links, effect.link, effect.reason);
			break;
		}
	}
	return any;
}

/* An entry ends with its signature, so this need not read the rest, which grows with the stores. */
static bool is_same_entry(struct bytes a, struct bytes b)
{
	size_t tail = sizeof(struct signature);

	return a.size == b.size && (a.size == 0 || memcmp(a.data + a.size - tail, b.data + b.size - tail, tail) == 0);
}

/* New connections must present the newest entry. */
static void refresh_hello(struct runtime *runtime, msec now)
{
	struct bytes hello = node_hello(runtime->node, now);

	if (is_same_entry(hello, buffer_bytes(&runtime->hello)))
		return;
	buffer_assign(&runtime->hello, hello);
	links_set_hello(runtime->links, hello);
}

static void refresh_ways(struct runtime *runtime)
{
	const struct catalog *catalog = node_catalog(runtime->node);
	struct id_table index = {.count = 0};

	links_index_by_peer(runtime->links, &index);
	CATALOG_EACH (peer, catalog)
		note_way(runtime, &index, &peer->entry->card.peer);
	id_table_fini(&index);
}

/*
 * Hundreds of connections may come and go while a network starts. glibc keeps their memory, in fragments, until it is
 * asked to return it. The same holds for the log entries of a bulk load.
 */
static void give_back(struct runtime *runtime, msec now)
{
	uint64_t handshakes = links_handshakes(runtime->links);

	if (allocator_trim_is_due(&runtime->load, allocator_trim_clock()))
		allocator_trim_begin(&runtime->trim);
	if (now < runtime->give_back_due)
		return;
	runtime->give_back_due = now + GIVE_BACK;
	/* Compared with the count before the last: connections opened late in the last interval have closed in this one. */
	if (handshakes != runtime->handshakes[1])
		allocator_trim_begin(&runtime->trim);
	runtime->handshakes[1] = runtime->handshakes[0];
	runtime->handshakes[0] = handshakes;
}

/* The only periodic work of a client is to review the relays that it uses. */
static bool has_housekeeping(const struct runtime *runtime)
{
	return !runtime->options.guest || (runtime->relays.used.count > 0 && !runtime->leaving);
}

static void review_relays(struct runtime *runtime, msec now)
{
	if (!has_housekeeping(runtime) || runtime->leaving || (!runtime->has_met_relay && now < runtime->housekeeping_due))
		return;
	if (runtime->options.guest)
		runtime->housekeeping_due = now + HOUSEKEEPING;
	runtime->has_met_relay = false;
	if (relays_review(runtime, now))
		runtime_update_addresses(runtime);
}

static void on_rules_changed(struct runtime *runtime, msec now)
{
	node_rules_changed(runtime->node, now);
	if (runtime->nesting.inner)
		node_rules_changed(runtime->nesting.inner->node, now);
}

/* Clients also follow their ticket files and key lists. */
static void refresh_tickets(struct runtime *runtime, msec now)
{
	if (now < runtime->tickets_due)
		return;
	runtime->tickets_due = now + HOUSEKEEPING;
	if (runtime->options.bearer)
		bearer_refresh(runtime->options.bearer, runtime->node, now, &runtime->log);
	if (!runtime->nesting.is_inner && issuer_keys_refresh(runtime->node, now, &runtime->log))
		on_rules_changed(runtime, now);
}

static void run_validators(struct runtime *runtime, msec now)
{
	struct validators_turn turn = {.loop = &runtime->loop, .node = runtime->node, .now = now, .log = &runtime->log};

	if (!validators_any() || runtime->nesting.is_inner)
		return;
	turn.network = node_public_network(&runtime->options.network);
	turn.wall = runtime_wall(runtime);
	if (validators_run(&turn))
		on_rules_changed(runtime, now);
}

static void keep_house(struct runtime *runtime, msec now)
{
	if (now < runtime->housekeeping_due || runtime->options.guest)
		return;
	runtime->housekeeping_due = now + HOUSEKEEPING;
	refresh_ways(runtime);
	give_back(runtime, now);
	runtime_renew_sightings(runtime, now);
	named_peers_resolve_missing(runtime->named_peers, now, runtime->node);
	local_renew(runtime->local);
	if (runtime->options.has_store && !local_leader(&runtime->options.network, LOCAL_MEMBER, &(struct dial){0}))
		local_lead(runtime->local, LOCAL_MEMBER);
	if (runtime->serves_locks)
		runtime_serve_locks(runtime);
	arbiter_refresh(runtime->arbiter, &runtime->options.network);
	runtime_discover(runtime, now);
}

static void on_timer(uv_timer_t *timer)
{
	(void)timer;   /* the turn that follows looks at every deadline */
}

static void on_idle(uv_idle_t *idle)
{
	(void)idle;
}

static void arm(struct runtime *runtime, msec now, msec inner_due)
{
	const struct program *program = runtime->options.program;
	msec due = msec_min(runtime->node_due, inner_due);

	if (has_housekeeping(runtime))
		due = msec_min(due, runtime->housekeeping_due);
	if (runtime->options.bearer || issuer_keys_any())
		due = msec_min(due, runtime->tickets_due);
	if (runtime->access.held.count > 0)
		due = msec_min(due, runtime->access.wait.until);
	if (!runtime->nesting.is_inner)
		due = msec_min(due, validators_deadline(now));
	due = msec_min(due, intake_deadline(&runtime->memory.intake));
	due = msec_min(due, msec_min(runtime_ask_deadline(runtime), runtime_policies_deadline(runtime)));
	if (runtime->leaving)
		due = msec_min(due, runtime->leave_by);
	else if (program->deadline)
		due = msec_min(due, program->deadline(runtime->options.self));
	if (due == MSEC_NEVER)
		uv_timer_stop(&runtime->timer);
	else
		uv_timer_start(&runtime->timer, on_timer, due > now ? (uint64_t)(due - now) : 0, 0);
	if (runtime->again)
		uv_idle_start(&runtime->idle, on_idle);
	else
		uv_idle_stop(&runtime->idle);
}

/* One step of leaving: first flush everything, then close every connection, then end the loop. */
static void leave_step(struct runtime *runtime, msec now)
{
	/* If `again` is set, the node may have something to say on a link that came up in this very turn. */
	bool is_done = !links_busy(runtime->links) && !unix_links_busy(runtime->unix_links) && !runtime->again &&
		(runtime->shut || node_has_posted(runtime->node));

	if (!runtime->shut && (is_done || now >= runtime->leave_by)) {
		links_shut(runtime->links);
		links_flush(runtime->links);
		runtime->shut = true;
		runtime->leave_by = MSEC_NEVER;
	}
	if (runtime->shut && links_closed(runtime->links))
		uv_stop(&runtime->loop);
}

static void wake(struct runtime *runtime)
{
	const struct udp_counters *counters = links_traffic(runtime->links);
	uint64_t traffic = counters->bytes_received + counters->bytes_sent;

	spin_wake(&runtime->spin, uv_hrtime(), (size_t)(traffic - runtime->traffic));
	runtime->traffic = traffic;
}

/* Polls for a while before the loop sleeps. Others that have work get the processor in between. */
static void rest(struct runtime *runtime)
{
	struct pollfd loop = {.fd = uv_backend_fd(&runtime->loop), .events = POLLIN};

	if (spin_rest(&runtime->spin, uv_hrtime()) == 0 || uv_backend_timeout(&runtime->loop) == 0)
		return;
	while (spin_looks(&runtime->spin, uv_hrtime()) && poll(&loop, 1, 0) == 0)
		sched_yield();
}

/* Returns whether another round may find something to do. Most messages need only one. */
static bool take_round(struct runtime *runtime, msec now)
{
	uint64_t events = runtime->events;
	bool any;

	runtime_follow_policies(runtime, now);
	runtime_release_held(runtime, now);
	runtime_ask_more(runtime, now);
	if (runtime->node_due <= now)
		node_tick(runtime->node, now);
	if (!runtime->leaving)
		runtime->options.program->turn(runtime->options.self, now);
	refresh_hello(runtime, now);
	any = carry_out(runtime);
	unix_links_flush(runtime->unix_links);
	links_flush(runtime->links);
	runtime_follow_policies(runtime, now);   /* the program may have adopted one */
	runtime->node_due = node_deadline(runtime->node);
	/* The program may have caused facts after it looked for them. If it did nothing, it leaves them for later. */
	return runtime->events != events || runtime->node_due <= now || (any && node_has_fact(runtime->node));
}

void runtime_take_turn(struct runtime *runtime)
{
	msec now = runtime_now(runtime);
	bool moved = true;

	wake(runtime);
	if (!runtime->is_in_wait)
		runtime->again = false;
	runtime_nest_run_due(runtime, now);
	node_set_wall(runtime->node, now, runtime_wall(runtime));
	review_relays(runtime, now);
	refresh_tickets(runtime, now);
	run_validators(runtime, now);
	keep_house(runtime, now);
	for (int round = 0; round < ROUNDS_A_TURN && moved && !runtime->shut; round++) {
		if (round > 0 && runtime->node_due <= now && (msec)(uv_hrtime() / 1000000) - now > TURN_TIME_MAX)
			break;
		moved = take_round(runtime, now);
	}
	runtime_memory_turn(runtime);
	runtime->again = allocator_trim_step(&runtime->trim, &runtime->load) || runtime->again || moved;
	if (runtime->leaving)
		leave_step(runtime, now);
	arm(runtime, now, runtime_nest_flush(runtime, now));
	if (!runtime->nesting.is_inner)
		rest(runtime);
}

static void on_turn(uv_prepare_t *prepare)
{
	runtime_take_turn(prepare->data);
}

/* ---- signals ---- */

static void on_signal(uv_signal_t *handle, int number)
{
	struct runtime *runtime = handle->data;

	bool ends = number != SIGUSR1 && (number != SIGHUP || !runtime->options.stays_on_hangup);

	if (ends && ++runtime->signals > 1)
		runtime_die_of(number);
	if (!runtime->leaving && runtime->options.program->signal)
		runtime->options.program->signal(runtime->options.self, number);
}

/* ---- opening ---- */

static bool is_ignored(int signal_number)
{
	struct sigaction action;

	return sigaction(signal_number, NULL, &action) == 0 && action.sa_handler == SIG_IGN;
}

static void open_loop(struct runtime *runtime)
{
	static const int number[RUNTIME_SIGNALS] = {SIGINT, SIGTERM, SIGUSR1, SIGHUP};

	needs_loop(&runtime->loop);
	runtime->orphans = orphans_open(&runtime->loop);
	uv_prepare_init(&runtime->loop, &runtime->prepare);
	uv_idle_init(&runtime->loop, &runtime->idle);
	uv_timer_init(&runtime->loop, &runtime->timer);
	runtime->prepare.data = runtime;
	uv_prepare_start(&runtime->prepare, on_turn);
	for (int i = 0; i < RUNTIME_SIGNALS; i++) {
		uv_signal_init(&runtime->loop, &runtime->signal[i]);
		runtime->signal[i].data = runtime;
		if (number[i] != SIGHUP || runtime->options.stays_on_hangup || !is_ignored(SIGHUP))
			uv_signal_start(&runtime->signal[i], on_signal, number[i]);
	}
	signal(SIGPIPE, SIG_IGN);   /* a write fails with EPIPE instead; a program that must die of SIGPIPE calls runtime_die_of */
}

static void open_node(struct runtime *runtime)
{
	/* A CA command also asks revoked hosts, so it verifies their catalog entries. */
	bool trusts_members = runtime->options.guest && !access_is_observer(runtime->options.access);
	struct node_options options = {.network = runtime->options.network, .identity = runtime->options.identity,
		.crypto = trusts_members ? &crypto_ed25519_second_hand : &crypto_ed25519, .log = &runtime->log,
		.guest = runtime->options.guest, .no_names = runtime->options.no_names, .host = runtime->options.host, .relays = runtime->options.relay_rate > 0,
		.named_peers = runtime->options.peer_count, .traits = runtime->options.traits,
		.shares = runtime->options.shares, .purge_after = runtime->options.purge_after, .access = runtime->options.access};

	key_entropy(&options.seed, sizeof options.seed);
	runtime->node = node_new(&options, runtime_now(runtime), runtime_wall(runtime));
	for (size_t i = 0; i < runtime->options.tag_count; i++)
		node_add_tag(runtime->node, runtime_now(runtime), runtime->options.tag[i]);
	if (runtime->options.bearer)
		bearer_refresh(runtime->options.bearer, runtime->node, runtime_now(runtime), &runtime->log);
}

static enum error open_links(struct runtime *runtime, const char **what)
{
	struct links_options options = {.loop = &runtime->loop, .ops = &links_ops, .self = runtime,
		.identity = runtime->options.identity, .network = runtime->options.network, .log = &runtime->log,
		.stream_asked_max = FRAME_SUBSCRIBE_MAX, .credit_at_once = credit_at_once, .locate = locate, .process_of = process_of,
		.find_relays = relays_find, .access = runtime->options.access, .on_peer_check = runtime_on_peer_check,
		.shares = runtime->options.shares, .is_idle = runtime->options.brief, .on_growth = on_growth,
		.pins_peer = runtime->options.admits == PEERS_FIRST_ONLY,
		.intake = &runtime->memory.intake, .lookup = {own_query, own_excerpt, refuses_entry, runtime}};
	const char *bind = runtime->options.bind;

	*what = bind ? bind : "[::]:0";
	if (runtime->options.record_max > RECORD_MAX)
		options.stream_frame_max = runtime->options.record_max + BATCH_OVERHEAD_MAX;
	if (bind && host_parse_bind(bind, &options.bind) != OK)
		return ERROR_BAD_TEXT;
	enum error error = links_open(&options, &runtime->links);
	if (error == OK)
		relays_open(runtime);
	return error;
}

struct id runtime_pinned_peer(const struct runtime *runtime)
{
	return links_pinned_peer(runtime->links);
}

bool runtime_is_member(void *self, const struct id *peer)
{
	const struct runtime *runtime = self;

	return catalog_find(node_catalog(runtime->node), peer) != NULL;
}

static void open_guest_links(struct runtime *runtime)
{
	const struct unix_links_options options = {.loop = &runtime->loop, .ops = &links_ops, .self = runtime,
		.id = runtime->options.identity->public_key, .network = runtime->options.network, .entry = &runtime->hello,
		.credit_at_once = credit_at_once, .is_listed = runtime_is_member, .log = &runtime->log,
		.access = runtime->options.access, .on_peer_check = runtime_on_peer_check, .intake = &runtime->memory.intake,
		.lookup = {own_query, own_excerpt, refuses_entry, runtime}};

	if (!runtime->options.local || (runtime->options.guest && !runtime->options.brief))
		return;
	runtime->unix_links = unix_links_open(&options);
	if (!runtime->options.guest)
		unix_links_listen(runtime->unix_links);
}

/* Skips the time and the node, which nobody looks for in a warning. */
static struct bytes words_of(struct bytes line)
{
	for (int word = 0; word < 2 && text_has(line, ' '); word++)
		text_take(&line, " ");
	return line;
}

/*
 * A sink for struct log. context: the struct runtime_options. Warnings are for the program's user and look like the program's
 * own. Everything else is for people who asked for more, and is printed line by line as it was logged.
 */
static void tell_log(void *context, enum log_level level, const char *line, size_t size)
{
	const struct runtime_options *options = context;
	struct bytes words = words_of(bytes_of(line, size));
	char text[LINE_SIZE];

	if (level == LOG_WARN && options->warn) {
		options->warn("%.*s", (int)words.size, (const char *)words.data);
		return;
	}
	snprintf(text, sizeof text, "%s: %.*s\n", options->program_name, (int)size, line);
	log_queue_write(bytes_of_text(text), level == LOG_ERROR);
}

enum error runtime_open(const struct runtime_options *options, struct runtime **out, const char **what)
{
	struct runtime *runtime = memory_new(sizeof *runtime);
	enum error error;

	allocator_tune();
	runtime->options = *options;
	runtime->log.level = options->log_level;
	runtime->log.write = tell_log;
	runtime->log.context = &runtime->options;
	id_format_short(&options->identity->public_key, runtime->log.node);
	open_loop(runtime);
	open_node(runtime);
	runtime_memory_open(runtime);
	runtime_open_access(runtime);
	error = open_links(runtime, what);
	if (error == OK) {
		runtime_open_addresses(runtime);
		error = runtime_open_peers(runtime, what);
	}
	if (error != OK) {
		int saved = errno;

		runtime_close(runtime);
		errno = saved;
		return error;
	}
	open_guest_links(runtime);
	runtime_open_local(runtime);
	runtime_open_mdns(runtime);
	if (!options->guest)
		runtime_open_dht(runtime);
	runtime->housekeeping_due = runtime->tickets_due = runtime_now(runtime) + HOUSEKEEPING;
	runtime->give_back_due = runtime_now(runtime) + GIVE_BACK;
	*out = runtime;
	return OK;
}

/* ---- running and closing ---- */

void runtime_run(struct runtime *runtime)
{
	uv_run(&runtime->loop, UV_RUN_DEFAULT);
}

void runtime_wait(struct runtime *runtime)
{
	runtime->is_in_wait = true;
	uv_run(&runtime->loop, UV_RUN_ONCE);
	runtime->is_in_wait = false;
	runtime->again = false;
}

void runtime_close(struct runtime *runtime)
{
	int left;

	if (!runtime)
		return;
	runtime_nest_end(runtime);
	local_withdraw(runtime->local);
	unix_links_close(runtime->unix_links);
	runtime->unix_links = NULL;
	reader_watch_close(runtime->reader);
	if (runtime->links && !runtime->shut)
		links_shut(runtime->links);
	uv_prepare_stop(&runtime->prepare);
	allocator_trim_fini(&runtime->trim);
	runtime_memory_close(runtime);
	while (runtime->links && !links_closed(runtime->links))
		uv_run(&runtime->loop, UV_RUN_ONCE);
	links_free(runtime->links);
	named_peers_close(runtime->named_peers);
	netmon_close(runtime->netmon);
	mdns_close(runtime->mdns);
	dht_loop_close(runtime->dht);
	if (!runtime->nesting.is_inner)
		validators_stop();
	orphans_close(runtime->orphans);
	uv_close((uv_handle_t *)&runtime->prepare, NULL);
	uv_close((uv_handle_t *)&runtime->idle, NULL);
	uv_close((uv_handle_t *)&runtime->timer, NULL);
	for (int i = 0; i < RUNTIME_SIGNALS; i++)
		uv_close((uv_handle_t *)&runtime->signal[i], NULL);
	uv_run(&runtime->loop, UV_RUN_DEFAULT);
	left = uv_loop_close(&runtime->loop);
	ASSERT(left == 0);
	runtime_close_access(runtime);
	relays_close(&runtime->relays);
	node_free(runtime->node);
	arbiter_close(runtime->arbiter);
	bearer_close(runtime->options.bearer);
	buffer_fini(&runtime->hello);
	memory_free(runtime);
}

struct node *runtime_node(struct runtime *runtime)
{
	return runtime->node;
}

const struct arbiter *runtime_arbiter(const struct runtime *runtime)
{
	return runtime->arbiter;
}

struct uv_loop_s *runtime_loop(struct runtime *runtime)
{
	return &runtime->loop;
}

void runtime_again(struct runtime *runtime)
{
	runtime->again = true;
}

void runtime_leave(struct runtime *runtime, msec within)
{
	msec now = runtime_now(runtime);

	if (runtime->leaving)
		return;
	runtime->leaving = true;
	runtime_nest_end(runtime);
	/* A guest has its answers, or gave up waiting for them: nothing that it sent needs to arrive any more. */
	runtime->leave_by = runtime->options.guest ? now : now + within;
	local_withdraw(runtime->local);
	runtime->local = NULL;
	dht_loop_leave(runtime->dht);
	if (!runtime->options.guest)
		node_depart(runtime->node, now);
	runtime_again(runtime);
}

/* The retransmissions leave after one and three probe timeouts. */
msec runtime_flush_time(const struct runtime *runtime)
{
	return 4 * links_stream_probe_timeout(runtime->links);
}

void runtime_forget_signals(struct runtime *runtime)
{
	runtime->signals = 0;
}

static void on_reader_gone(void *self)
{
	struct runtime *runtime = self;

	if (!runtime->leaving && runtime->options.program->signal)
		runtime->options.program->signal(runtime->options.self, SIGPIPE);
}

void runtime_mind_reader(struct runtime *runtime)
{
	if (!runtime->reader)
		runtime->reader = reader_watch_open(&runtime->loop, STDOUT_FILENO, on_reader_gone, runtime);
}

struct dial runtime_token(const struct runtime *runtime)
{
	return runtime->token;
}

struct runtime_traffic runtime_traffic(const struct runtime *runtime)
{
	const struct udp_counters *counters = links_traffic(runtime->links);

	return (struct runtime_traffic){.bytes_received = counters->bytes_received, .bytes_sent = counters->bytes_sent,
		.packets_received = counters->packets_received, .packets_sent = counters->packets_sent, .bytes_relayed = relay_forwarded(links_endpoint(runtime->links))};
}
