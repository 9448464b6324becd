/*
 * resolve.c - see resolve.h.
 *
 * A resolver looks up the hosts of one peer, one after the other. A lookup cannot be stopped, and takes many seconds
 * if the name server does not answer. A program that wants to exit must not wait for that. So every lookup has its
 * own thread, which is abandoned if the resolver is cancelled.
 */
#include "io/locate/resolve.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include <uv.h>

#include "core/base/backoff.h"
#include "core/base/check.h"
#include "core/base/crypto.h"
#include "core/base/memory.h"
#include "core/base/rng.h"
#include "core/base/time.h"
#include "io/keys/key.h"
#include "io/local/local.h"
#include "io/os/async_job.h"
#include "io/os/needs.h"

#define HOST_SIZE 256
#define DEFAULT_PORT ":6677"
#define LABEL_MAX 63   /* bytes between two dots of a host name */

static const struct backoff retry_backoff = {.min = 1000, .max = 3000, .growth_percent = 50};

struct address_set {
	struct address *address;     /* in the order of the answer */
	size_t count, capacity;
};

struct resolver {
	uv_timer_t timer;
	struct async_job *job;       /* the lookup under way, or NULL */
	const char *text;
	const char *host;            /* the one being looked up; points into text */
	struct dial dial;
	struct address_set found;    /* so far, in the lookup under way */
	struct address_set last;     /* of the last successful one */
	const struct resolve_ops *ops;
	void *self;
	msec retry;
	msec refresh;                /* looked up again so long after an answer; 0: only when asked to */
	bool is_busy;                /* a lookup is under way, or waits for its retry */
};

/* The work of one thread, which owns this. */
struct lookup {
	char host[HOST_SIZE];
	char port[8];
	struct resolver *resolver;   /* used only on the loop */
	int status;                  /* 0 or libuv's error */
	struct address_set found;
};

static void ask(struct resolver *resolver);

/* Splits "host:port", which ends at a comma or at the end of the text. */
static bool split_host(const char *text, char host[HOST_SIZE], char port[8])
{
	size_t size = strcspn(text, ",");
	const char *colon = memrchr(text, ':', size);
	size_t host_size, port_size;

	if (!colon)
		return false;
	host_size = (size_t)(colon - text);
	port_size = size - host_size - 1;
	if (port_size == 0 || port_size > 5 || strspn(colon + 1, "0123456789") < port_size ||
			strtoul(colon + 1, NULL, 10) > UINT16_MAX)
		return false;   /* getaddrinfo would take a port modulo 65536 */
	if (host_size >= 2 && text[0] == '[' && text[host_size - 1] == ']') {
		text++;
		host_size -= 2;
	} else if (text[0] == '[' || memchr(text, ':', host_size)) {
		return false;
	}
	if (host_size == 0 || host_size >= HOST_SIZE || !bytes_are_utf8(bytes_of(text, host_size)))
		return false;
	memcpy(host, text, host_size);
	host[host_size] = '\0';
	memcpy(port, colon + 1, port_size);
	port[port_size] = '\0';
	return true;
}

static void add_address(struct address_set *set, const struct address *address)
{
	if (set->count == RESOLVE_ADDRESSES_MAX)
		return;
	for (size_t i = 0; i < set->count; i++)
		if (address_equal(&set->address[i], address))
			return;
	set->address = memory_grow(set->address, &set->capacity, set->count + 1, sizeof *set->address);
	set->address[set->count++] = *address;
}

static void take_addresses(const struct addrinfo *found, struct address_set *set)
{
	for (; found; found = found->ai_next) {
		struct address address = {.port = 0};

		if (found->ai_family == AF_INET) {
			struct sockaddr_in in;

			memcpy(&in, found->ai_addr, sizeof in);
			address_set_ipv4(&address, &in.sin_addr);
			address.port = ntohs(in.sin_port);
			add_address(set, &address);
		} else if (found->ai_family == AF_INET6) {
			struct sockaddr_in6 in6;

			memcpy(&in6, found->ai_addr, sizeof in6);
			if (IN6_IS_ADDR_LINKLOCAL(&in6.sin6_addr))
				continue;   /* as names of .local have them; without an interface they lead nowhere */
			memcpy(address.ip, &in6.sin6_addr, 16);
			address.port = ntohs(in6.sin6_port);
			add_address(set, &address);
		}
	}
}

