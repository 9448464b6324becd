/*
 * dht_loop.c - see dht_loop.h. After each event, settle() updates the rendezvous and carries out its dials and sends.
 */
#include "io/locate/dht_loop.h"

#include <string.h>

#include <uv.h>

#include "core/base/memory.h"
#include "io/udp/sockaddr.h"
#include "io/os/host.h"
#include "io/keys/key.h"
#include "io/os/needs.h"
#include "io/locate/dht_file.h"
#include "io/locate/resolve.h"

#define HANDLES 2
#define RESOLVE_EVERY 600000 /* msec between lookups of the routers; also after each read without a response */

struct dht_loop {
	struct dht_loop_options options;
	struct dht_rendezvous *rendezvous;
	uv_udp_t socket;
	uv_timer_t timer;
	unsigned closed;                   /* how many of the two handles are closed */
	struct resolver *resolver;         /* for the routers; NULL: they are numeric */
	char *routers;
	struct id scope;                   /* of the cache */
	unsigned reads;                    /* completed reads, as last seen */
	bool is_alone, has_warned;
	bool has_cache;                    /* the last attempt to open it succeeded */
	char packet[DHT_PACKET_MAX + 1];   /* longer packets are truncated and dropped */
};

static msec now_of(const struct dht_loop *dht)
{
	return (msec)uv_now(dht->options.loop);
}

/* ---- driving the rendezvous ---- */

static void update_rendezvous(struct dht_loop *dht)
{
	const struct dht_loop_options *options = &dht->options;
	const struct address seen = dht_seen(dht_rendezvous_client(dht->rendezvous));
	struct dial own = {.count = 0};

	options->own(options->self, &seen, &own);
	dht_rendezvous_set_wall(dht->rendezvous, now_of(dht), host_wall());
	dht_rendezvous_set_own(dht->rendezvous, now_of(dht), &own);
	dht_rendezvous_set_alone(dht->rendezvous, now_of(dht), dht->is_alone);
	for (size_t i = 0; i < DHT_RECORDS_MAX; i++) {
		const struct dht_record *record = dht_rendezvous_record(dht->rendezvous, i);

		if (record)
			dht_rendezvous_set_member(dht->rendezvous, now_of(dht), i,
				options->is_member(options->self, &record->dial.peer));
	}
}

static void send_packets(struct dht_loop *dht)
{
	struct dht_packet packet;

	while (dht_next_packet(dht_rendezvous_client(dht->rendezvous), &packet)) {
		uv_buf_t data = uv_buf_init((char *)packet.data, (unsigned)packet.size);
		struct sockaddr_storage to;

		sockaddr_from_address(&packet.to, AF_INET, &to);
		(void)uv_udp_try_send(&dht->socket, &data, 1,
			(const struct sockaddr *)&to); /* a failure counts as packet loss */
	}
}

/* Runs `step`, which may be NULL, with the host's cache locked. */
static void share(struct dht_loop *dht, void (*step)(struct dht_rendezvous *rendezvous, msec now))
{
	struct dht_file file;
	bool is_open = dht_file_open(&file, &dht->options.network, &dht->scope);

	if (is_open) {
		struct dht_cache usable = file.cache;

		if (dht->options.role == DHT_LOOP_CHECK)
			usable.record_count = usable.contact_count = 0;
		dht_rendezvous_load(dht->rendezvous, now_of(dht), &usable);
	}
	if (step)
		step(dht->rendezvous, now_of(dht));
	if (is_open) {
		dht_rendezvous_save(dht->rendezvous, now_of(dht), &file.cache);
		dht_file_close(&file);
	}
	dht->has_cache = is_open;
}

static void on_timer(uv_timer_t *timer);

static void settle(struct dht_loop *dht)
{
	const struct dht_rendezvous_state state = dht_rendezvous_state(dht->rendezvous);
	struct dial dial;
	msec due;

	if (state.has_news && dht->has_cache)
		share(dht, NULL);
	if (state.read != dht->reads && state.answers == 0 && dht->resolver)
		resolve_again(dht->resolver);
	dht->reads = state.read;
	update_rendezvous(dht);
	while (dht_rendezvous_next_dial(dht->rendezvous, &dial))
		dht->options.found(dht->options.self, &dial);
	send_packets(dht);
	due = dht_rendezvous_deadline(dht->rendezvous);
	if (due == MSEC_NEVER)
		uv_timer_stop(&dht->timer);
	else
		uv_timer_start(&dht->timer, on_timer, due > now_of(dht) ? (uint64_t)(due - now_of(dht)) : 0, 0);
}

