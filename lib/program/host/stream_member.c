/* stream_member.c - see stream_member.h. */
#include "program/host/stream_member.h"

#include <errno.h>

#include "program/options/group_name.h"
#include "program/host/stream_faults.h"
#include "disk/journal/replica_journal.h"
#include "node/node_memory.h"
#include "node/stream_readers.h"

#define READY_TICKET (STREAM_REPLICA_TICKET + 1)
#define READY_RETRY 100 /* msec */
#define FIXED_SIZE (64u << 10) /* bytes beyond those of any store: the journal and the replica */

static_assert(READY_TICKET < STREAM_READERS_TICKETS, "each part has its own tickets");

struct stream_member {
	struct participant *participant;
	struct replica_journal *files;
	struct stream_replica *replica;
	struct stream_readers readers;
	struct stream_faults faults;
	struct memory_claim fixed_claim;
	msec ready_check_at; /* MSEC_NEVER: its linearizable read is open, or has succeeded */
	bool is_ready;
};

char *stream_member_listed(const char *name)
{
	struct buffer listed = {0};

	group_name_check(STREAM_KIND, name);
	(void)options_id(STREAM_KIND, name);
	buffer_append(&listed, bytes_of_text(STREAM_KIND " "));
	buffer_append(&listed, bytes_of(name, strlen(name) + 1));
	return (char *)listed.data;
}

static enum store_trouble open_files(const char *directory, const struct id *group, void **files)
{
	struct replica_journal *journal = NULL;
	enum store_trouble trouble = replica_journal_open(directory, group, &journal);

	*files = journal;
	return trouble;
}

static void drop_files(void *files)
{
	replica_journal_drop(files);
}

const struct annex_files_ops stream_member_files = {open_files, drop_files};

int stream_member_open(struct participant *participant, struct group *group, void *files,
	const struct stream_member_options *options, struct stream_member **out)
{
	struct runtime *runtime = participant->session->runtime;
	const struct stream_replica_options replica = {group, &replica_journal_ops, files, .retention = options->retention};
	struct stream_member *member = memory_new(sizeof *member);

	replica_journal_attach(files, runtime_loop(runtime));
	memory_claim_init(&member->fixed_claim, node_memory_account(runtime_node(runtime)), CLAIM_FIXED, NULL);
	memory_claim_set(&member->fixed_claim, FIXED_SIZE);
	member->participant = participant;
	member->files = files;
	member->replica = stream_replica_new(&replica, runtime_now(runtime));
	member->readers = (struct stream_readers){.group = group, .replica = member->replica};
	member->faults = (struct stream_faults){participant, .files = files};
	const struct delivery_options delivery = {runtime_node(runtime), participant->options.name, .retry = options->retry};

	if (!stream_readers_open(&member->readers, runtime_now(runtime), delivery, participant->options.policy)) {
		report("in-use", NULL, "this node already has the stream '%s'", participant->options.name);
		stream_member_close(member);
		return EXIT_CONFIG;
	}
	*out = member;
	return EXIT_YES;
}

void stream_member_close(struct stream_member *member)
{
	if (!member)
		return;
	if (member->readers.delivery) /* otherwise the runtime may be closed */
		stream_readers_close(&member->readers, runtime_now(member->participant->session->runtime));
	stream_faults_clear(&member->faults);
	if (member->replica)
		stream_replica_flush(member->replica);
	stream_replica_free(member->replica);
	replica_journal_close(member->files, &member->participant->session->closing_stores);
	memory_claim_fini(&member->fixed_claim);
	memory_free(member);
}

static bool is_running(const struct stream_member *member)
{
	return member && member->participant->group && !member->participant->session->leaving;
}

static void turn_replica(struct stream_member *member, msec now)
{
	replica_journal_turn(member->files, now, store_is_full(member->participant->store));
	stream_replica_turn(member->replica, now, runtime_wall(member->participant->session->runtime));
}

static void on_answer(struct stream_member *member, msec now, const struct group_fact *answer)
{
	if (answer->ticket == READY_TICKET) {
		member->is_ready = answer->reason == OK;
		member->ready_check_at = member->is_ready ? MSEC_NEVER : now + READY_RETRY;
	} else {
		turn_replica(member, now);
		stream_readers_on_answer(&member->readers, now, answer);
	}
}

bool stream_member_fact(struct stream_member *member, msec now, const struct node_fact *fact)
{
	if (!is_running(member))
		return false;
	if (fact->kind == NODE_STREAM)
		return stream_readers_on_fact(&member->readers, now, &fact->stream);
	if (fact->kind != NODE_GROUP || !id_equal(&fact->group, &member->participant->id))
		return false;
	stream_replica_on_fact(member->replica, now, &fact->group_fact);
	if (fact->group_fact.kind == GROUP_ANSWER)
		on_answer(member, now, &fact->group_fact);
	return false;
}

static msec ready_check_due(const struct stream_member *member)
{
	const struct stream_replica_status *status = &member->faults.status;

	return status->intake != STREAM_IS_STARTING && status->to_copy == 0 ? member->ready_check_at : MSEC_NEVER;
}

void stream_member_set_hold(struct stream_member *member, bool holds)
{
	if (member)
		stream_replica_set_hold(member->replica, holds);
}

void stream_member_turn(struct stream_member *member, msec now)
{
	if (!member)
		return;
	if (!is_running(member)) {
		stream_readers_close(&member->readers, now);
		return;
	}
	struct participant *participant = member->participant;

	turn_replica(member, now);
	int error = replica_journal_error(member->files);

	if (error != 0) {
		report("storage", NULL, "cannot use the journal of stream '%s' in '%s': %s", participant->options.name,
			participant->options.data, error == ENOENT ? "a file was removed or replaced" : strerror(error));
		participant_faults_set_io_error(participant, error);
		stream_readers_close(&member->readers, now);
		participant_halt(participant, EXIT_IO);
		return;
	}
	stream_readers_turn(&member->readers, now);
	stream_faults_turn(&member->faults, now, member->replica, member->is_ready);
	participant->annex_bytes = replica_journal_bytes(member->files);
	if (now >= ready_check_due(member)) {
		member->ready_check_at = MSEC_NEVER;
		group_query(participant->group, now, &(struct group_query){READY_TICKET, QUERY_STRONG, .deadline = MSEC_NEVER});
	}
}

msec stream_member_deadline(const struct stream_member *member)
{
	if (!is_running(member))
		return MSEC_NEVER;
	msec due = msec_min(msec_min(stream_replica_deadline(member->replica), replica_journal_deadline(member->files)),
		msec_min(delivery_due(member->readers.delivery), ready_check_due(member)));

	return member->faults.hold_ends_at != 0 ? msec_min(due, member->faults.hold_ends_at) : due;
}

bool stream_member_is_idle(const struct stream_member *member)
{
	return !member ||
		(is_running(member) && replica_journal_is_idle(member->files) &&
			!stream_replica_awaits_memory(member->replica) && !delivery_has_consumers(member->readers.delivery));
}

bool stream_member_is_ready(const struct stream_member *member)
{
	return member && member->is_ready;
}
