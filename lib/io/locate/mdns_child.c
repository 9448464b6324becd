/*
 * mdns_child.c - see mdns_child.h.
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
#include "io/locate/mdns_child.h"

#include <avahi-common/error.h>
#include <avahi-common/malloc.h>
#include <avahi-core/core.h>
#include <avahi-core/log.h>
#include <avahi-core/lookup.h>
#include <avahi-core/publish.h>
#include <dlfcn.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "io/locate/avahi_loop.h"
#include "io/os/file.h"
#include "io/os/host.h"
#include "io/keys/key.h"
#include "io/os/needs.h"

#define LIBRARY "libavahi-core.so.7"
#define SERVICE "_mosaik._udp"
#define NAME_SIZE 13       /* 48 random bits in hex */
#define RECORD_NAME_SIZE 64
#define TTL 120            /* seconds; RFC 6762 section 10, for host names */
#define PTR_TTL 12         /* seconds; see above */
#define RESOLVERS_MAX 16   /* LAN input is untrusted and may be a flood */
#define CACHE_MAX 1024     /* records per interface */
#define CACHE_SPARE 64     /* a cache with less room counts as full */
#define HOST_DIALS_MAX 4   /* addresses of one node, per family */
#define LINKS_MAX 256      /* published addresses */
#define QUERY_EVERY 10000  /* msec, while alone: a distant switch that comes up causes no link event here */

/* clang-format off */
#define CALLS(CALL) \
	CALL(avahi_server_config_init) CALL(avahi_server_config_free) CALL(avahi_server_new) CALL(avahi_server_free) \
	CALL(avahi_server_add) CALL(avahi_s_entry_group_new) CALL(avahi_s_entry_group_reset) CALL(avahi_s_entry_group_commit) \
	CALL(avahi_s_service_browser_new) CALL(avahi_s_service_resolver_new) CALL(avahi_s_service_resolver_free) \
	CALL(avahi_record_new_full) CALL(avahi_record_unref) CALL(avahi_string_list_add) CALL(avahi_strdup) \
	CALL(avahi_server_errno) CALL(avahi_strerror) CALL(avahi_free) CALL(avahi_set_log_function) CALL(avahi_server_dump) \
	CALL(avahi_key_new) CALL(avahi_key_unref) CALL(avahi_s_record_browser_new) CALL(avahi_s_record_browser_free)
/* clang-format on */

#define POINTER(name) typeof(&(name)) name;
static struct {
	CALLS(POINTER)
} avahi;

/* Collects the A or AAAA records of one node. Avahi's service resolver returns only one address. */
struct address_browser {
	AvahiSRecordBrowser *browser; /* NULL: unused */
	struct mdns_event event; /* with the beacon and the port */
	unsigned found;
	msec until;
};

struct mdns_child {
	struct mdns_request request; /* the latest */
	uv_loop_t loop;
	AvahiPoll poll;
	AvahiServer *server;       /* publishes; NULL: browse only */
	AvahiServer *browser;      /* NULL: its restart failed */
	msec query_at, cache_check_at;
	AvahiSEntryGroup *group;   /* our records; NULL: browse only */
	char name[NAME_SIZE], instance[RECORD_NAME_SIZE], host[RECORD_NAME_SIZE];
	struct host_link published[LINKS_MAX]; /* the addresses in those records */
	size_t published_count;
	AvahiSServiceResolver *resolver[RESOLVERS_MAX];
	size_t next;               /* index of the oldest resolver */
	struct address_browser addresses[2 * RESOLVERS_MAX];
	size_t next_addresses;     /* index of the oldest */
};

