/*
 * mdns.c - see mdns.h.
 *
 * A node publishes these records:
 *
 *     _mosaik._udp.local            PTR  NAME._mosaik._udp.local
 *     NAME._mosaik._udp.local       SRV  NAME.local, our port        TXT  a beacon, renewed in each time slot
 *     NAME.local                    A or AAAA, every address, on its own interface
 *
 * NAME is random, so no conflict probing is needed. Neither the host name nor the operating system is published.
 *
 * Publishing and browsing use separate Avahi servers. Avahi doubles the interval between queries up to an hour and has no call
 * to query now, so a node that is alone replaces the browsing server. Its published records are not disturbed by that.
 *
 * Two groups of nodes must also meet when a distant switch joins them. Browsers repeat their query when a cached record reaches
 * 80 % of its TTL (RFC 6762 section 5.2), so the short TTL of the PTR record causes a query about every 10 s.
 *
 * Avahi caches every record on the LAN, and ignores new ones while its cache is full. The browsing server is then replaced too.
 */
#include "io/locate/mdns.h"

#include <avahi-common/error.h>
#include <avahi-common/malloc.h>
#include <avahi-core/core.h>
#include <avahi-core/log.h>
#include <avahi-core/lookup.h>
#include <avahi-core/publish.h>
#include <dlfcn.h>
#include <stdio.h>
#include <string.h>

#include "core/base/memory.h"
#include "io/locate/avahi_loop.h"
#include "io/os/host.h"
#include "io/keys/key.h"
#include "io/os/needs.h"
#include "core/wire/beacon.h"
#include "io/os/handle_owner.h"

#define LIBRARY "libavahi-core.so.7"
#define SERVICE "_mosaik._udp"
#define NAME_SIZE 13       /* 48 random bits in hex */
#define RECORD_NAME_SIZE 64
#define TTL 120            /* seconds; RFC 6762 section 10, for host names */
#define PTR_TTL 12         /* seconds; see above */
#define RESOLVERS_MAX 16   /* LAN input is untrusted and may be a flood */
#define CACHE_MAX 1024     /* records per interface */
#define CACHE_SPARE 64     /* a cache with less room counts as full */
#define DIALS_MAX 32       /* different addresses per minute */
#define HOST_DIALS_MAX 4   /* addresses of one node, per family */
#define LINKS_MAX 256      /* published addresses */
#define TICK 1000          /* msec */
#define BROWSE_FOR 3000    /* msec for which a node's addresses are collected */
#define QUERY_EVERY 10000  /* msec, while alone: a distant switch that comes up causes no link event here */
#define MINUTE 60000

/* clang-format off */
#define CALLS(CALL) \
	CALL(avahi_server_config_init) CALL(avahi_server_config_free) CALL(avahi_server_new) CALL(avahi_server_free) \
	CALL(avahi_server_add) CALL(avahi_s_entry_group_new) CALL(avahi_s_entry_group_reset) CALL(avahi_s_entry_group_commit) \
	CALL(avahi_s_service_browser_new) CALL(avahi_s_service_resolver_new) CALL(avahi_s_service_resolver_free) \
	CALL(avahi_record_new_full) CALL(avahi_record_unref) CALL(avahi_string_list_add) CALL(avahi_strdup) \
	CALL(avahi_server_errno) CALL(avahi_strerror) CALL(avahi_free) CALL(avahi_set_log_function) CALL(avahi_server_dump) \
	CALL(avahi_key_new) CALL(avahi_key_unref) CALL(avahi_s_record_browser_new) CALL(avahi_s_record_browser_free)
/* clang-format on */

/* Process-wide: the library is loaded once, and its log callback has no context argument. */
#define POINTER(name) __typeof__(&(name)) name;
static struct {
	CALLS(POINTER)
} avahi;
static const struct log *logs;

/* Collects the A or AAAA records of one member. Avahi's service resolver returns only one address. */
struct address_browser {
	struct mdns *mdns;
	AvahiSRecordBrowser *browser; /* NULL: unused */
	uint16_t port;
	unsigned found;
	msec until;
};

