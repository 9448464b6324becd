/*
 * collection_while.c - `put --while` and `add --while`: an ephemeral entry that exists while CMD runs.
 *
 * CMD does not depend on the lease, so it runs without a guardian. If the lease is lost, CMD keeps running, and the entry is
 * written again when a member can be reached.
 */
#include <signal.h>

#include "cmd/collections/collection_command.h"
#include "cmd/lease/lease_renewer.h"
#include "cmd/options/notice.h"
#include "cmd/values/values.h"
#include "cmd/io/command.h"
#include "cmd/lease/guardian.h"

struct leased_entry {
	bool is_stopped;   /* CMD was sent TERM, because this host is refused */
	const struct collection_invocation *invocation;
	struct collection_shape shape;
	struct lease_renewer renewer;
	struct buffer value;   /* in stored form */
	int signal;            /* received, and not yet passed on to CMD */
	int died_of;
};

static void encode_put(const struct leased_entry *entry, bool is_reacquire, struct buffer *command)
{
	const struct lease_renewer *renewer = &entry->renewer;

	lease_put(command,
		&(struct lease_put){buffer_bytes(&renewer->key), buffer_bytes(&entry->value), renewer->holder,
			bytes_of_text(renewer->host), is_reacquire});
}

static void renew(struct leased_entry *entry)
{
	struct lease_renewer *renewer = &entry->renewer;
	enum lease_client_action action = lease_client_next(&renewer->timing, guardian_clock());
	bool may_share = entry->shape.kind == COLLECTION_SET && !renewer->fallback.is_active &&
		remote_has_capabilities(renewer->remote, SKILL_JOBS);
	struct buffer command = {0};

	if (action == LEASE_CLIENT_WAIT)
		return;
	if (action == LEASE_CLIENT_RENEW)
		lease_renew(&command, buffer_bytes(&renewer->key), &renewer->holder);
	else if (may_share)
		lease_join(&command, buffer_bytes(&renewer->key), &renewer->holder, true);
	else
		encode_put(entry, true, &command);
	lease_renewer_send(renewer, &command);
}

/* Returns the exit status of CMD, or 125 to 127 if it could not be started. */
static int run_command(struct leased_entry *entry)
{
	struct remote *remote = entry->renewer.remote;
	struct child *child;
	int status = EXIT_WRAPPER;

	remote_deadline(remote, MSEC_NEVER);
	remote_set_idempotent(remote, true);      /* all further commands are idempotent */
	remote_capture_signals(remote, &entry->signal);
	child = command_start(remote_runtime(remote), entry->invocation->command, NULL, &status);
	while (child && !child_has_ended(child, &status)) {
		lease_renewer_receive(&entry->renewer);
		if (entry->signal != 0) {
			entry->died_of = entry->signal;
			child_signal(child, entry->signal);
			entry->signal = 0;
		}
		if (remote_is_denied(remote) && !entry->is_stopped) {
			child_signal(child, SIGTERM);   /* no renewal can succeed any more */
			entry->is_stopped = true;
		}
		renew(entry);
		lease_renewer_wait(&entry->renewer);
	}
	child_free(child);
	remote_deadline(remote, msec_after(remote_now(remote), entry->invocation->settings->common.timeout));
	return status;
}

/* Returns the exit status. */
static int read_operands(struct leased_entry *entry)
{
	char *const *operand = entry->invocation->operand;
	const enum type *type = entry->shape.type;

	if (values_parse_part(PART_KEY, type[PART_KEY], bytes_of_text(operand[0]), &entry->renewer.key) != OK)
		return collection_refuse(operand[0], type[PART_KEY]);
	if (entry->invocation->count > 1 && values_parse(type[PART_VALUE], bytes_of_text(operand[1]), &entry->value) != OK)
		return collection_refuse(operand[1], type[PART_VALUE]);
	return EXIT_YES;
}

/* Returns the exit status. */
static int acquire(struct leased_entry *entry)
{
	struct lease_renewer *renewer = &entry->renewer;
	struct buffer join = {0}, put = {0};
	struct lease_renewer_answer answer;
	int status;

	if (!remote_check_capability(renewer->remote, SKILL_HOLDING))
		return EXIT_PROTOCOL;
	lease_renewer_begin(renewer, false);
	encode_put(entry, false, &put);
	if (entry->shape.kind == COLLECTION_SET) {
		lease_join(&join, buffer_bytes(&renewer->key), &renewer->holder, false);
		status = lease_renewer_propose_either(renewer, &join, &put, &answer);
	} else {
		status = lease_renewer_propose(renewer, &put, &answer);
	}
	if (status != EXIT_YES || answer.result.outcome == OUTCOME_DONE)
		return status;
	if (answer.result.outcome == OUTCOME_FULL)
		report("refused", NULL, "the key already has the maximum of %d --while holders", LEASE_SHARED_MAX);
	else
		report("refused", NULL, "the entry was refused: %s", outcome_name(answer.result.outcome));
	return EXIT_DATA;
}

static int hold_while_running(struct leased_entry *entry)
{
	struct buffer command = {0};
	struct lease_renewer_answer answer;
	int status = read_operands(entry);

	if (status == EXIT_YES)
		status = acquire(entry);
	if (status != EXIT_YES)
		return status;
	remote_set_supervising(entry->renewer.remote, true);
	status = run_command(entry);
	remote_set_supervising(entry->renewer.remote, false);
	lease_end(&command, buffer_bytes(&entry->renewer.key), &entry->renewer.holder);
	if (lease_renewer_propose(&entry->renewer, &command, &answer) != EXIT_YES)
		warn("cannot remove the entry; its lease expires %d s after the last renewal", LEASE_DURATION / 1000);
	return status;
}

int collection_while_run(const struct collection_invocation *invocation)
{
	struct leased_entry entry = {.invocation = invocation};
	int wanted = invocation->kind == COLLECTION_MAP ? 2 : 1, status;
	struct remote *remote;

	notice_never_block();
	if (!invocation->command || invocation->count != wanted)
		usage_error("%s --while takes STORE KEY%s -- CMD", invocation->verb, wanted == 2 ? " VALUE" : "");
	remote = collection_find(invocation, (struct remote_wanted){.writes = true, .is_persistent = true}, &entry.shape);
	lease_renewer_init(&entry.renewer, remote,
		"if several processes hold this key, it is removed when the newest one ends");
	status = remote_free(remote, hold_while_running(&entry));
	lease_renewer_fini(&entry.renewer);
	buffer_fini(&entry.value);
	if (entry.died_of != 0)
		runtime_die_of(entry.died_of);
	return status;
}
