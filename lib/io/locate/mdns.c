/*
 * mdns.c - see mdns.h. This is the parent's side: it makes and verifies beacons, limits dials, and restarts the child.
 */
#include "io/locate/mdns.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <uv.h>

#include "core/base/backoff.h"
#include "core/base/memory.h"
#include "io/keys/key.h"
#include "io/locate/mdns_child.h"
#include "io/os/child.h"
#include "io/os/handle_owner.h"
#include "io/os/host.h"
#include "io/os/needs.h"

#define DIALS_MAX 32 /* different addresses per minute */
#define EVENTS_PER_TURN 64
#define TICK 1000 /* msec */
#define STOP_WITHIN 500 /* msec for the child to withdraw our records */
#define MINUTE 60000
#define OWN_FILE "/proc/self/exe"
#define LOADER_FAILED 127 /* the exit status of ld.so */

static const struct backoff restart_backoff = {.min = TICK, .max = MINUTE / 2, .growth_percent = 100};

/* One run of the child. */
struct mdns_run {
	struct mdns *mdns;
	struct child *child;
	int pipes[2]; /* to its stdin, from its stdout */
	uv_poll_t poll;
};

struct mdns {
	struct mdns_options options;
	uv_timer_t timer;
	struct mdns_run *run; /* NULL: the child waits for its restart */
	msec started_at, restart_delay; /* the delay counts from the last start; MSEC_NEVER: the child cannot start */
	bool has_warned; /* since a child last ran for a minute */
	struct mdns_request request;
	msec slot; /* time slot of the current beacon */
	msec minute; /* start of the rate limit window */
	struct address dialled[DIALS_MAX]; /* in that window */
	msec dialled_at[DIALS_MAX];
	size_t dials;
};

static void report_failure(struct mdns *mdns, const char *why)
{
	if (!mdns->has_warned)
		mdns->options.failed(mdns->options.self, why);
	mdns->has_warned = true;
}

/* ---- events of the child ---- */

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
	if (at == DIALS_MAX || (at < mdns->dials && now - mdns->dialled_at[at] < MDNS_BROWSE_FOR))
		return false;
	mdns->dials += at == mdns->dials;
	mdns->dialled[at] = *address;
	mdns->dialled_at[at] = now;
	return true;
}

static void check_found(struct mdns *mdns, const struct mdns_event *event)
{
	/* An attacker may replay a member's beacon with the address of a third party. */
	if (beacon_is_valid(&mdns->options.network, bytes_of_text(event->text), event->address.port, host_wall()) &&
		event->address.detour == 0 && host_is_near(&event->address) && may_dial(mdns, &event->address))
		mdns->options.found(mdns->options.self, &event->address);
}

static void read_events(struct mdns *mdns)
{
	for (int i = 0; i < EVENTS_PER_TURN; i++) {
		struct mdns_event event;
		ssize_t size = read(mdns->run->pipes[1], &event, sizeof event);

		if (size == 0)
			uv_poll_stop(&mdns->run->poll);
		if (size != (ssize_t)sizeof event)
			return;
		event.text[sizeof event.text - 1] = '\0';
		if (event.kind == MDNS_FOUND)
			check_found(mdns, &event);
		else if (event.kind == MDNS_FAILED)
			report_failure(mdns, event.text);
		else
			log_event(mdns->options.log, event.kind == MDNS_WARNING ? LOG_WARN : LOG_DEBUG,
				(msec)uv_now(mdns->options.loop), "mdns", "%s", event.text);
	}
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
	const struct mdns_run *run = poll->data;

	(void)status, (void)events;
	read_events(run->mdns);
}

/* ---- the child's life ---- */

static void start_child(struct mdns *mdns)
{
	static const char *const inherited[] = {"LD_LIBRARY_PATH=", "ASAN_OPTIONS=", "UBSAN_OPTIONS=", "TSAN_OPTIONS="};
	char *environment[sizeof inherited / sizeof *inherited + 1] = {NULL};
	char program[] = OWN_FILE, argument[] = MDNS_CHILD_ARGUMENT, why[MDNS_TEXT_SIZE];
	struct mdns_run *run = memory_new(sizeof *run);
	const struct child_options options = {.argv = (char *[]){program, argument, NULL},
		.pipes = run->pipes,
		.environment = environment};

	mdns->started_at = (msec)uv_now(mdns->options.loop);
	mdns->restart_delay = backoff_next(&restart_backoff, mdns->restart_delay);
	child_inherit(inherited, sizeof inherited / sizeof *inherited, environment);
	if (child_start(mdns->options.loop, &options, &run->child) != OK) {
		snprintf(why, sizeof why, "cannot start %s: %s", program, strerror(errno));
		report_failure(mdns, why);
		memory_free(run);
		return;
	}
	(void)fcntl(run->pipes[0], F_SETFL, O_NONBLOCK);
	(void)fcntl(run->pipes[0], F_SETPIPE_SZ, PIPE_BUF); /* about a minute of requests */
	uv_poll_init(mdns->options.loop, &run->poll, run->pipes[1]);
	uv_poll_start(&run->poll, UV_READABLE, on_readable);
	run->poll.data = run;
	run->mdns = mdns;
	mdns->run = run;
}

