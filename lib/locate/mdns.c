/*
 * mdns.c - see mdns.h.
 *
 * A node publishes these records:
 *
 *     _mosaik._udp.local            PTR  NAME._mosaik._udp.local
 *     NAME._mosaik._udp.local       SRV  NAME.local, our port        TXT  a beacon, renewed in each time slot
 *     NAME.local                    A or AAAA, one address per interface
 *
 * NAME is random, so no conflict probing is needed. Neither the host name nor the operating system is published.
 */
#include "locate/mdns.h"

#include <arpa/inet.h>
#include <avahi-common/error.h>
#include <avahi-common/malloc.h>
#include <avahi-core/core.h>
#include <avahi-core/log.h>
#include <avahi-core/lookup.h>
#include <avahi-core/publish.h>
#include <dlfcn.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

#include "base/memory.h"
#include "net/sockaddr.h"
#include "locate/avahi_loop.h"
#include "os/host.h"
#include "keys/key.h"
#include "os/needs.h"
#include "wire/beacon.h"

#define LIBRARY "libavahi-core.so.7"
#define SERVICE "_mosaik._udp"
#define NAME_SIZE 13             /* 48 random bits in hex */
#define RECORD_NAME_SIZE 64
#define TTL 120                  /* seconds; RFC 6762 section 10, for host names */
#define RESOLVERS_MAX 16         /* LAN input is untrusted and may be a flood */
#define CACHE_MAX 256            /* records per interface */
#define DIALS_MAX 8              /* per minute */
#define MINUTE 60000

/* clang-format off */
#define CALLS(CALL) \
	CALL(avahi_server_config_init) CALL(avahi_server_config_free) CALL(avahi_server_new) CALL(avahi_server_free) CALL(avahi_server_add) \
	CALL(avahi_s_entry_group_new) CALL(avahi_s_entry_group_reset) CALL(avahi_s_entry_group_commit) \
	CALL(avahi_s_service_browser_new) CALL(avahi_s_service_resolver_new) CALL(avahi_s_service_resolver_free) \
	CALL(avahi_record_new_full) CALL(avahi_record_unref) CALL(avahi_string_list_add) CALL(avahi_strdup) CALL(avahi_strerror) \
	CALL(avahi_free) CALL(avahi_set_log_function)
/* clang-format on */

/* Process-wide: the library is loaded once, and its log callback has no context argument. */
#define POINTER(name) __typeof__(&(name)) name;
static struct {
	CALLS(POINTER)
} avahi;
static const struct log *logs;

