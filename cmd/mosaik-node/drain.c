/*
 * drain.c - see drain.h.
 */
#include "cmd/mosaik-node/drain.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "core/base/minmax.h"
#include "program/host/daemon_directory.h"
#include "program/host/drain_marker.h"
#include "program/options/exit.h"
#include "program/stdio/progress.h"

#define POLL_EVERY 50 /* msec */

struct marker_run {
	char path[STATE_PATH_SIZE];
	int directory;
	msec deadline;
};

static _Noreturn void fail_storage(const struct marker_run *run, int error)
{
	fail(EXIT_IO, "storage", NULL, "cannot use '%s': %s%s", run->path, strerror(error),
		error == EACCES ? "; run the command as the daemon's user or as root" : "");
}

static _Noreturn void fail_no_daemon(const struct marker_run *run)
{
	fail(EXIT_UNAVAILABLE, "no-daemon", NULL,
		"no daemon of this version is running in '%s': start it, or give its directory with --data", run->path);
}

static void open_run(struct marker_run *run, const struct node_settings *settings)
{
	msec timeout = settings->common.timeout;

	daemon_directory_find(&settings->common, settings->data, run->path);
	run->deadline = timeout == MSEC_NEVER || timeout == 0 ? MSEC_NEVER : progress_clock() + timeout;
	run->directory = open(run->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (run->directory < 0 && errno == ENOENT)
		fail_no_daemon(run);
	if (run->directory < 0)
		fail_storage(run, errno);
	if (drain_marker_daemons(run->directory) > 1)
		fail(EXIT_CONFIG, "in-use", NULL, "several daemons share '%s': give each its own --data", run->path);
}

static enum drain_marker read_marker(const struct marker_run *run)
{
	enum drain_marker marker = MARKER_NONE;
	int error = drain_marker_read(run->directory, &marker);

	if (error != 0)
		fail_storage(run, error);
	return marker;
}

/* Returns false if another process has moved the marker first. */
static bool move_marker(const struct marker_run *run, enum drain_marker from, enum drain_marker to)
{
	int error = drain_marker_move(run->directory, from, to);

	if (error != 0 && error != (from == MARKER_NONE ? EEXIST : ENOENT))
		fail_storage(run, error);
	return error == 0;
}

/* Prints each of the daemon's reasons, and then the outcome. */
static int report_reasons(const struct marker_run *run, int status, const char *outcome)
{
	const char *slug = status == EXIT_DEADLINE ? "deadline" : "drain";
	struct buffer reasons = {0};

	drain_marker_read_reasons(run->directory, &reasons);
	for (size_t start = 0, at = 0; at < reasons.size; at++) {
		if (reasons.data[at] != '\n')
			continue;
		report(slug, NULL, "%.*s", (int)(at - start), (const char *)reasons.data + start);
		start = at + 1;
	}
	if (reasons.size == 0)
		report(slug, NULL,
			"the daemon cannot write to '%s', so its disk is probably full, or does not respond; see its log. "
			"Free some space and drain again, or stop the daemon and run 'mosaik node remove HOST' on another host",
			run->path);
	buffer_fini(&reasons);
	report(slug, NULL, "%s", outcome);
	return status;
}

/* Returns false while a resume has not been taken up, or after a race. */
static bool request(const struct marker_run *run, enum drain_marker marker, bool is_forced)
{
	if (marker == MARKER_NONE || marker == MARKER_REFUSED || (marker == MARKER_REQUEST && is_forced))
		return move_marker(run, marker, is_forced ? MARKER_REQUEST_FORCED : MARKER_REQUEST);
	if (marker == MARKER_ACTIVE && is_forced)
		return move_marker(run, marker, MARKER_ACTIVE_FORCED);
	return marker != MARKER_RESUME;
}

/* Withdraws a request that the daemon has not accepted, so that it does not take effect later. */
static int give_up(const struct marker_run *run, bool has_daemon)
{
	enum drain_marker marker = read_marker(run);

	if ((marker == MARKER_REQUEST || marker == MARKER_REQUEST_FORCED) && !move_marker(run, marker, MARKER_NONE))
		marker = read_marker(run);
	if (marker == MARKER_DONE)
		return EXIT_YES;
	if (marker != MARKER_ACTIVE && marker != MARKER_ACTIVE_FORCED && !has_daemon)
		fail_no_daemon(run);
	if (marker != MARKER_ACTIVE && marker != MARKER_ACTIVE_FORCED)
		fail(EXIT_DEADLINE, "deadline", NULL, "the daemon did not accept the drain in time. Nothing was changed");
	if (!has_daemon)
		fail(EXIT_UNAVAILABLE, "no-daemon", NULL, "the daemon has stopped: the drain continues when it starts again");
	return report_reasons(run, EXIT_DEADLINE,
		"the drain continues: run drain again to wait for it, or resume to cancel it");
}

/* The daemon lists one reason for each group that it has not left. */
static void show_progress(const struct marker_run *run, struct progress *progress)
{
	struct buffer reasons = {0};
	uint64_t pending = 0;

	if (progress_clock() < progress->due)
		return;
	drain_marker_read_reasons(run->directory, &reasons);
	for (size_t at = 0; at < reasons.size; at++)
		pending += reasons.data[at] == '\n';
	buffer_fini(&reasons);
	progress->total = u64_max(progress->total, pending);
	progress_show_count(progress, progress_clock(), progress->total - pending, "groups drained");
}

static int await_drain(const struct marker_run *run, bool is_forced, struct progress *progress)
{
	for (bool is_requested = false;; (void)poll(NULL, 0, POLL_EVERY)) {
		enum drain_marker marker = read_marker(run);
		bool has_daemon = drain_marker_daemons(run->directory) > 0;

		if (marker == MARKER_DONE)
			return EXIT_YES;
		if (is_requested && marker == MARKER_REFUSED) {
			(void)report_reasons(run, EXIT_TEMPORARY, "the daemon refused the drain. Nothing was changed");
			drain_marker_write_reasons(run->directory, bytes_of(NULL, 0));
			(void)move_marker(run, marker, MARKER_NONE);
			return EXIT_TEMPORARY;
		}
		if (is_requested && (marker == MARKER_NONE || marker == MARKER_RESUME))
			fail(EXIT_TEMPORARY, "drain", NULL, "the drain was cancelled by another command, or by a restart");
		if (!has_daemon || progress_clock() >= run->deadline)
			return give_up(run, has_daemon);
		is_requested = is_requested || request(run, marker, is_forced);
		show_progress(run, progress);
	}
}

int drain_run(const struct node_settings *settings)
{
	struct progress progress = progress_begin(&settings->common, -1, progress_clock());
	struct marker_run run;
	int status;

	open_run(&run, settings);
	/* A running daemon has checked this when it started. */
	if (drain_marker_daemons(run.directory) == 0 && drain_marker_is_outdated(run.directory))
		fail_no_daemon(&run);
	status = await_drain(&run, settings->force, &progress);
	progress_end(&progress);
	close(run.directory);
	return status;
}

int resume_run(const struct node_settings *settings)
{
	struct marker_run run;
	enum drain_marker marker;

	open_run(&run, settings);
	if (read_marker(&run) == MARKER_NONE)
		warn("the daemon in '%s' is not drained", run.path);
	for (; (marker = read_marker(&run)) != MARKER_NONE; (void)poll(NULL, 0, POLL_EVERY)) {
		if (drain_marker_daemons(run.directory) == 0)
			(void)move_marker(&run, marker, MARKER_NONE);
		else if (marker != MARKER_RESUME)
			(void)move_marker(&run, marker, MARKER_RESUME);
		else if (progress_clock() >= run.deadline)
			fail(EXIT_DEADLINE, "deadline", NULL, "the daemon has not reacted yet: it resumes as soon as it does");
	}
	close(run.directory);
	return EXIT_YES;
}