static bool load(const char **why)
{
	void *library = dlopen(LIBRARY, RTLD_NOW | RTLD_LOCAL);

#define FIND(name) \
	if (library && !(*(void **)&avahi.name = dlsym(library, #name))) \
		library = NULL;
	CALLS(FIND)
	if (!library)
		*why = dlerror();
	return library != NULL;
}

static void send_event(const struct mdns_event *event)
{
	(void)file_write(STDOUT_FILENO, bytes_of(event, sizeof *event));
}

static void send_text(enum mdns_event_kind kind, const char *prefix, const char *text)
{
	struct mdns_event event = {.kind = kind};

	snprintf(event.text, sizeof event.text, "%s%s", prefix, text);
	send_event(&event);
}

static void on_log(AvahiLogLevel level, const char *text)
{
	(void)level;
	send_text(MDNS_DEBUG, "", text);
}

/* ---- publishing ---- */

static AvahiRecord *record(const char *name, uint16_t type)
{
	return avahi.avahi_record_new_full(name, AVAHI_DNS_CLASS_IN, type, TTL);
}

/* Takes ownership of the record. */
static void publish(struct mdns_child *mdns, AvahiIfIndex interface, AvahiPublishFlags flags, AvahiRecord *one)
{
	int failed = avahi.avahi_server_add(mdns->server, mdns->group, interface, AVAHI_PROTO_UNSPEC, flags, one);

	if (failed)
		send_text(MDNS_WARNING, "cannot publish: ", avahi.avahi_strerror(failed));
	avahi.avahi_record_unref(one);
}

#define OURS (AVAHI_PUBLISH_UNIQUE | AVAHI_PUBLISH_NO_PROBE)

static void publish_beacon(struct mdns_child *mdns, AvahiPublishFlags flags)
{
	AvahiRecord *one = record(mdns->instance, AVAHI_DNS_TYPE_TXT);

	one->data.txt.string_list = avahi.avahi_string_list_add(NULL, mdns->request.beacon);
	publish(mdns, AVAHI_IF_UNSPEC, flags, one);
}

static void publish_service(struct mdns_child *mdns)
{
	AvahiRecord *one = record(SERVICE ".local", AVAHI_DNS_TYPE_PTR);

	one->ttl = PTR_TTL;
	one->data.ptr.name = avahi.avahi_strdup(mdns->instance);
	publish(mdns, AVAHI_IF_UNSPEC, 0, one);
	one = record(mdns->instance, AVAHI_DNS_TYPE_SRV);
	one->data.srv.port = mdns->request.bound.port;
	one->data.srv.name = avahi.avahi_strdup(mdns->host);
	publish(mdns, AVAHI_IF_UNSPEC, OURS, one);
	publish_beacon(mdns, OURS);
}

static void publish_address(struct mdns_child *mdns, AvahiIfIndex interface, const struct address *address)
{
	AvahiRecord *one = record(mdns->host, address_is_ipv4(address) ? AVAHI_DNS_TYPE_A : AVAHI_DNS_TYPE_AAAA);

	if (address_is_ipv4(address))
		memcpy(&one->data.a.address, address->ip + 12, 4);
	else
		memcpy(&one->data.aaaa.address, address->ip, 16);
	publish(mdns, interface, OURS | AVAHI_PUBLISH_ALLOW_MULTIPLE, one);
}

/* Replaces all our records. */
static void publish_all(struct mdns_child *mdns)
{
	avahi.avahi_s_entry_group_reset(mdns->group);
	publish_service(mdns);
	for (size_t i = 0; i < mdns->published_count; i++)
		publish_address(mdns, (AvahiIfIndex)mdns->published[i].index, &mdns->published[i].address);
	avahi.avahi_s_entry_group_commit(mdns->group);
}

/* Reads our addresses into mdns->published. Returns whether they have changed. */
static bool update_links(struct mdns_child *mdns)
{
	struct host_link link[LINKS_MAX];
	size_t count = host_links(&mdns->request.bound, link, LINKS_MAX);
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

static void on_address(AvahiSRecordBrowser *browser, AvahiIfIndex interface, AvahiProtocol protocol, AvahiBrowserEvent event,
	AvahiRecord *one, AvahiLookupResultFlags flags, void *self)
{
	struct address_browser *addresses = self;
	struct address address = {.port = addresses->event.address.port};

	(void)browser, (void)interface, (void)protocol, (void)flags;
	if (event != AVAHI_BROWSER_NEW || addresses->found == HOST_DIALS_MAX)
		return;
	if (one->key->type == AVAHI_DNS_TYPE_A)
		address_set_ipv4(&address, &one->data.a.address);
	else if (one->key->type == AVAHI_DNS_TYPE_AAAA)
		memcpy(address.ip, &one->data.aaaa.address, sizeof address.ip);
	else
		return;
	if (!host_is_near(&address))
		return;
	addresses->found++;
	addresses->event.address = address;
	send_event(&addresses->event);
}

static void stop_addresses(struct address_browser *addresses)
{
	if (addresses->browser)
		avahi.avahi_s_record_browser_free(addresses->browser);
	addresses->browser = NULL;
}

static void browse_addresses(struct mdns_child *mdns, AvahiIfIndex interface, AvahiProtocol protocol, const char *host,
	const struct mdns_event *found)
{
	static const uint16_t type[] = {AVAHI_DNS_TYPE_A, AVAHI_DNS_TYPE_AAAA};

	for (size_t i = 0; i < sizeof type / sizeof *type; i++) {
		struct address_browser *addresses = &mdns->addresses[mdns->next_addresses++ % ((size_t)2 * RESOLVERS_MAX)];
		AvahiKey *key = avahi.avahi_key_new(host, AVAHI_DNS_CLASS_IN, type[i]);

		if (!key)
			return;
		stop_addresses(addresses);
		*addresses = (struct address_browser){.event = *found, .until = (msec)uv_now(&mdns->loop) + MDNS_BROWSE_FOR};
		addresses->browser = avahi.avahi_s_record_browser_new(mdns->browser, interface, protocol, key,
			AVAHI_LOOKUP_USE_MULTICAST, on_address, addresses);
		avahi.avahi_key_unref(key);
	}
}

/* Only the parent can verify a beacon. Returns whether the record has a text of that size. */
static bool find_beacon(const AvahiStringList *text, char out[BEACON_TEXT_SIZE])
{
	while (text && text->size != BEACON_TEXT_SIZE - 1)
		text = text->next;
	if (text)
		memcpy(out, text->text, text->size);
	return text != NULL;
}

static void on_resolved(AvahiSServiceResolver *resolver, AvahiIfIndex interface, AvahiProtocol protocol,
	AvahiResolverEvent event, const char *name, const char *type, const char *domain, const char *host,
	const AvahiAddress *at, uint16_t port, AvahiStringList *text, AvahiLookupResultFlags flags, void *self)
{
	struct mdns_child *mdns = self;
	struct mdns_event found = {.kind = MDNS_FOUND, .address.port = port};

	(void)name, (void)type, (void)domain, (void)at, (void)flags;
	for (size_t i = 0; i < RESOLVERS_MAX; i++)
		if (mdns->resolver[i] == resolver)
			mdns->resolver[i] = NULL;
	if (event == AVAHI_RESOLVER_FOUND && find_beacon(text, found.text))
		browse_addresses(mdns, interface, protocol, host, &found);
	avahi.avahi_s_service_resolver_free(resolver);
}

static void on_browsed(AvahiSServiceBrowser *browser, AvahiIfIndex interface, AvahiProtocol protocol, AvahiBrowserEvent event,
	const char *name, const char *type, const char *domain, AvahiLookupResultFlags flags, void *self)
{
	struct mdns_child *mdns = self;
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

static AvahiServer *start(struct mdns_child *mdns, int *error)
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

static bool start_publishing(struct mdns_child *mdns, int *error)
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

static bool start_browsing(struct mdns_child *mdns, int *error)
{
	mdns->query_at = (msec)uv_now(&mdns->loop) + QUERY_EVERY;
	mdns->browser = start(mdns, error);
	if (!mdns->browser)
		return false;
	if (avahi.avahi_s_service_browser_new(mdns->browser, AVAHI_IF_UNSPEC, AVAHI_PROTO_UNSPEC, SERVICE, "local", 0,
		    on_browsed, mdns))
		return true;
	*error = avahi.avahi_server_errno(mdns->browser);
	return false;
}

static void stop_browsing(struct mdns_child *mdns)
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

static bool needs_new_browser(struct mdns_child *mdns, msec now)
{
	size_t count = 0;

	if (now < mdns->query_at)
		return false;
	if (!mdns->browser || mdns->request.is_alone)
		return true;
	if (now < mdns->cache_check_at)
		return false;
	mdns->cache_check_at = now + QUERY_EVERY;
	(void)avahi.avahi_server_dump(mdns->browser, count_record, &count);
	if (count < CACHE_MAX - CACHE_SPARE)
		return false;
	send_text(MDNS_DEBUG, "", "clearing the full cache");
	return true;
}

static void tend_browser(struct mdns_child *mdns)
{
	msec now = (msec)uv_now(&mdns->loop);
	int error = 0;

	for (size_t i = 0; i < (size_t)2 * RESOLVERS_MAX; i++)
		if (now >= mdns->addresses[i].until)
			stop_addresses(&mdns->addresses[i]);
	if (!needs_new_browser(mdns, now))
		return;
	stop_browsing(mdns);
	if (!start_browsing(mdns, &error))
		send_text(MDNS_WARNING, "cannot browse: ", avahi.avahi_strerror(error));
}

static bool read_request(struct mdns_request *out)
{
	return read(STDIN_FILENO, out, sizeof *out) == (ssize_t)sizeof *out && out->beacon[BEACON_TEXT_SIZE - 1] == '\0';
}

static void on_request(uv_poll_t *input, int status, int events)
{
	struct mdns_child *mdns = input->data;
	const struct mdns_request old = mdns->request;

	(void)status, (void)events;
	if (!read_request(&mdns->request)) {
		uv_stop(&mdns->loop);
		return;
	}
	if (mdns->group && update_links(mdns))
		publish_all(mdns);
	else if (mdns->group && strcmp(old.beacon, mdns->request.beacon) != 0)
		publish_beacon(mdns, OURS | AVAHI_PUBLISH_UPDATE);
	tend_browser(mdns);
}

static void on_sigterm(uv_signal_t *watcher, int number)
{
	(void)number;
	uv_stop(watcher->loop);
}

/* Returns NULL, or the cause of a failure. */
static const char *start_avahi(struct mdns_child *mdns)
{
	uint8_t random[NAME_SIZE / 2];
	const char *why = NULL;
	int error = 0;

	if (!load(&why))
		return why;
	mdns->poll = avahi_loop(&mdns->loop);
	avahi.avahi_set_log_function(on_log);
	key_entropy(random, sizeof random);
	bytes_put_hex(mdns->name, bytes_of(random, sizeof random));
	snprintf(mdns->instance, sizeof mdns->instance, "%s." SERVICE ".local", mdns->name);
	snprintf(mdns->host, sizeof mdns->host, "%s.local", mdns->name);
	if ((mdns->request.beacon[0] != '\0' && !start_publishing(mdns, &error)) || !start_browsing(mdns, &error))
		return avahi.avahi_strerror(error);
	return NULL;
}

int mdns_child_main(void)
{
	struct mdns_child mdns = {0};
	uv_poll_t input = {.data = &mdns};
	uv_signal_t sigterm;

	(void)prctl(PR_SET_NAME, "mosaik-mdns");
	(void)signal(SIGPIPE, SIG_IGN);
	needs_loop(&mdns.loop);
	if (!read_request(&mdns.request) || uv_poll_init(&mdns.loop, &input, STDIN_FILENO) != 0)
		return EXIT_FAILURE;
	uv_poll_start(&input, UV_READABLE, on_request);
	uv_signal_init(&mdns.loop, &sigterm);
	uv_signal_start(&sigterm, on_sigterm, SIGTERM);
	const char *why = start_avahi(&mdns);

	if (why)
		send_text(MDNS_FAILED, "", why);
	else
		uv_run(&mdns.loop, UV_RUN_DEFAULT);
	stop_browsing(&mdns);
	if (mdns.server)
		avahi.avahi_server_free(mdns.server); /* withdraws our records from the LAN */
	uv_close((uv_handle_t *)&input, NULL);
	uv_close((uv_handle_t *)&sigterm, NULL);
	uv_run(&mdns.loop, UV_RUN_DEFAULT);
	uv_loop_close(&mdns.loop);
	return why ? EXIT_FAILURE : EXIT_SUCCESS;
}
