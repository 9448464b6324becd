/*
 * drain.c - see drain.h.
 */
#include "cmd/mosaik-bootstrap/drain.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "mesh/access/access.h"
#include "core/base/memory.h"
#include "program/host/drain_marker.h"
#include "cmd/mosaik-bootstrap/unserved_votes.h"
#include "program/options/notice.h"
#include "io/os/async_job.h"
#include "io/os/directory.h"

/* All times are in msec. */
#define POLL_IDLE 1000
#define POLL_BUSY 100
#define SETTLE_WAIT HEALTH_DELAY_MAX /* for which a request waits for a leader, for answers, or for a store to open */
#define STUCK_AFTER 5000             /* after which an unfinished drain is reported as a fault */

struct drain {
	const char *path;
	const char *data;
	struct unserved_votes *unserved; /* NULL: there is no request or drain */
	const struct session *session;
	struct node *node;
	int directory; /* -1: not open */
	enum drain_marker marker;
	msec poll_at;
	msec began_at;         /* of the request or drain; 0: there is none */
	msec progress_at;
	bool is_stuck;
	msec decide_by;        /* for a request; 0: there is none */
	struct buffer reasons; /* as last published */
	uint64_t reasons_version, reasons_written;
	enum drain_marker next; /* the marker that the last poll has decided on */
	struct async_job *write; /* stores both; there is no poll meanwhile. NULL: none */
	bool has_warned;
	bool was_missing;      /* at the last poll, the marker of an accepted drain was gone */
};

