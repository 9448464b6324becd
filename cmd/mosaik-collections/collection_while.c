/*
 * collection_while.c - `put --while` and `add --while`: an ephemeral entry that exists while CMD runs.
 *
 * CMD does not depend on the lease, so it runs without a guardian. If the lease is lost, CMD keeps running, and the entry is
 * written again when a member can be reached.
 */
#include "cmd/mosaik-collections/subcommands.h"
#include "program/lease/lease_holder.h"
#include "program/lease/lease_supervisor.h"
#include "program/options/notice.h"
#include "program/values/values.h"
#include "stores/collections/lease_client.h"
#include "stores/collections/result.h"

struct leased_entry {
	const struct collection_invocation *invocation;
	struct remote *remote;
	struct collection_shape shape;
	struct buffer key, value;   /* in stored form */
	struct lease_holder holder;
	struct lease_client timing;
	uint64_t ticket;            /* of the renewal in flight */
	struct lease_supervisor command;
};

/* Several processes can hold one element of a set. */
static void encode_acquire(const struct leased_entry *entry, bool is_reacquire, struct buffer *command)
{
	if (entry->shape.kind == COLLECTION_SET)
		lease_join(command, buffer_bytes(&entry->key), &entry->holder.id, is_reacquire);
	else
		lease_put(command,
			&(struct lease_put){buffer_bytes(&entry->key), buffer_bytes(&entry->value), entry->holder.id,
				bytes_of_text(entry->holder.host), is_reacquire});
}

static void send_renewal(struct leased_entry *entry)
{
	enum lease_client_action action = lease_client_next(&entry->timing, guardian_clock());
	struct buffer command = {0};

	if (action == LEASE_CLIENT_WAIT)
		return;
	if (action == LEASE_CLIENT_RENEW)
		lease_renew(&command, buffer_bytes(&entry->key), &entry->holder.id);
	else
		encode_acquire(entry, true, &command);
	entry->ticket = remote_send(entry->remote,
		&(struct client_request){.kind = REQUEST_PROPOSE, .bytes = buffer_bytes(&command)});
	if (entry->ticket == 0)
		lease_client_unsent(&entry->timing, guardian_clock());
	buffer_fini(&command);
}

static msec renew(void *self)
{
	struct leased_entry *entry = self;
	struct client_fact fact;
	struct result result;

	while (remote_take(entry->remote, &fact)) {
		if (fact.kind == CLIENT_UP)
			lease_client_unanswered(&entry->timing, guardian_clock());
		if (fact.kind != CLIENT_RESULT || fact.ticket != entry->ticket || !entry->timing.in_flight)
			continue;
		if (fact.reason == OK && result_decode(fact.bytes, &result) == OK)
			lease_client_answered(&entry->timing, guardian_clock(), result.outcome == OUTCOME_DONE);
		else
			lease_client_unsent(&entry->timing, guardian_clock());
	}
	send_renewal(entry);
	return entry->timing.next_at > guardian_clock() ? entry->timing.next_at : guardian_clock() + LEASE_CLIENT_RETRY;
}

/* Returns the exit status. */
static int propose(struct leased_entry *entry, struct bytes command, struct result *out)
{
	struct client_fact answer;
	enum error error = remote_ask(entry->remote, &(struct client_request){.kind = REQUEST_PROPOSE, .bytes = command},
		&answer);

	if (error != OK)
		return remote_outcome(entry->remote, error);
	return result_decode(answer.bytes, out) == OK ? EXIT_YES : remote_malformed();
}

/* Returns the exit status. */
static int read_operands(struct leased_entry *entry)
{
	char *const *operand = entry->invocation->operand;
	const enum type *type = entry->shape.type;

	if (values_parse_part(PART_KEY, type[PART_KEY], bytes_of_text(operand[0]), &entry->key) != OK)
		return collection_refuse(operand[0], type[PART_KEY]);
	if (entry->invocation->count > 1 && values_parse(type[PART_VALUE], bytes_of_text(operand[1]), &entry->value) != OK)
		return collection_refuse(operand[1], type[PART_VALUE]);
	return EXIT_YES;
}

/* Returns the exit status. */
static int acquire(struct leased_entry *entry)
{
	struct buffer command = {0};
	struct result result = {.outcome = OUTCOME_MALFORMED};
	int status;

	lease_holder_init(&entry->holder, entry->invocation->settings->common.host_name);
	lease_client_init(&entry->timing, false, guardian_clock());
	encode_acquire(entry, false, &command);
	status = propose(entry, buffer_bytes(&command), &result);
	buffer_fini(&command);
	if (status != EXIT_YES || result.outcome == OUTCOME_DONE)
		return status;
	if (result.outcome == OUTCOME_FULL)
		report("refused", NULL, "the key already has the maximum of %d --while holders", LEASE_SHARED_MAX);
	else
		report("refused", NULL, "the entry was refused: %s", outcome_name(result.outcome));
	return EXIT_DATA;
}

static int hold_while_running(struct leased_entry *entry)
{
	struct buffer command = {0};
	struct result result = {.outcome = OUTCOME_MALFORMED};
	int status = read_operands(entry);

	if (status == EXIT_YES)
		status = acquire(entry);
	if (status != EXIT_YES)
		return status;
	lease_supervisor_start_unguarded(&entry->command, remote_runtime(entry->remote), entry->invocation->command);
	lease_supervisor_run(&entry->command, entry->remote, renew, entry);
	lease_supervisor_close(&entry->command);
	remote_deadline(entry->remote, msec_after(remote_now(entry->remote), entry->invocation->settings->common.timeout));
	lease_end(&command, buffer_bytes(&entry->key), &entry->holder.id);
	if (propose(entry, buffer_bytes(&command), &result) != EXIT_YES)
		warn("cannot remove the entry; its lease expires %d s after the last renewal", LEASE_DURATION / 1000);
	buffer_fini(&command);
	return entry->command.end.status;
}

int collection_while_run(const struct collection_invocation *invocation)
{
	struct leased_entry entry = {.invocation = invocation};
	int wanted = invocation->kind == COLLECTION_MAP ? 2 : 1, status;

	notice_never_block();
	if (!invocation->command || invocation->count != wanted)
		usage_error("%s --while takes STORE KEY%s -- CMD", invocation->verb, wanted == 2 ? " VALUE" : "");
	entry.remote = collection_find(invocation,
		(struct remote_wanted){.permission = ACCESS_WRITE, .waiting = WAITS_FOR_FAILOVER}, &entry.shape);
	status = remote_free(entry.remote, hold_while_running(&entry));
	buffer_fini(&entry.key);
	buffer_fini(&entry.value);
	if (entry.command.forwarded != 0)
		runtime_die_of(entry.command.forwarded);
	return status;
}
