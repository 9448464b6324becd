/*
 * inbox_report.c - see inbox_report.h.
 *
 * The records are already stored, so nothing here may change the exit status. The node therefore runs in a child process.
 */
#include "cmd/mosaik-produce/inbox_report.h"

#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cmd/mosaik-produce/spool.h"
#include "cmd/mosaik-produce/spool_report.h"
#include "cmd/shared/client/catalog_client.h"
#include "cmd/shared/lease/guardian.h"
#include "cmd/shared/options/host_config.h"
#include "disk/journal/inbox_census.h"
#include "io/local/local.h"

/* All times are in msec. */
#define POST_WITHIN 1000
#define POST_POLL 2
#define SLOW 100 /* a longer attempt pauses the reports */
#define PAUSE_FACTOR 10 /* so that a loop of commands spends at most a tenth of its time on slow reports */
#define OVERDUE 600000 /* an older inbox causes a warning even on a host without peers */

/* Writes one byte to `done` if a server has the figures. */
_Noreturn static void run_child(const struct produce_settings *settings, const char *stream, const struct inbox_census *census,
	int done)
{
	struct catalog_client client = {.common = settings->common};
	struct spool_report report;
	int null = open("/dev/null", O_RDWR | O_CLOEXEC);

	for (int fd = STDIN_FILENO; null >= 0 && fd <= STDERR_FILENO; fd++)
		(void)dup2(null, fd);
	struct report_backlog row = spool_report_inbox(&report, settings, stream);

	row.records = census->records;
	row.oldest_age = msec_min(census->oldest_age, REPORT_SPAN_MAX);
	row.version = (uint64_t)census->taken_at;
	client.common.timeout = POST_WITHIN;
	client.common.has_wait = false;
	client.common.identity_path = NULL; /* a starting producer needs that key */
	client.common.ready_fd = UINT64_MAX;
	catalog_client_open(&client);
	if (catalog_client_fetch(&client)) {
		holders_put(node_holders(client.node), &row);
		while (!node_has_posted(client.node) &&
			catalog_client_wait(&client, false, catalog_client_now(&client) + POST_POLL))
			continue;
	}
	bool is_posted = node_has_reached_server(client.node) && write(done, "", 1) == 1;

	_exit(catalog_client_close(&client, is_posted ? EXIT_YES : EXIT_UNAVAILABLE));
}

static bool post(const struct produce_settings *settings, const char *stream, const struct inbox_census *census, msec limit)
{
	int done[2];
	char byte;

	if (pipe2(done, O_CLOEXEC | O_NONBLOCK) != 0)
		return false;
	pid_t child = fork();

	if (child == 0)
		run_child(settings, stream, census, done[1]);
	close(done[1]);
	if (child > 0) {
		if (poll(&(struct pollfd){.fd = done[0]}, 1, (int)limit) <= 0) /* waits for the hangup */
			(void)kill(child, SIGKILL);
		(void)waitpid(child, NULL, 0);
	}
	bool is_posted = read(done[0], &byte, 1) == 1;

	close(done[0]);
	return is_posted;
}

void inbox_report(const struct produce_settings *settings, const char *stream, msec limit)
{
	const struct common *common = &settings->common;
	const struct journal_label label = spool_label(settings, stream);
	bool has_peers = common->peers.count + options_contacts(common).count > 0 || common->ways != 0, is_posted = false;
	struct inbox_census census;
	struct dial local;

	if (!inbox_census_take(&label, &census))
		return;
	msec start = guardian_clock();

	if (limit > 0 && (has_peers || (!common->no_local && local_find(&common->network, NULL, &local, 1) > 0)))
		is_posted = post(settings, stream, &census, msec_min(limit, POST_WITHIN));
	msec spent = msec_min(guardian_clock() - start, POST_WITHIN);

	if (!is_posted && (has_peers || census.oldest_age >= OVERDUE)) {
		warn("no producer serves '%s' and no daemon has confirmed its report, so 'mosaik status' may omit its %" PRIu64
		     " enqueued records",
			settings->data, census.records);
		spent = POST_WITHIN;
	}
	if (spent >= SLOW)
		inbox_census_pause(&label, PAUSE_FACTOR * spent);
}