struct lan {
	struct lan_options options;
	AvahiPoll poll;
	AvahiServer *server;
	AvahiSEntryGroup *group;     /* our records; NULL: browse only */
	char name[NAME_SIZE];
	struct dial said;            /* the addresses in those records */
	msec slot;                   /* time slot of the current beacon */
	AvahiSServiceResolver *resolver[RESOLVERS_MAX];
	size_t next;                 /* index of the oldest resolver */
	msec minute;                 /* start of the rate limit window */
	unsigned dials;              /* in that window */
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
static void say(struct lan *lan, AvahiIfIndex interface, AvahiPublishFlags flags, AvahiRecord *one)
{
	int failed = avahi.avahi_server_add(lan->server, lan->group, interface, AVAHI_PROTO_UNSPEC, flags, one);

	if (failed)
		log_event(lan->options.log, LOG_WARN, (msec)uv_now(lan->options.loop), "mdns", "not said: %s",
			avahi.avahi_strerror(failed));
	avahi.avahi_record_unref(one);
}

#define OURS (AVAHI_PUBLISH_UNIQUE | AVAHI_PUBLISH_NO_PROBE)

static void say_beacon(struct lan *lan, AvahiPublishFlags flags)
{
	char instance[RECORD_NAME_SIZE], text[BEACON_TEXT_SIZE];
	uint8_t nonce[BEACON_NONCE_SIZE];
	AvahiRecord *one;

	key_entropy(nonce, sizeof nonce);
	beacon_make(&lan->options.network, nonce, lan->options.bound.port, host_wall(), text);
	lan->slot = host_wall() / BEACON_SLOT;
	snprintf(instance, sizeof instance, "%s." SERVICE ".local", lan->name);
	one = record(instance, AVAHI_DNS_TYPE_TXT);
	one->data.txt.string_list = avahi.avahi_string_list_add(NULL, text);
	say(lan, AVAHI_IF_UNSPEC, flags, one);
}

static void say_service(struct lan *lan)
{
	char instance[RECORD_NAME_SIZE], host[RECORD_NAME_SIZE];
	AvahiRecord *one = record(SERVICE ".local", AVAHI_DNS_TYPE_PTR);

	snprintf(instance, sizeof instance, "%s." SERVICE ".local", lan->name);
	snprintf(host, sizeof host, "%s.local", lan->name);
	one->data.ptr.name = avahi.avahi_strdup(instance);
	say(lan, AVAHI_IF_UNSPEC, 0, one);
	one = record(instance, AVAHI_DNS_TYPE_SRV);
	one->data.srv.port = lan->options.bound.port;
	one->data.srv.name = avahi.avahi_strdup(host);
	say(lan, AVAHI_IF_UNSPEC, OURS, one);
	say_beacon(lan, OURS);
}

static void say_address(struct lan *lan, AvahiIfIndex interface, const struct address *address)
{
	char host[RECORD_NAME_SIZE];
	AvahiRecord *one;

	snprintf(host, sizeof host, "%s.local", lan->name);
	one = record(host, address_is_ipv4(address) ? AVAHI_DNS_TYPE_A : AVAHI_DNS_TYPE_AAAA);
	if (address_is_ipv4(address))
		memcpy(&one->data.a.address, address->ip + 12, 4);
	else
		memcpy(&one->data.aaaa.address, address->ip, 16);
	say(lan, interface, OURS, one);
}

/* Replaces all our records. */
static void say_all(struct lan *lan)
{
	struct host_link link[DIAL_ADDRESSES_MAX];
	size_t count = host_links(&lan->options.bound, link, DIAL_ADDRESSES_MAX);

	avahi.avahi_s_entry_group_reset(lan->group);
	say_service(lan);
	for (size_t i = 0; i < count; i++) {
		size_t first = 0;

		while (link[first].index != link[i].index)
			first++;
		if (first == i)   /* one address per interface is enough */
			say_address(lan, (AvahiIfIndex)link[i].index, &link[i].address);
	}
	avahi.avahi_s_entry_group_commit(lan->group);
}

/* ---- browsing ---- */

static bool may_dial(struct lan *lan)
{
	msec now = (msec)uv_now(lan->options.loop);

	if (now - lan->minute >= MINUTE) {
		lan->minute = now;
		lan->dials = 0;
	}
	return lan->dials++ < DIALS_MAX;
}

static bool is_member(const struct lan *lan, const AvahiStringList *text, uint16_t port)
{
	for (; text; text = text->next)
		if (beacon_is_good(&lan->options.network, bytes_of(text->text, text->size), port, host_wall()))
			return true;
	return false;
}

static void on_resolved(AvahiSServiceResolver *resolver, AvahiIfIndex interface, AvahiProtocol protocol,
	AvahiResolverEvent event, const char *name, const char *type, const char *domain, const char *host,
	const AvahiAddress *at, uint16_t port, AvahiStringList *text, AvahiLookupResultFlags flags, void *self)
{
	struct lan *lan = self;
	struct address address = {.port = port};

	(void)interface, (void)protocol, (void)name, (void)type, (void)domain, (void)host, (void)flags;
	for (size_t i = 0; i < RESOLVERS_MAX; i++)
		if (lan->resolver[i] == resolver)
			lan->resolver[i] = NULL;
	if (event == AVAHI_RESOLVER_FOUND && is_member(lan, text, port)) {
		if (at->proto == AVAHI_PROTO_INET)
			address_set_ipv4(&address, &at->data.ipv4);
		else
			memcpy(address.ip, &at->data.ipv6, sizeof address.ip);
		/* An attacker may replay a member's beacon with the address of a third party. */
		if (host_is_near(&address) && may_dial(lan))
			lan->options.found(lan->options.self, &address);
	}
	avahi.avahi_s_service_resolver_free(resolver);
}

static void on_browsed(AvahiSServiceBrowser *browser, AvahiIfIndex interface, AvahiProtocol protocol, AvahiBrowserEvent event,
	const char *name, const char *type, const char *domain, AvahiLookupResultFlags flags, void *self)
{
	struct lan *lan = self;
	AvahiSServiceResolver **place = &lan->resolver[lan->next];

	(void)browser;
	if (event != AVAHI_BROWSER_NEW || (flags & AVAHI_LOOKUP_RESULT_LOCAL))
		return;
	if (*place)
		avahi.avahi_s_service_resolver_free(*place);
	*place = avahi.avahi_s_service_resolver_new(lan->server, interface, protocol, name, type, domain, AVAHI_PROTO_UNSPEC, 0,
		on_resolved, lan);
	lan->next = (lan->next + 1) % RESOLVERS_MAX;
}

/* ---- opening and closing ---- */

static void on_server(AvahiServer *server, AvahiServerState state, void *self)
{
	(void)server, (void)state, (void)self;   /* the server has no names that can conflict */
}

static void on_group(AvahiServer *server, AvahiSEntryGroup *group, AvahiEntryGroupState state, void *self)
{
	(void)server, (void)group, (void)state, (void)self;
}

static AvahiServer *start(struct lan *lan, int *error)
{
	AvahiServerConfig config;
	AvahiServer *server;

	avahi.avahi_server_config_init(&config);
	avahi.avahi_free(config.host_name);
	config.host_name = avahi.avahi_strdup(lan->name);   /* the default could leak the system's host name */
	config.publish_hinfo = config.publish_addresses = config.publish_workstation = config.publish_domain = 0;
	config.enable_wide_area = 0;
	config.n_cache_entries_max = CACHE_MAX;
	config.deny_interfaces = avahi.avahi_string_list_add(config.deny_interfaces, "lo");
	server = avahi.avahi_server_new(&lan->poll, &config, on_server, lan, error);
	avahi.avahi_server_config_free(&config);
	return server;
}

struct lan *lan_open(const struct lan_options *options, const char **why)
{
	struct lan *lan;
	uint8_t random[NAME_SIZE / 2];
	int error = 0;