struct mdns {
	struct mdns_options options;
	AvahiPoll poll;
	uv_timer_t timer;
	AvahiServer *server;       /* publishes; NULL: browse only */
	AvahiServer *browser;      /* NULL: its restart failed */
	msec query_at, cache_check_at;
	AvahiSEntryGroup *group;   /* our records; NULL: browse only */
	char name[NAME_SIZE], instance[RECORD_NAME_SIZE], host[RECORD_NAME_SIZE];
	struct host_link published[LINKS_MAX]; /* the addresses in those records */
	size_t published_count;
	msec slot;                 /* time slot of the current beacon */
	AvahiSServiceResolver *resolver[RESOLVERS_MAX];
	size_t next;               /* index of the oldest resolver */
	msec minute;               /* start of the rate limit window */
	struct address dialled[DIALS_MAX]; /* in that window */
	msec dialled_at[DIALS_MAX];
	size_t dials;
	struct address_browser addresses[2 * RESOLVERS_MAX];
	size_t next_addresses;     /* index of the oldest */
};

static bool load(const char **why)
{
	void *library;

	if (avahi.avahi_server_new)
		return true;
	library = dlopen(LIBRARY, RTLD_NOW | RTLD_LOCAL);
#define FIND(name) \
	if (library && !(*(void **)&avahi.name = dlsym(library, #name))) \
		library = NULL;
	CALLS(FIND)
	if (!library) {
		*why = dlerror();
		avahi.avahi_server_new = NULL;
	}
	return library != NULL;
}

static void on_log(AvahiLogLevel level, const char *text)
{
	(void)level;
	log_event(logs, LOG_DEBUG, (msec)(uv_hrtime() / 1000000), "mdns", "%s", text);
}

/* ---- publishing ---- */

static AvahiRecord *record(const char *name, uint16_t type)
{
	return avahi.avahi_record_new_full(name, AVAHI_DNS_CLASS_IN, type, TTL);
}

/* Takes ownership of the record. */
static void publish(struct mdns *mdns, AvahiIfIndex interface, AvahiPublishFlags flags, AvahiRecord *one)
{
	int failed = avahi.avahi_server_add(mdns->server, mdns->group, interface, AVAHI_PROTO_UNSPEC, flags, one);

	if (failed)
		log_event(mdns->options.log, LOG_WARN, (msec)uv_now(mdns->options.loop), "mdns", "not said: %s",
			avahi.avahi_strerror(failed));
	avahi.avahi_record_unref(one);
}

#define OURS (AVAHI_PUBLISH_UNIQUE | AVAHI_PUBLISH_NO_PROBE)

static void publish_beacon(struct mdns *mdns, AvahiPublishFlags flags)
{
	char text[BEACON_TEXT_SIZE];
	uint8_t nonce[BEACON_NONCE_SIZE];
	AvahiRecord *one;

	key_entropy(nonce, sizeof nonce);
	beacon_make(&mdns->options.network, nonce, mdns->options.bound.port, host_wall(), text);
	mdns->slot = host_wall() / BEACON_SLOT;
	one = record(mdns->instance, AVAHI_DNS_TYPE_TXT);
	one->data.txt.string_list = avahi.avahi_string_list_add(NULL, text);
	publish(mdns, AVAHI_IF_UNSPEC, flags, one);
}

static void publish_service(struct mdns *mdns)
{
	AvahiRecord *one = record(SERVICE ".local", AVAHI_DNS_TYPE_PTR);

	one->ttl = PTR_TTL;
	one->data.ptr.name = avahi.avahi_strdup(mdns->instance);
	publish(mdns, AVAHI_IF_UNSPEC, 0, one);
	one = record(mdns->instance, AVAHI_DNS_TYPE_SRV);
	one->data.srv.port = mdns->options.bound.port;
	one->data.srv.name = avahi.avahi_strdup(mdns->host);
	publish(mdns, AVAHI_IF_UNSPEC, OURS, one);
	publish_beacon(mdns, OURS);
}

static void publish_address(struct mdns *mdns, AvahiIfIndex interface, const struct address *address)
{
	AvahiRecord *one = record(mdns->host, address_is_ipv4(address) ? AVAHI_DNS_TYPE_A : AVAHI_DNS_TYPE_AAAA);

	if (address_is_ipv4(address))
		memcpy(&one->data.a.address, address->ip + 12, 4);
	else
		memcpy(&one->data.aaaa.address, address->ip, 16);
	publish(mdns, interface, OURS | AVAHI_PUBLISH_ALLOW_MULTIPLE, one);
}

/* Replaces all our records. */
static void publish_all(struct mdns *mdns)
{
	avahi.avahi_s_entry_group_reset(mdns->group);
	publish_service(mdns);
	for (size_t i = 0; i < mdns->published_count; i++)
		publish_address(mdns, (AvahiIfIndex)mdns->published[i].index, &mdns->published[i].address);
	avahi.avahi_s_entry_group_commit(mdns->group);
}

/* Reads our addresses into mdns->published. Returns whether they have changed. */
static bool update_links(struct mdns *mdns)
{
	struct host_link link[LINKS_MAX];
	size_t count = host_links(&mdns->options.bound, link, LINKS_MAX);
	bool has_changed = count != mdns->published_count;

	for (size_t i = 0; i < count; i++) {
		has_changed |= link[i].index != mdns->published[i].index ||
			!address_equal(&link[i].address, &mdns->published[i].address);
		mdns->published[i] = link[i];
	}
	mdns->published_count = count;
	return has_changed;
}

/* ---- browsing ---- */

/* An address arrives several times at once, over IPv4 and IPv6 and on each shared interface. It counts once. */
static bool may_dial(struct mdns *mdns, const struct address *address)
{
	msec now = (msec)uv_now(mdns->options.loop);
	size_t at = 0;

	if (now - mdns->minute >= MINUTE) {
		mdns->minute = now;
		mdns->dials = 0;
	}
	while (at < mdns->dials && !address_equal(&mdns->dialled[at], address))
		at++;
	if (at == DIALS_MAX || (at < mdns->dials && now - mdns->dialled_at[at] < BROWSE_FOR))
		return false;
	mdns->dials += at == mdns->dials;
	mdns->dialled[at] = *address;
	mdns->dialled_at[at] = now;
	return true;
}

static void on_address(AvahiSRecordBrowser *browser, AvahiIfIndex interface, AvahiProtocol protocol, AvahiBrowserEvent event,
	AvahiRecord *one, AvahiLookupResultFlags flags, void *self)
{
	struct address_browser *addresses = self;
	struct mdns *mdns = addresses->mdns;
	struct address address = {.port = addresses->port};

	(void)browser, (void)interface, (void)protocol, (void)flags;
	if (event != AVAHI_BROWSER_NEW || addresses->found == HOST_DIALS_MAX)
		return;
	if (one->key->type == AVAHI_DNS_TYPE_A)
		address_set_ipv4(&address, &one->data.a.address);
	else if (one->key->type == AVAHI_DNS_TYPE_AAAA)
		memcpy(address.ip, &one->data.aaaa.address, sizeof address.ip);
	else
		return;
	/* An attacker may replay a member's beacon with the address of a third party. */
	if (!host_is_near(&address))
		return;
	addresses->found++;
	if (may_dial(mdns, &address))
		mdns->options.found(mdns->options.self, &address);
}

static void stop_addresses(struct address_browser *addresses)
{
	if (addresses->browser)
		avahi.avahi_s_record_browser_free(addresses->browser);
	addresses->browser = NULL;
}

static void browse_addresses(struct mdns *mdns, AvahiIfIndex interface, AvahiProtocol protocol, const char *host, uint16_t port)
{
	static const uint16_t type[] = {AVAHI_DNS_TYPE_A, AVAHI_DNS_TYPE_AAAA};

	for (size_t i = 0; i < sizeof type / sizeof *type; i++) {
		struct address_browser *addresses = &mdns->addresses[mdns->next_addresses++ % ((size_t)2 * RESOLVERS_MAX)];
		AvahiKey *key = avahi.avahi_key_new(host, AVAHI_DNS_CLASS_IN, type[i]);

		if (!key)
			return;
		stop_addresses(addresses);
		*addresses = (struct address_browser){.mdns = mdns,
			.port = port,
			.until = (msec)uv_now(mdns->options.loop) + BROWSE_FOR};
		addresses->browser = avahi.avahi_s_record_browser_new(mdns->browser, interface, protocol, key,
			AVAHI_LOOKUP_USE_MULTICAST, on_address, addresses);
		avahi.avahi_key_unref(key);
	}
}

static bool is_member(const struct mdns *mdns, const AvahiStringList *text, uint16_t port)
{
	for (; text; text = text->next)
		if (beacon_is_valid(&mdns->options.network, bytes_of(text->text, text->size), port, host_wall()))
			return true;
	return false;
}

static void on_resolved(AvahiSServiceResolver *resolver, AvahiIfIndex interface, AvahiProtocol protocol,
	AvahiResolverEvent event, const char *name, const char *type, const char *domain, const char *host,
	const AvahiAddress *at, uint16_t port, AvahiStringList *text, AvahiLookupResultFlags flags, void *self)
{
	struct mdns *mdns = self;

	(void)name, (void)type, (void)domain, (void)at, (void)flags;
	for (size_t i = 0; i < RESOLVERS_MAX; i++)
		if (mdns->resolver[i] == resolver)
			mdns->resolver[i] = NULL;
	if (event == AVAHI_RESOLVER_FOUND && is_member(mdns, text, port))
		browse_addresses(mdns, interface, protocol, host, port);
	avahi.avahi_s_service_resolver_free(resolver);
}

static void on_browsed(AvahiSServiceBrowser *browser, AvahiIfIndex interface, AvahiProtocol protocol, AvahiBrowserEvent event,
	const char *name, const char *type, const char *domain, AvahiLookupResultFlags flags, void *self)
{
	struct mdns *mdns = self;
	AvahiSServiceResolver **slot = &mdns->resolver[mdns->next];

	(void)browser, (void)flags;
	if (event != AVAHI_BROWSER_NEW || strcmp(name, mdns->name) == 0)
		return;
	if (*slot)
		avahi.avahi_s_service_resolver_free(*slot);
	*slot = avahi.avahi_s_service_resolver_new(mdns->browser, interface, protocol, name, type, domain, AVAHI_PROTO_UNSPEC,
		AVAHI_LOOKUP_NO_ADDRESS, on_resolved, mdns);
	mdns->next = (mdns->next + 1) % RESOLVERS_MAX;
}

/* ---- opening and closing ---- */

static AvahiServer *start(struct mdns *mdns, int *error)
{
	AvahiServerConfig config;
	AvahiServer *server;

	avahi.avahi_server_config_init(&config);
	avahi.avahi_free(config.host_name);
	config.host_name = avahi.avahi_strdup(mdns->name);   /* the default could leak the system's host name */
	config.publish_hinfo = config.publish_addresses = config.publish_workstation = config.publish_domain = 0;
	config.enable_wide_area = 0;
	config.use_iff_running = 1; /* announce and query when a link comes up (RFC 6762, section 8) */
	config.n_cache_entries_max = CACHE_MAX;
	config.deny_interfaces = avahi.avahi_string_list_add(config.deny_interfaces, "lo");
	server = avahi.avahi_server_new(&mdns->poll, &config, NULL, NULL, error); /* no callback: our names cannot conflict */
	avahi.avahi_server_config_free(&config);
	return server;
}

static bool start_publishing(struct mdns *mdns, int *error)
{
	mdns->server = start(mdns, error);
	if (!mdns->server)
		return false;
	mdns->group = avahi.avahi_s_entry_group_new(mdns->server, NULL, NULL);
	if (!mdns->group) {
		*error = avahi.avahi_server_errno(mdns->server);
		return false;
	}
	(void)update_links(mdns);
	publish_all(mdns);
	return true;
}

static bool start_browsing(struct mdns *mdns, int *error)
{
	mdns->query_at = (msec)uv_now(mdns->options.loop) + QUERY_EVERY;
	mdns->browser = start(mdns, error);
	if (!mdns->browser)
		return false;
	if (avahi.avahi_s_service_browser_new(mdns->browser, AVAHI_IF_UNSPEC, AVAHI_PROTO_UNSPEC, SERVICE, "local", 0,
		    on_browsed, mdns))
		return true;
	*error = avahi.avahi_server_errno(mdns->browser);
	return false;
}

static void stop_browsing(struct mdns *mdns)
{
	if (mdns->browser)
		avahi.avahi_server_free(mdns->browser); /* also frees its browsers and resolvers */
	mdns->browser = NULL;
	memset(mdns->resolver, 0, sizeof mdns->resolver);
	memset(mdns->addresses, 0, sizeof mdns->addresses);
}

/* The dump has a line for each record, and a comment line before the cache of each interface. */
static void count_record(const char *line, void *self)
{
	size_t *count = self;

	if (*count < CACHE_MAX - CACHE_SPARE)
		*count = *line == ';' ? 0 : *count + 1;
}

static bool needs_new_browser(struct mdns *mdns, msec now)
{
	size_t count = 0;

	if (now < mdns->query_at || !mdns->options.is_alone)
		return false;
	if (!mdns->browser || mdns->options.is_alone(mdns->options.self))
		return true;
	if (now < mdns->cache_check_at)
		return false;
	mdns->cache_check_at = now + QUERY_EVERY;
	(void)avahi.avahi_server_dump(mdns->browser, count_record, &count);
	if (count < CACHE_MAX - CACHE_SPARE)
		return false;
	log_event(mdns->options.log, LOG_DEBUG, now, "mdns", "clearing the full cache");
	return true;
}

static void on_tick(uv_timer_t *timer)
{
	struct mdns *mdns = timer->data;
	msec now = (msec)uv_now(mdns->options.loop);
	int error = 0;

	mdns_refresh(mdns);
	for (size_t i = 0; i < (size_t)2 * RESOLVERS_MAX; i++)
		if (now >= mdns->addresses[i].until)
			stop_addresses(&mdns->addresses[i]);
	if (!needs_new_browser(mdns, now))
		return;
	stop_browsing(mdns);
	if (!start_browsing(mdns, &error))
		log_event(mdns->options.log, LOG_WARN, now, "mdns", "cannot browse: %s", avahi.avahi_strerror(error));
}

struct mdns *mdns_open(const struct mdns_options *options, const char **why)
{
	struct mdns *mdns;
	uint8_t random[NAME_SIZE / 2];
	int error = 0;

	if (!load(why))
		return NULL;
	mdns = memory_new(sizeof *mdns);
	mdns->options = *options;
	mdns->poll = avahi_loop(options->loop);
	logs = options->log;
	avahi.avahi_set_log_function(on_log);
	key_entropy(random, sizeof random);
	bytes_put_hex(mdns->name, bytes_of(random, sizeof random));
	snprintf(mdns->instance, sizeof mdns->instance, "%s." SERVICE ".local", mdns->name);
	snprintf(mdns->host, sizeof mdns->host, "%s.local", mdns->name);
	uv_timer_init(options->loop, &mdns->timer);
	mdns->timer.data = mdns;
	if ((!options->browse_only && !start_publishing(mdns, &error)) || !start_browsing(mdns, &error)) {
		*why = avahi.avahi_strerror(error);
		mdns_close(mdns);
		return NULL;
	}
	uv_timer_start(&mdns->timer, on_tick, TICK, TICK);
	return mdns;
}

void mdns_refresh(struct mdns *mdns)
{
	if (!mdns->group)
		return;
	if (update_links(mdns))
		publish_all(mdns);
	else if (mdns->slot != host_wall() / BEACON_SLOT)
		publish_beacon(mdns, OURS | AVAHI_PUBLISH_UPDATE);
}

void mdns_close(struct mdns *mdns)
{
	if (!mdns)
		return;
	stop_browsing(mdns);
	if (mdns->server)
		avahi.avahi_server_free(mdns->server); /* also frees its group */
	if (logs == mdns->options.log)
		logs = NULL; /* another node of this process may still use libavahi */
	uv_close((uv_handle_t *)&mdns->timer, handle_owner_free);
}

/* ---- one-shot search ---- */

#define SEARCH_TIMEOUT 2000 /* msec; a responder waits at least a second before it repeats a record */

struct mdns_results {
	struct address *out;
	size_t most, count;
};

static void on_found(void *self, const struct address *at)
{
	struct mdns_results *mdns_results = self;

	for (size_t i = 0; i < mdns_results->count; i++)
		if (address_equal(&mdns_results->out[i], at))
			return;
	if (mdns_results->count < mdns_results->most)
		mdns_results->out[mdns_results->count++] = *at;
}

static void on_timeout(uv_timer_t *timer)
{
	uv_stop(timer->loop);
}

size_t mdns_search(const struct id *network, const struct address *bound, struct address *out, size_t most, const char **why)
{
	struct mdns_results mdns_results = {.out = out, .most = most};
	uv_loop_t loop;
	const struct mdns_options options = {.loop = &loop,
		.network = *network,
		.bound = *bound,
		.browse_only = true,
		.found = on_found,
		.self = &mdns_results};
	uv_timer_t timer;
	struct mdns *mdns;

	needs_loop(&loop);
	uv_timer_init(&loop, &timer);
	uv_timer_start(&timer, on_timeout, SEARCH_TIMEOUT, 0);
	mdns = mdns_open(&options, why);
	if (mdns)
		uv_run(&loop, UV_RUN_DEFAULT);
	else
		mdns_results.count = SIZE_MAX;
	mdns_close(mdns);
	uv_close((uv_handle_t *)&timer, NULL);
	uv_run(&loop, UV_RUN_DEFAULT);
	uv_loop_close(&loop);
	return mdns_results.count;
}