/* Runs in its own thread, on its own loop. Without a callback, uv_getaddrinfo blocks until it has the answer. */
static void look_up(void *context)
{
	const struct addrinfo hints = {.ai_family = AF_UNSPEC, .ai_socktype = SOCK_DGRAM};
	struct lookup *lookup = context;
	uv_getaddrinfo_t request;
	uv_loop_t loop;

	lookup->status = uv_loop_init(&loop);
	if (lookup->status == 0) {
		lookup->status = uv_getaddrinfo(&loop, &request, NULL, lookup->host, lookup->port, &hints);
		if (lookup->status == 0) {
			take_addresses(request.addrinfo, &lookup->found);
			uv_freeaddrinfo(request.addrinfo);
		}
		uv_loop_close(&loop);
	}
}

/* Looks up the hosts of the text, from the first one on. */
static void begin(struct resolver *resolver)
{
	const char *at = strchr(resolver->text, '@');

	resolver->is_busy = true;
	resolver->host = at ? at + 1 : resolver->text;
	resolver->found.count = 0;
	ask(resolver);
}

static void on_retry(uv_timer_t *timer)
{
	begin(timer->data);
}

static void accept_found(struct resolver *resolver)
{
	const struct address_set found = resolver->found;
	struct dial *dial = &resolver->dial;
	struct rng rng;
	uint64_t seed;

	resolver->found = resolver->last;
	resolver->last = found;
	key_entropy(&seed, sizeof seed);
	rng_init(&rng, seed);
	dial->count = 0;
	for (size_t i = 0; i < found.count; i++)
		if (rng_below(&rng, found.count - i) < DIAL_ADDRESSES_MAX - dial->count)
			dial->address[dial->count++] = found.address[i];
}

static void free_lookup(void *self)
{
	struct lookup *lookup = self;

	memory_free(lookup->found.address);
	memory_free(lookup);
}

/* Goes on to the next host of the text, or reports the outcome. */
static void go_on(struct resolver *resolver, int status)
{
	resolver->host += strcspn(resolver->host, ",");
	if (*resolver->host == ',') {
		resolver->host++;
		ask(resolver);
	} else if (resolver->found.count > 0) {
		accept_found(resolver);
		resolver->is_busy = false;
		resolver->retry = retry_backoff.min;
		if (resolver->refresh > 0)
			uv_timer_start(&resolver->timer, on_retry, (uint64_t)resolver->refresh, 0);
		resolver->ops->resolved(resolver->self, &resolver->dial);
	} else {
		resolver->ops->failed(resolver->self, resolver->text, status == 0 ? "it has only link-local IPv6 addresses, which are not supported" : uv_strerror(status));
		uv_timer_start(&resolver->timer, on_retry, (uint64_t)resolver->retry, 0);
		resolver->retry = backoff_next(&retry_backoff, resolver->retry);
	}
}

static void on_answer(void *self)
{
	struct lookup *lookup = self;
	struct resolver *resolver = lookup->resolver;
	int status = lookup->status;

	resolver->job = NULL;
	for (size_t i = 0; i < lookup->found.count; i++)
		add_address(&resolver->found, &lookup->found.address[i]);
	free_lookup(lookup);
	go_on(resolver, status);
}

/* The thread blocks all signals, which leaves them to the threads that handle them. */
static void ask(struct resolver *resolver)
{
	static const struct async_job_ops ops = {.run = look_up, .done = on_answer, .drop = free_lookup};
	struct lookup *lookup = memory_new(sizeof *lookup);
	bool whole = split_host(resolver->host, lookup->host, lookup->port);
	sigset_t all, before;

	ASSERT(whole);   /* checked by resolve_peer */
	lookup->resolver = resolver;
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	resolver->job = async_job_start(resolver->timer.loop, &ops, lookup);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	if (!resolver->job) {
		lookup->status = -errno;
		on_answer(lookup);
	}
}

static enum error check_hosts(const char *text)
{
	char host[HOST_SIZE], port[8];

	for (;; text++) {
		if (!split_host(text, host, port))
			return ERROR_BAD_TEXT;
		text += strcspn(text, ",");
		if (*text == '\0')
			return OK;
	}
}

/* Parses [PEERID@]HOST:PORT[,HOST:PORT...], and stores the id if there is one. */
static enum error parse_named(const char *text, struct id *peer)
{
	const char *at = strchr(text, '@');

	if (at) {
		char hex[ID_TEXT_SIZE] = "";

		if (at - text != ID_TEXT_SIZE - 1)
			return ERROR_BAD_TEXT;
		memcpy(hex, text, ID_TEXT_SIZE - 1);
		if (id_from_hex(hex, peer) != OK || !crypto_key_is_usable(peer))
			return ERROR_BAD_TEXT;
	}
	return check_hosts(at ? at + 1 : text);
}

