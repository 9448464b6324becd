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

struct drain {
	const char *path;
	const char *data;
	struct unserved_votes *unserved; /* NULL: there is no request or drain */
	const struct session *session;
	struct node *node;
	int directory; /* -1: not open */
	struct drain_control control;
	bool is_stuck;
	struct buffer reasons; /* as last published */
	uint64_t reasons_version, reasons_written;
	struct async_job *write; /* of the reasons and the marker; there is no poll meanwhile. NULL: none */
	bool has_warned;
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
		drain_marker_move(drain->directory, MARKER_NONE, drain->control.marker) != 0) {
		node_set_trouble(drain->node, "drain marker", "the drain marker is missing: a restart would undo the drain");
		return;
	}
	warn("the drain marker in '%s' was removed, and has been written again; 'mosaik node resume' ends the drain",
		drain->path);
}

/* is_last: no further read follows, so a missing marker counts as lost. */
static void read_marker(struct drain *drain, bool is_last)
{
	enum drain_marker found = MARKER_NONE;

	if (open_directory(drain) && drain_marker_read(drain->directory, &found) != 0)
		return; /* the last state stays in force */
	bool has_neighbour = found != drain->control.marker && drain->directory >= 0 &&
		drain_marker_daemons(drain->directory) > 0;
	enum marker_finding finding = drain_control_on_read(&drain->control, found, has_neighbour);

	if (finding == FINDING_IS_VALID)
		node_set_trouble(drain->node, "drain marker", NULL);
	else if (finding == FINDING_IS_LOST || is_last)
		restore_marker(drain);
}

static bool note_move(struct drain *drain, enum drain_marker to, int error)
{
	if (error == 0)
		drain_control_on_moved(&drain->control, to);
	else if (error != ENOENT && !drain->has_warned)
		warn("cannot rename the drain marker in '%s': %s; retrying", drain->path, strerror(error));
	drain->has_warned = error != 0;
	return error == 0;
}

/* The command removes the reasons of a refusal, so they are always written. */
static void publish(struct drain *drain, const struct drain_verdict *verdict)
{
	if (bytes_equal(buffer_bytes(verdict->reasons), buffer_bytes(&drain->reasons)) && verdict->next != MARKER_REFUSED)
		return;
	buffer_assign(&drain->reasons, buffer_bytes(verdict->reasons));
	drain->reasons_version++;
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
	unserved_votes_free(drain->unserved);
	drain->unserved = NULL;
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

static void survey_groups(struct drain *drain, msec now, struct stores *stores, struct lock_service *locks,
	struct drain_survey *survey)
{
	if (!drain->unserved)
		drain->unserved = unserved_votes_new(drain->node, &drain->session->identity.public_key, drain->data);
	lock_service_survey(locks, now, survey);
	stores_survey(stores, now, survey);
	unserved_votes_survey(drain->unserved, now, survey);
	if (access_is_revoked(node_access(drain->node)))
		drain_survey_set_revoked(survey);
}

/* Returns the next marker. */
static enum drain_marker poll_marker(struct drain *drain, msec now, struct stores *stores, struct lock_service *locks)
{
	struct drain_survey survey;

	read_marker(drain, false);
	if (drain_control_begin_poll(&drain->control, now, &survey))
		survey_groups(drain, now, stores, locks, &survey);
	else
		forget_request(drain);
	const struct drain_verdict verdict = drain_control_end_poll(&drain->control, now, &survey,
		drain->session->closing_stores > 0);

	if (verdict.reasons)
		publish(drain, &verdict);
	if (verdict.reasons && verdict.next == MARKER_REFUSED)
		log_refusal(verdict.reasons);
	set_stuck(drain, verdict.is_stuck ? verdict.reasons : NULL);
	drain_survey_fini(&survey);
	return verdict.next;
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
	if (drain->control.marker == MARKER_REFUSED)
		forget_request(drain);
	else if (drain->control.marker == MARKER_NONE)
		notice("resumed: this node joins its stores and the lock group again");
	else if (drain->control.marker == MARKER_DONE)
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

static void start_write(struct drain *drain, enum drain_marker next)
{
	static const struct async_job_ops ops = {run_write, end_write, drop_write};

	if (next == drain->control.marker && drain->reasons_written == drain->reasons_version)
		return;
	struct drain_write *write = memory_new(sizeof *write);

	*write = (struct drain_write){drain, fcntl(drain->directory, F_DUPFD_CLOEXEC, 0), drain->reasons_written,
		drain->reasons_version, .from = drain->control.marker, .to = next};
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
	read_marker(drain, false);
	const enum drain_marker found = drain->control.marker;
	const enum drain_marker first = drain_control_first_move(&drain->control,
		found == MARKER_DONE && drain_marker_is_outdated(drain->directory));

	if (first != found && note_move(drain, first, drain_marker_move(drain->directory, found, first)) &&
		first == MARKER_ACTIVE)
		warn("the stores were used after the drain, so this node may have votes: draining again");
	if (drain_mode(drain) != DRAIN_OFF)
		warn("this node is %s: run 'mosaik node resume' to serve its stores and locks again",
			drain->control.marker == MARKER_DONE ? "drained" : "being drained");
	return drain;
}

void drain_save(struct drain *drain)
{
	if (drain)
		read_marker(drain, true);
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
	return drain ? drain_control_mode(&drain->control) : DRAIN_OFF;
}

bool drain_on_fact(struct drain *drain, const struct node_fact *fact)
{
	return drain && unserved_votes_on_fact(drain->unserved, fact);
}

void drain_turn(struct drain *drain, msec now, struct stores *stores, struct lock_service *locks)
{
	if (drain && now >= drain_deadline(drain))
		start_write(drain, poll_marker(drain, now, stores, locks));
	lock_service_drain(locks, now, drain_mode(drain));
	stores_drain(stores, drain_mode(drain));
}

msec drain_deadline(const struct drain *drain)
{
	return drain && !drain->write ? drain->control.poll_at : MSEC_NEVER;
}