/* The directory may be created, or removed and created again, while the daemon runs. */
static bool open_directory(struct drain *drain)
{
	struct stat status;

	if (drain->directory >= 0 && fstat(drain->directory, &status) == 0 && status.st_nlink == 0) {
		close(drain->directory);
		drain->directory = -1;
	}
	if (drain->directory < 0) {
		drain->directory = open(drain->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
		if (drain->directory < 0)
			return false;
		drain_marker_register(drain->directory, &drain->session->identity.public_key);
	}
	return true;
}

/* Without the marker, the next start would undo the drain. */
static void restore_marker(struct drain *drain)
{
	if (directory_make_all(drain->path) != 0 || !open_directory(drain) ||
		drain_marker_move(drain->directory, MARKER_NONE, drain->marker) != 0) {
		node_set_trouble(drain->node, "drain marker", "the drain marker is missing: a restart would undo the drain");
		return;
	}
	warn("the drain marker in '%s' was removed, and has been written again; 'mosaik node resume' ends the drain",
		drain->path);
}

static void read_marker(struct drain *drain)
{
	enum drain_marker found = MARKER_NONE;
	bool was_missing = drain->was_missing;

	if (open_directory(drain) && drain_marker_read(drain->directory, &found) != 0)
		return; /* the last state stays in force */
	/* Another daemon in the same directory removes the marker when it resumes. */
	drain->was_missing = found == MARKER_NONE && drain_mode(drain) != DRAIN_OFF &&
		(drain->directory < 0 || drain_marker_daemons(drain->directory) == 0);
	if (!drain->was_missing) {
		drain->marker = found;
		node_set_trouble(drain->node, "drain marker", NULL);
	} else if (was_missing) { /* not at once, because the directory may still be being removed */
		restore_marker(drain);
	}
}

static bool note_move(struct drain *drain, enum drain_marker to, int error)
{
	if (error == 0)
		drain->marker = to;
	else if (error != ENOENT && !drain->has_warned)
		warn("cannot rename the drain marker in '%s': %s; retrying", drain->path, strerror(error));
	drain->has_warned = error != 0;
	return error == 0;
}

static bool move_marker_now(struct drain *drain, enum drain_marker to)
{
	return note_move(drain, to, drain_marker_move(drain->directory, drain->marker, to));
}

static void publish(struct drain *drain, const struct buffer *reasons)
{
	if (bytes_equal(buffer_bytes(reasons), buffer_bytes(&drain->reasons)) && drain->decide_by == 0)
		return;
	buffer_assign(&drain->reasons, buffer_bytes(reasons));
	drain->reasons_version++;
}

static bool is_request(enum drain_marker marker)
{
	return marker == MARKER_REQUEST || marker == MARKER_REQUEST_FORCED;
}

/* On a full disk, the log is the only place for the reasons. */
static void log_refusal(const struct buffer *reasons)
{
	for (size_t start = 0, at = 0; at < reasons->size; at++) {
		if (reasons->data[at] != '\n')
			continue;
		warn("cannot drain: %.*s", (int)(at - start), (const char *)reasons->data + start);
		start = at + 1;
	}
}

/* The next request may arrive before the next poll, and must not be decided by what this one has learnt. */
static void forget_request(struct drain *drain)
{
	drain->began_at = drain->decide_by = 0;
	unserved_votes_free(drain->unserved);
	drain->unserved = NULL;
}

static void decide(struct drain *drain, msec now, const struct drain_survey *survey)
{
	/* A refusal comes at once, before the other groups have had the time to answer, so it must not name them. */
	const struct buffer *reasons = survey->refusing.size > 0 ? &survey->refusing : &survey->unsettled;

	if (drain->decide_by == 0)
		drain->decide_by = now + SETTLE_WAIT;
	if (reasons->size == 0) {
		drain->next = survey->is_forced ? MARKER_ACTIVE_FORCED : MARKER_ACTIVE;
		drain->progress_at = now;
	} else if (survey->refusing.size > 0 || now >= drain->decide_by) {
		publish(drain, reasons);
		log_refusal(reasons);
		drain->next = MARKER_REFUSED;
	}
}

/* Reports the first reason as a fault of the node. NULL clears it. */
static void set_stuck(struct drain *drain, const struct buffer *reasons)
{
	const uint8_t *end = reasons && reasons->size > 0 ? memchr(reasons->data, '\n', reasons->size) : NULL;
	char text[ENTRY_NAME_MAX + 1];

	if (end)
		snprintf(text, sizeof text, "the drain is stuck: %.*s", (int)(end - reasons->data),
			(const char *)reasons->data);
	if (end && !drain->is_stuck)
		warn("%s", text);
	if (end || drain->is_stuck)
		node_set_trouble(drain->node, "node drain", end ? text : NULL);
	drain->is_stuck = end != NULL;
}

static void advance(struct drain *drain, msec now, struct stores *stores, struct lock_service *locks)
{
	enum drain_mode mode = drain_mode(drain);
	struct drain_survey survey = {.is_forced = mode == DRAIN_FORCED || drain->marker == MARKER_REQUEST_FORCED};

	if (!is_request(drain->marker) && mode != DRAIN_ON && mode != DRAIN_FORCED) {
		forget_request(drain);
		set_stuck(drain, NULL);
		return;
	}
	if (drain->began_at == 0)
		drain->began_at = drain->progress_at = now;
	if (!drain->unserved)
		drain->unserved = unserved_votes_new(drain->node, &drain->session->identity.public_key, drain->data);
	survey.began_at = drain->began_at;
	lock_service_survey(locks, now, &survey);
	stores_survey(stores, now, &survey);
	unserved_votes_survey(drain->unserved, now, &survey);
	if (access_is_revoked(node_access(drain->node)))
		drain_survey_set_revoked(&survey);
	if (is_request(drain->marker)) {
		decide(drain, now, &survey);
	} else {
		/* A write after the marker would repeat the drain at the next start; see drain_marker_is_outdated. */
		if (survey.pending.size == 0 && drain->session->closing_stores > 0)
			buffer_append(&survey.pending, bytes_of_text("a store is still writing to the disk\n"));
		publish(drain, &survey.pending);
		if (survey.verifying > 0)
			drain->progress_at = now;
		set_stuck(drain, now - drain->progress_at >= STUCK_AFTER ? &survey.pending : NULL);
		if (survey.pending.size == 0)
			drain->next = MARKER_DONE;
	}
	drain_survey_fini(&survey);
}

/* ---- writes, in a thread, so that a hung disk does not stop the daemon ---- */

struct drain_write {
	struct drain *drain;
	int directory; /* a duplicate, because the drain may be closed first */
	uint64_t old_version, new_version; /* of the reasons */
	struct buffer reasons;
	enum drain_marker from, to;
	int error; /* of the move */
};

static void run_write(void *self)
{
	struct drain_write *write = self;

	if (write->old_version != write->new_version)
		drain_marker_write_reasons(write->directory, buffer_bytes(&write->reasons));
	if (write->from != write->to)
		write->error = drain_marker_move(write->directory, write->from, write->to);
}

static void drop_write(void *self)
{
	struct drain_write *write = self;

	if (write->directory >= 0)
		close(write->directory);
	buffer_fini(&write->reasons);
	memory_free(write);
}

static void on_moved(struct drain *drain)
{
	if (drain->marker == MARKER_REFUSED)
		forget_request(drain);
	else if (drain->marker == MARKER_NONE)
		notice("resumed: this node joins its stores and the lock group again");
	else if (drain->marker == MARKER_DONE)
		notice("drained: this node serves no store and no lock until 'mosaik node resume'");
	else
		notice("draining: this node is leaving its stores and the lock group");
}

static void end_write(void *self)
{
	struct drain_write *write = self;

	write->drain->write = NULL;
	if (write->from != write->to && note_move(write->drain, write->to, write->error))
		on_moved(write->drain);
	drop_write(write);
}

static void start_write(struct drain *drain)
{
	static const struct async_job_ops ops = {run_write, end_write, drop_write};

	if (drain->next == drain->marker && drain->reasons_written == drain->reasons_version)
		return;
	struct drain_write *write = memory_new(sizeof *write);

	*write = (struct drain_write){drain, fcntl(drain->directory, F_DUPFD_CLOEXEC, 0), drain->reasons_written,
		drain->reasons_version, .from = drain->marker, .to = drain->next};
	buffer_assign(&write->reasons, buffer_bytes(&drain->reasons));
	drain->reasons_written = drain->reasons_version;
	drain->write = async_job_start(runtime_loop(drain->session->runtime), &ops, write);
	if (drain->write)
		return;
	run_write(write); /* the system has refused a thread */
	end_write(write);
}

/* ---- the interface ---- */

struct drain *drain_open(const char *directory, const char *data, const struct session *session)
{
	struct drain *drain = memory_new(sizeof *drain);

	*drain = (struct drain){.path = directory, .data = data, .session = session, .directory = -1};
	drain->node = runtime_node(session->runtime);
	/* The command finds the daemon through the directory. If this fails, the stores and the lock server report it. */
	(void)directory_make_all(directory);
	read_marker(drain);
	/* The command that waited for this request has already reported a failure. */
	if (is_request(drain->marker))
		(void)move_marker_now(drain, MARKER_NONE);
	if (drain->marker == MARKER_DONE && drain_marker_is_outdated(drain->directory) && move_marker_now(drain, MARKER_ACTIVE))
		warn("the stores were used after the drain, so this node may have votes: draining again");
	if (drain_mode(drain) != DRAIN_OFF)
		warn("this node is %s: run 'mosaik node resume' to serve its stores and locks again",
			drain->marker == MARKER_DONE ? "drained" : "being drained");
	return drain;
}

void drain_save(struct drain *drain)
{
	if (!drain)
		return;
	drain->was_missing = true;
	read_marker(drain);
}

void drain_close(struct drain *drain)
{
	if (!drain)
		return;
	async_job_abandon(drain->write);
	if (drain->directory >= 0)
		close(drain->directory);
	unserved_votes_free(drain->unserved);
	buffer_fini(&drain->reasons);
	memory_free(drain);
}

enum drain_mode drain_mode(const struct drain *drain)
{
	enum drain_marker marker = drain ? drain->marker : MARKER_NONE;

	if (marker == MARKER_DONE)
		return DRAIN_COMPLETE;
	if (marker == MARKER_ACTIVE_FORCED)
		return DRAIN_FORCED;
	return marker == MARKER_ACTIVE ? DRAIN_ON : DRAIN_OFF;
}

bool drain_on_fact(struct drain *drain, const struct node_fact *fact)
{
	return drain && unserved_votes_on_fact(drain->unserved, fact);
}

void drain_turn(struct drain *drain, msec now, struct stores *stores, struct lock_service *locks)
{
	enum drain_mode mode;

	if (drain && now >= drain_deadline(drain)) {
		read_marker(drain);
		drain->next = drain->marker;
		if (!is_request(drain->marker))
			drain->decide_by = 0;
		if (drain->marker == MARKER_RESUME) {
			publish(drain, &(struct buffer){0});
			drain->next = MARKER_NONE;
		}
		advance(drain, now, stores, locks);
		start_write(drain);
		mode = drain_mode(drain);
		drain->poll_at = now +
			(is_request(drain->marker) || mode == DRAIN_ON || mode == DRAIN_FORCED ? POLL_BUSY : POLL_IDLE);
	}
	lock_service_drain(locks, now, drain_mode(drain));
	stores_drain(stores, drain_mode(drain));
}

msec drain_deadline(const struct drain *drain)
{
	return drain && !drain->write ? drain->poll_at : MSEC_NEVER;
}