static void on_timer(uv_timer_t *timer)
{
	struct dht_loop *dht = timer->data;

	share(dht, dht_rendezvous_tick);
	settle(dht);
}

static void on_alloc(uv_handle_t *handle, size_t size, uv_buf_t *out)
{
	struct dht_loop *dht = handle->data;

	(void)size;
	*out = uv_buf_init(dht->packet, sizeof dht->packet);
}

static void on_packet(uv_udp_t *socket, ssize_t size, const uv_buf_t *data, const struct sockaddr *from, unsigned flags)
{
	struct dht_loop *dht = socket->data;
	struct sockaddr_storage storage = {.ss_family = AF_INET};
	struct address address;

	if (size <= 0 || !from || (flags & UV_UDP_PARTIAL))
		return;
	memcpy(&storage, from, sizeof(struct sockaddr_in));
	sockaddr_to_address(&storage, &address);
	dht_rendezvous_received(dht->rendezvous, now_of(dht), &address, bytes_of(data->base, (size_t)size));
	settle(dht);
}

/* ---- routers ---- */

/* A node that listens only on loopback sends nothing to other hosts. */
static bool is_usable_router(const struct dht_loop *dht, const struct address *router)
{
	return address_is_ipv4(router) && (!address_is_loopback(&dht->options.bound) || address_is_loopback(router));
}

static void warn(struct dht_loop *dht, const char *about, const char *reason)
{
	if (!dht->has_warned && dht->options.warn)
		dht->options.warn("cannot use the DHT: %s%s", about, reason);
	dht->has_warned = true;
}

static void on_resolved(void *self, const struct dial *found)
{
	struct dht_loop *dht = self;
	size_t count = 0;

	for (size_t i = 0; i < found->count; i++)
		if (is_usable_router(dht, &found->address[i])) {
			dht_rendezvous_add_router(dht->rendezvous, now_of(dht), &found->address[i]);
			count++;
		}
	if (count == 0)
		warn(dht, "",
			address_is_loopback(&dht->options.bound) ? "this node listens only on loopback (-b)"
								 : "its routers have no IPv4 address");
	settle(dht);
}

static void on_failed(void *self, const char *routers, const char *reason)
{
	(void)routers;
	warn(self, "cannot resolve its routers (retrying): ", reason);
}

static const struct resolve_ops ops = {on_resolved, on_failed};

#define SEPARATORS ", \t\n"

/* Normalizes the list for resolve_peer: single commas and no whitespace. */
static char *copy_routers(const char *text)
{
	char *copy = memory_copy_text(text), *to = copy;

	for (text += strspn(text, SEPARATORS); *text; text += strspn(text, SEPARATORS)) {
		size_t size = strcspn(text, SEPARATORS);

		if (to > copy)
			*to++ = ',';
		memcpy(to, text, size);
		to += size;
		text += size;
	}
	*to = '\0';
	return copy;
}

/* ---- opening and closing ---- */

/* Binds to the node's IP address, so that DHT nodes observe the same source address as its peers. */
static int bind_socket(struct dht_loop *dht)
{
	struct address at = dht->options.bound;
	struct sockaddr_storage storage;

	if (!address_is_ipv4(&at))
		address_set_ipv4(&at, (const uint8_t[4]){0});
	at.port = 0;
	sockaddr_from_address(&at, AF_INET, &storage);
	return uv_udp_bind(&dht->socket, (const struct sockaddr *)&storage, 0);
}

/* Contacts from other routers may belong to another DHT, and a node on loopback must not use those of other hosts. */
static struct id scope_of(const struct dht_loop *dht)
{
	struct id key = id_derive(&dht->options.network,
		bytes_of_text(address_is_loopback(&dht->options.bound) ? "dht-cache-loopback" : "dht-cache"));

	return id_keyed(&key, bytes_of_text(dht->routers));
}

static bool start(struct dht_loop *dht)
{
	if (resolve_peer(dht->options.loop, dht->routers, &ops, dht, &dht->resolver) != OK)
		return false;
	if (dht->resolver)
		resolve_every(dht->resolver, RESOLVE_EVERY);
	uv_timer_start(&dht->timer, on_timer, 0, 0); /* the cache does not wait for DNS */
	return true;
}