static void stop_child(struct mdns *mdns)
{
	struct mdns_run *run = mdns->run;

	uv_close((uv_handle_t *)&run->poll, handle_owner_free);
	close(run->pipes[0]);
	close(run->pipes[1]);
	child_stop(run->child, STOP_WITHIN);
	child_free(run->child);
	mdns->run = NULL;
}

static bool is_own_file_deleted(void)
{
	struct stat about;

	return stat(OWN_FILE, &about) == 0 && about.st_nlink == 0;
}

static void watch_child(struct mdns *mdns, msec age)
{
	char why[MDNS_TEXT_SIZE];
	int status;

	if (age >= MINUTE) {
		mdns->restart_delay = 0;
		mdns->has_warned = false;
	}
	if (!child_has_ended(mdns->run->child, &status))
		return;
	read_events(mdns);
	stop_child(mdns);
	if (status == LOADER_FAILED && is_own_file_deleted()) {
		mdns->restart_delay = MSEC_NEVER;
		mdns->options.failed(mdns->options.self,
			"an upgrade has removed the library that its child process needs; restart this program");
		return;
	}
	snprintf(why, sizeof why, "its child process exited with status %d, and is restarted", status);
	if (status != 0) /* a service manager sends SIGTERM to the child too */
		report_failure(mdns, why);
}

static void on_tick(uv_timer_t *timer)
{
	struct mdns *mdns = timer->data;
	msec age = (msec)uv_now(mdns->options.loop) - mdns->started_at;

	if (mdns->run)
		watch_child(mdns, age);
	if (!mdns->run && age >= mdns->restart_delay)
		start_child(mdns);
	mdns->request.is_alone = mdns->options.is_alone && mdns->options.is_alone(mdns->options.self);
	mdns_refresh(mdns);
}

struct mdns *mdns_open(const struct mdns_options *options)
{
	struct mdns *mdns = memory_new(sizeof *mdns);

	mdns->options = *options;
	mdns->request.bound = options->bound;
	mdns->slot = MSEC_NEVER;
	uv_timer_init(options->loop, &mdns->timer);
	mdns->timer.data = mdns;
	uv_timer_start(&mdns->timer, on_tick, TICK, TICK);
	start_child(mdns);
	mdns_refresh(mdns);
	return mdns;
}

void mdns_refresh(struct mdns *mdns)
{
	msec wall = host_wall();
	uint8_t nonce[BEACON_NONCE_SIZE];

	if (!mdns->options.browse_only && mdns->slot != wall / BEACON_SLOT) {
		key_entropy(nonce, sizeof nonce);
		beacon_make(&mdns->options.network, nonce, mdns->options.bound.port, wall, mdns->request.beacon);
		mdns->slot = wall / BEACON_SLOT;
	}
	if (mdns->run && write(mdns->run->pipes[0], &mdns->request, sizeof mdns->request) < 0 && errno == EAGAIN)
		child_signal(mdns->run->child, SIGKILL); /* it hangs */
}

void mdns_close(struct mdns *mdns)
{
	if (!mdns)
		return;
	if (mdns->run)
		stop_child(mdns);
	uv_close((uv_handle_t *)&mdns->timer, handle_owner_free);
}

/* ---- one-shot search ---- */

#define SEARCH_TIMEOUT 2000 /* msec; a responder waits at least a second before it repeats a record */

struct mdns_results {
	struct address *out;
	size_t most, count;
	const char *failure; /* NULL: none */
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

static void on_failed(void *self, const char *why)
{
	static char failure[MDNS_TEXT_SIZE];

	snprintf(failure, sizeof failure, "%s", why);
	((struct mdns_results *)self)->failure = failure;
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
		.failed = on_failed,
		.self = &mdns_results};
	uv_timer_t timer;
	struct mdns *mdns;
	sighandler_t on_sigpipe = signal(SIGPIPE, SIG_IGN);

	needs_loop(&loop);
	uv_timer_init(&loop, &timer);
	uv_timer_start(&timer, on_timeout, SEARCH_TIMEOUT, 0);
	mdns = mdns_open(&options);
	uv_run(&loop, UV_RUN_DEFAULT);
	mdns_close(mdns);
	uv_close((uv_handle_t *)&timer, NULL);
	uv_run(&loop, UV_RUN_DEFAULT);
	uv_loop_close(&loop);
	(void)signal(SIGPIPE, on_sigpipe);
	*why = mdns_results.failure;
	return *why ? SIZE_MAX : mdns_results.count;
}
