/*
 * inbox_report.c - see inbox_report.h.
 *
 * The records are already stored, so nothing here may change the exit status or delay the command for long. The reporter is
 * therefore a detached process. Each attempt runs in a child of it, because a node that cannot start exits.
 */
#include "cmd/mosaik-produce/inbox_report.h"

#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cmd/mosaik-produce/spool.h"
#include "cmd/mosaik-produce/spool_report.h"
#include "program/client/catalog_client.h"
#include "disk/journal/inbox_reporter.h"
#include "io/local/local.h"
#include "io/os/host.h"

#define ATTEMPTS 60
/* All times are in msec. */
#define COMMAND_WAIT 300
#define POST_WITHIN 3000
#define POST_POLL 2
#define RETRY_AFTER 1000
#define OVERDUE 600000 /* an older inbox causes a warning even on a host that knows of no server */

/* The only descriptors of the reporter, besides /dev/null. */
enum { FD_LOCK = STDERR_FILENO + 1, FD_OUTCOMES, FD_END };

struct inbox_post {
	const struct produce_settings *settings;
	const char *stream;
	msec retry_after;
};

_Noreturn static void attempt(const struct inbox_post *post, const struct inbox_census *census)
{
	struct catalog_client client = {.common = post->settings->common};
	struct spool_report report;
	struct report_backlog row = spool_report_inbox(&report, post->settings, post->stream);
	char bind_text[ADDRESS_TEXT_SIZE];
	struct address bind;

	closefrom(FD_LOCK);
	alarm(2 * POST_WITHIN / 1000); /* a name lookup ignores the timeout */
	row.records = census->records;
	row.oldest_age = msec_min(census->oldest_age, REPORT_SPAN_MAX);
	row.version = (uint64_t)census->taken_at;
	client.common.timeout = POST_WITHIN;
	client.common.has_wait = false;
	client.common.ready_fd = UINT64_MAX;
	client.common.identity_path = NULL; /* a starting producer needs that key, and the port */
	if (client.common.bind_text && host_parse_bind(client.common.bind_text, &bind) == OK) {
		bind.port = 0;
		address_format(&bind, bind_text);
		client.common.bind_text = bind_text;
	}
	catalog_client_open(&client);
	if (catalog_client_fetch(&client)) {
		holders_put(node_holders(client.node), &row);
		while (!node_has_posted(client.node) &&
			catalog_client_wait(&client, false, catalog_client_now(&client) + POST_POLL))
			continue;
	}
	_exit(catalog_client_close(&client, node_has_reached_server(client.node) ? EXIT_YES : EXIT_UNAVAILABLE));
}

static bool post_census(void *self, const struct inbox_census *census)
{
	const struct inbox_post *post = self;
	pid_t child = fork();
	int status;

	if (child == 0) {
		prctl(PR_SET_PDEATHSIG, SIGKILL);
		attempt(post, census);
	}
	bool is_confirmed = child > 0 && waitpid(child, &status, 0) == child && status == 0;

	(void)!write(FD_OUTCOMES, &is_confirmed, sizeof is_confirmed);
	if (!is_confirmed)
		(void)poll(NULL, 0, (int)post->retry_after);
	return is_confirmed;
}

/* It must not hold the caller's pipes or locks, or look like a running producer. */
_Noreturn static void run_detached(struct inbox_reporter *reporter, int outcomes)
{
	int null = open("/dev/null", O_RDWR), kept[FD_END] = {null, null, null, reporter->lock, outcomes};
	sigset_t none;

	setsid();
	prctl(PR_SET_NAME, "mosaik-inbox");
	for (int fd = 0; fd < FD_END; fd++)
		kept[fd] = fcntl(kept[fd], F_DUPFD, FD_END);
	for (int fd = 0; fd < FD_END; fd++)
		if (kept[fd] < 0 || dup2(kept[fd], fd) < 0)
			_exit(EXIT_SYSTEM);
	closefrom(FD_END);
	reporter->lock = FD_LOCK;
	signal(SIGCHLD, SIG_DFL);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	inbox_reporter_run(reporter);
	_exit(EXIT_YES);
}

/* Waits up to `limit` msec for the reporter's exit. Returns whether its first post was confirmed by then. */
static bool start_reporter(struct inbox_reporter *reporter, msec limit)
{
	bool is_confirmed = false;
	int outcomes[2];

	if (pipe2(outcomes, O_CLOEXEC | O_NONBLOCK) != 0)
		return false;
	pid_t child = fork();

	if (child == 0)
		run_detached(reporter, outcomes[1]);
	close(outcomes[1]);
	if (child > 0 && poll(&(struct pollfd){.fd = outcomes[0]}, 1, (int)limit) > 0) /* the hangup */
		(void)waitpid(child, NULL, 0);
	if (read(outcomes[0], &is_confirmed, sizeof is_confirmed) <= 0 || !is_confirmed)
		inbox_reporter_mark_late(reporter);
	close(outcomes[0]);
	return is_confirmed;
}

void inbox_report(const struct produce_settings *settings, const char *stream, msec limit)
{
	const struct common *common = &settings->common;
	bool expects_server = spool_report_expects_server(common);
	struct inbox_post post = {settings, stream, 0};
	struct inbox_reporter reporter = {spool_label(settings, stream), expects_server ? ATTEMPTS : 1, post_census,
		.self = &post};
	enum inbox_duty duty = inbox_reporter_elect(&reporter);
	struct dial local;

	if (reporter.census.had_damaged_id)
		spool_warn_of_counter(&reporter.label, COUNTER_ENQUEUED);
	if (duty == INBOX_DUTY_OURS) {
		bool has_contact = expects_server || (!common->no_local && local_find(&common->network, NULL, &local, 1) > 0);

		post.retry_after = reporter.attempts > 1 ? RETRY_AFTER : 0;
		if (!has_contact || !start_reporter(&reporter, msec_max(0, msec_min(limit, COMMAND_WAIT))))
			duty = INBOX_DUTY_LATE;
		close(reporter.lock);
	}
	if (duty == INBOX_DUTY_IMPOSSIBLE)
		warn("the records are stored, but 'mosaik status' may omit them: cannot report the inbox of '%s': %s",
			settings->data, strerror(reporter.census.error));
	else if (duty == INBOX_DUTY_LATE &&
		(expects_server || local_has_had_server(&common->network) || reporter.census.oldest_age >= OVERDUE))
		warn("no producer serves '%s' and no daemon has confirmed its report yet, "
		     "so 'mosaik status' may omit its %" PRIu64 " enqueued records",
			settings->data, reporter.census.records);
}