struct dht_loop *dht_loop_open(const struct dht_loop_options *options, const char **why)
{
	struct dht_rendezvous_options rendezvous = {.network = options->network,
		.crypto = &crypto_ed25519,
		.log = options->log,
		.prefers_cache = options->role == DHT_LOOP_CLIENT};
	struct dht_loop *dht = memory_new(sizeof *dht);
	int failed;

	dht->options = *options;
	dht->routers = copy_routers(options->routers);
	dht->scope = scope_of(dht);
	dht->is_alone = true;
	key_entropy(&rendezvous.seed, sizeof rendezvous.seed);
	dht->rendezvous = dht_rendezvous_new(&rendezvous, now_of(dht), host_wall());
	uv_udp_init(options->loop, &dht->socket);
	uv_timer_init(options->loop, &dht->timer);
	dht->socket.data = dht->timer.data = dht;
	failed = bind_socket(dht);
	if (failed == 0)
		failed = uv_udp_recv_start(&dht->socket, on_alloc, on_packet);
	if (failed != 0)
		*why = uv_strerror(failed);
	else if (start(dht))
		return dht;
	else
		*why = "MOSAIK_DHT_ROUTERS is not a list of HOST:PORT";
	dht_loop_close(dht);
	return NULL;
}

static void on_closed(uv_handle_t *handle)
{
	struct dht_loop *dht = handle->data;

	if (++dht->closed < HANDLES)
		return;
	dht_rendezvous_free(dht->rendezvous);
	memory_free(dht->routers);
	memory_free(dht);
}

void dht_loop_close(struct dht_loop *dht)
{
	if (!dht)
		return;
	resolve_cancel(dht->resolver);
	dht->resolver = NULL;
	uv_close((uv_handle_t *)&dht->socket, on_closed);
	uv_close((uv_handle_t *)&dht->timer, on_closed);
}

void dht_loop_refresh(struct dht_loop *dht, bool is_alone)
{
	dht->is_alone = is_alone;
	settle(dht);
}

void dht_loop_leave(struct dht_loop *dht)
{
	if (!dht)
		return;
	resolve_cancel(dht->resolver);
	dht->resolver = NULL;
	uv_timer_stop(&dht->timer);
	uv_udp_recv_stop(&dht->socket);
	share(dht, dht_rendezvous_leave);
	send_packets(dht);
}

struct dht_rendezvous_state dht_loop_state(const struct dht_loop *dht)
{
	struct dht_rendezvous_state state = dht_rendezvous_state(dht->rendezvous);

	state.read += dht->has_warned; /* after a failure, callers must not wait for a read */
	return state;
}

/* ---- one-shot search ---- */

#define SEARCH_TIMEOUT 20000 /* msec */

static void no_addresses(void *self, const struct address *seen, struct dial *out)
{
	struct dht_search *search = self;

	search->seen = *seen;
	out->count = 0;
}

static bool never_member(void *self, const struct id *peer)
{
	(void)self;
	(void)peer;
	return false;
}

static void on_found(void *self, const struct dial *dial)
{
	struct dht_search *search = self;

	for (size_t i = 0; i < search->count; i++)
		if (id_equal(&search->found[i].peer, &dial->peer)) {
			search->found[i] = *dial;
			return;
		}
	if (search->count < DHT_DIALS_MAX)
		search->found[search->count++] = *dial;
}

static void on_timeout(uv_timer_t *timer)
{
	*(bool *)timer->data = true;
}

bool dht_search(const struct id *network, const struct address *bound, const char *routers, struct dht_search *out,
	const char **why)
{
	uv_loop_t loop;
	const struct dht_loop_options options = {.loop = &loop,
		.network = *network,
		.bound = *bound,
		.routers = routers,
		.role = DHT_LOOP_CHECK,
		.own = no_addresses,
		.is_member = never_member,
		.found = on_found,
		.self = out};
	bool is_over = false;
	uv_timer_t timer;
	struct dht_loop *dht;

	*out = (struct dht_search){.count = 0};
	needs_loop(&loop);
	uv_timer_init(&loop, &timer);
	timer.data = &is_over;
	uv_timer_start(&timer, on_timeout, SEARCH_TIMEOUT, 0);
	dht = dht_loop_open(&options, why);
	while (dht && !is_over && dht_loop_state(dht).read == 0)
		uv_run(&loop, UV_RUN_ONCE);
	if (dht)
		out->answers = dht_loop_state(dht).answers;
	dht_loop_close(dht);
	uv_close((uv_handle_t *)&timer, NULL);
	uv_run(&loop, UV_RUN_DEFAULT);
	uv_loop_close(&loop);
	return dht != NULL;
}