	if (!load(why))
		return NULL;
	lan = memory_new(sizeof *lan);
	lan->options = *options;
	lan->poll = avahi_loop(options->loop);
	logs = options->log;
	avahi.avahi_set_log_function(on_log);
	key_entropy(random, sizeof random);
	for (size_t i = 0; i < sizeof random; i++)
		snprintf(lan->name + 2 * i, 3, "%02x", random[i]);
	lan->server = start(lan, &error);
	if (!lan->server) {
		*why = avahi.avahi_strerror(error);
		memory_free(lan);
		return NULL;
	}
	if (!options->is_silent)
		lan->group = avahi.avahi_s_entry_group_new(lan->server, on_group, lan);
	avahi.avahi_s_service_browser_new(lan->server, AVAHI_IF_UNSPEC, AVAHI_PROTO_UNSPEC, SERVICE, "local", 0, on_browsed,
		lan);
	lan_refresh(lan);
	return lan;
}

void lan_refresh(struct lan *lan)
{
	struct dial now = {.count = 0};

	if (!lan->group)
		return;
	host_list(&lan->options.bound, &now);
	if (lan->said.count == 0 || !dial_equal(&now, &lan->said))
		say_all(lan);
	else if (lan->slot != host_wall() / BEACON_SLOT)
		say_beacon(lan, OURS | AVAHI_PUBLISH_UPDATE);
	lan->said = now;
}

void lan_close(struct lan *lan)
{
	if (!lan)
		return;
	avahi.avahi_server_free(lan->server);   /* also frees its group, browser and resolvers */
	if (logs == lan->options.log)
		logs = NULL;   /* another node of this process may still use libavahi */
	memory_free(lan);
}

/* ---- one-shot search ---- */

#define SEARCH 2000              /* msec; a responder waits at least a second before it repeats a record */

struct nearby {
	struct address *out;
	size_t most, count;
};

static void on_found(void *self, const struct address *at)
{
	struct nearby *nearby = self;

	for (size_t i = 0; i < nearby->count; i++)
		if (address_equal(&nearby->out[i], at))
			return;
	if (nearby->count < nearby->most)
		nearby->out[nearby->count++] = *at;
}

static void on_over(uv_timer_t *timer)
{
	uv_stop(timer->loop);
}

size_t lan_search(const struct id *network, const struct address *bound, struct address *out, size_t most, const char **why)
{
	struct nearby nearby = {.out = out, .most = most};
	uv_loop_t loop;
	const struct lan_options options =
		{.loop = &loop, .network = *network, .bound = *bound, .is_silent = true, .found = on_found, .self = &nearby};
	uv_timer_t timer;
	struct lan *lan;

	needs_loop(&loop);
	uv_timer_init(&loop, &timer);
	uv_timer_start(&timer, on_over, SEARCH, 0);
	lan = lan_open(&options, why);
	if (lan)
		uv_run(&loop, UV_RUN_DEFAULT);
	else
		nearby.count = SIZE_MAX;
	lan_close(lan);
	uv_close((uv_handle_t *)&timer, NULL);
	uv_run(&loop, UV_RUN_DEFAULT);
	uv_loop_close(&loop);
	return nearby.count;
}
