/*
 * collection_while.c - `put --while` and `add --while`: an ephemeral entry that exists while CMD runs.
 *
 * CMD does not depend on the lease, so it runs without a guardian. If the lease is lost, CMD keeps running, and the entry is
 * written again when a member can be reached.
 */
#include "cmd/collections/collection_command.h"
#include "cmd/lease/lease_renewer.h"
#include "cmd/values/values.h"
#include "cmd/io/command.h"
#include "cmd/lease/guardian.h"

struct held_entry {
	const struct collection_invocation *invocation;
	struct collection_shape shape;
	struct lease lease;
	struct buffer value;             /* in stored form */
	int signal;        /* received, and not yet passed on to CMD */
	int died_of;
};

static void encode_put(const struct held_entry *entry, bool returns, struct buffer *command)
{
	const struct lease *lease = &entry->lease;

	hold_put(command,
		&(struct hold_put){buffer_bytes(&lease->key), buffer_bytes(&entry->value), lease->holder,
			bytes_of_text(lease->host), returns});
}

static void renew(struct held_entry *entry)
{
	struct lease *lease = &entry->lease;
	enum holder_wish wish = holder_next(&lease->timing, guardian_clock());
	bool may_share = entry->shape.kind == COLLECTION_SET && !lease->fallback.is_active &&
		remote_has_capabilities(lease->remote, SKILL_JOBS);
	struct buffer command = {0};

	if (wish == HOLDER_WAITS)
		return;
	if (wish == HOLDER_RENEWS)
		hold_renew(&command, buffer_bytes(&lease->key), &lease->holder);
	else if (may_share)
		hold_join(&command, buffer_bytes(&lease->key), &lease->holder, true);
	else
		encode_put(entry, true, &command);
	lease_send(lease, &command);
}

/* Returns the exit status of CMD, or 125 to 127 if it could not be started. */
static int run_command(struct held_entry *entry)
{
	struct remote *remote = entry->lease.remote;
	struct child *child;
	int status = EXIT_WRAPPER;

	remote_deadline(remote, MSEC_NEVER);
	remote_repeats(remote, true);      /* all further commands are idempotent */
	remote_heed(remote, &entry->signal);
	child = command_start(remote_runtime(remote), entry->invocation->command, NULL, &status);
	while (child && !child_has_ended(child, &status)) {
		lease_receive(&entry->lease);
		if (entry->signal != 0) {
			entry->died_of = entry->signal;
			child_signal(child, entry->signal);
			entry->signal = 0;
		}
		renew(entry);
		lease_wait(&entry->lease);
	}
	child_free(child);
	remote_deadline(remote, msec_after(remote_now(remote), entry->invocation->settings->common.timeout));
	return status;
}

/* Returns the exit status. */
static int read_operands(struct held_entry *entry)
{
	char *const *operand = entry->invocation->operand;
	const enum type *type = entry->shape.type;

	if (values_parse_part(PART_KEY, type[PART_KEY], bytes_of_text(operand[0]), &entry->lease.key) != OK)
		return collection_refuse(operand[0], type[PART_KEY]);
	if (entry->invocation->count > 1 && values_parse(type[PART_VALUE], bytes_of_text(operand[1]), &entry->value) != OK)
		return collection_refuse(operand[1], type[PART_VALUE]);
	return EXIT_YES;
}

/* Returns the exit status. */
static int acquire(struct held_entry *entry)
{
	struct lease *lease = &entry->lease;
	struct buffer join = {0}, put = {0};
	struct lease_answer answer;
	int status;

	if (!remote_understands(lease->remote, SKILL_HOLDING))
		return EXIT_PROTOCOL;
	lease_begin(lease, false);
	encode_put(entry, false, &put);
	if (entry->shape.kind == COLLECTION_SET) {
		hold_join(&join, buffer_bytes(&lease->key), &lease->holder, false);
		status = lease_propose_either(lease, &join, &put, &answer);
	} else {
		status = lease_propose(lease, &put, &answer);
	}
	if (status != EXIT_YES || answer.result.outcome == OUTCOME_DONE)
		return status;
	if (answer.result.outcome == OUTCOME_FULL)
		report("refused", NULL, "the key already has the maximum of %d --while holders", HOLD_SHARED_MAX);
	else
		report("refused", NULL, "the entry was refused: %s", outcome_name(answer.result.outcome));
	return EXIT_DATA;
}

static int hold_while_running(struct held_entry *entry)
{
	struct buffer command = {0};
	struct lease_answer answer;
	int status = read_operands(entry);

	if (status == EXIT_YES)
		status = acquire(entry);
	if (status != EXIT_YES)
		return status;
	status = run_command(entry);
	hold_end(&command, buffer_bytes(&entry->lease.key), &entry->lease.holder);
	if (lease_propose(&entry->lease, &command, &answer) != EXIT_YES)
		warn("cannot remove the entry; its lease expires %d s after the last renewal", HOLD_SPAN / 1000);
	return status;
}

int collection_while_run(const struct collection_invocation *invocation)
{
	struct held_entry entry = {.invocation = invocation};
	int wanted = invocation->kind == COLLECTION_MAP ? 2 : 1, status;
	struct remote *remote;

	if (!invocation->command || invocation->count != wanted)
		usage_error("%s --while takes STORE KEY%s -- CMD", invocation->verb, wanted == 2 ? " VALUE" : "");
	remote = collection_find(invocation, (struct remote_wanted){.writes = true, .stays = true}, &entry.shape);
	lease_init(&entry.lease, remote, "if several processes hold this key, it is removed when the newest one ends");
	status = remote_free(remote, hold_while_running(&entry));
	lease_fini(&entry.lease);
	buffer_fini(&entry.value);
	if (entry.died_of != 0)
		runtime_die_of(entry.died_of);
	return status;
}