bool resolve_accepts(const char *text)
{
	struct dial dial = {0};

	return local_parse_token(text, &dial) == OK || parse_named(text, &dial.peer) == OK;
}

/* A port or a peer id alone is no host. */
static bool is_host(const char *text)
{
	size_t size = strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.");

	if (text[0] == '[')
		return text[strlen(text) - 1] == ']';
	return text[size] == '\0' && text[0] != '-' && strspn(text, "0123456789") < size && strcspn(text, ".") <= LABEL_MAX;
}

char *resolve_add_port(char *text)
{
	const char *at = strchr(text, '@');
	size_t size = strlen(text);

	if (!is_host(at ? at + 1 : text))
		return text;
	text = memory_resize(text, size + sizeof DEFAULT_PORT);
	memcpy(text + size, DEFAULT_PORT, sizeof DEFAULT_PORT);
	if (!resolve_accepts(text))
		text[size] = '\0';
	return text;
}

enum error resolve_peer(uv_loop_t *loop, const char *text, const struct resolve_ops *ops, void *self, struct resolver **out)
{
	struct resolver *resolver;
	struct dial dial = {0};

	*out = NULL;
	if (local_parse_token(text, &dial) == OK) {
		ops->resolved(self, &dial);
		return OK;
	}
	if (parse_named(text, &dial.peer) != OK)
		return ERROR_BAD_TEXT;
	resolver = memory_new(sizeof *resolver);
	*resolver = (struct resolver){.text = text, .dial = dial, .ops = ops, .self = self, .retry = retry_backoff.min};
	uv_timer_init(loop, &resolver->timer);
	resolver->timer.data = resolver;
	begin(resolver);
	*out = resolver;
	return OK;
}

void resolve_every(struct resolver *resolver, msec interval)
{
	resolver->refresh = interval;
}

const struct address *resolve_addresses(const struct resolver *resolver, size_t *count)
{
	*count = resolver->last.count;
	return resolver->last.address;
}

void resolve_again(struct resolver *resolver)
{
	if (!resolver->is_busy)
		begin(resolver);
}

static void on_closed(uv_handle_t *handle)
{
	struct resolver *resolver = handle->data;

	memory_free(resolver->found.address);
	memory_free(resolver->last.address);
	memory_free(resolver);
}

void resolve_cancel(struct resolver *resolver)
{
	if (!resolver)
		return;
	async_job_abandon(resolver->job);
	uv_close((uv_handle_t *)&resolver->timer, on_closed);
}

/* ---- one-shot search ---- */

struct search_outcome {
	struct dial dial;
	const char *why;
};

static void on_search_resolved(void *self, const struct dial *dial)
{
	((struct search_outcome *)self)->dial = *dial;
}

static void on_search_failed(void *self, const char *peer, const char *reason)
{
	(void)peer;
	((struct search_outcome *)self)->why = reason;
}

static void on_search_timeout(uv_timer_t *timer)
{
	((struct search_outcome *)timer->data)->why = "the name server does not respond";
	uv_stop(timer->loop);
}

struct resolve_search resolve_search(const char *text, msec timeout)
{
	static const struct resolve_ops ops = {on_search_resolved, on_search_failed};
	struct resolve_search result = {.count = 0};
	struct search_outcome search = {.why = NULL};
	const struct address *address = search.dial.address;
	struct resolver *resolver;
	uv_timer_t timer;
	uv_loop_t loop;

	needs_loop(&loop);
	uv_timer_init(&loop, &timer);
	timer.data = &search;
	uv_timer_start(&timer, on_search_timeout, (uint64_t)timeout, 0);
	if (resolve_peer(&loop, text, &ops, &search, &resolver) != OK)
		search.why = "it is not [PEERID@]HOST:PORT";
	while (search.dial.count == 0 && !search.why)
		uv_run(&loop, UV_RUN_ONCE);
	result.peer = search.dial.peer;
	result.count = search.dial.count;
	if (resolver && result.count > 0)
		address = resolve_addresses(resolver, &result.count);
	result.address = memory_copy(address, result.count * sizeof *address);
	result.why = search.why;
	resolve_cancel(resolver);
	uv_close((uv_handle_t *)&timer, NULL);
	uv_run(&loop, UV_RUN_DEFAULT);
	uv_loop_close(&loop);
	return result;
}
