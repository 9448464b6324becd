/* placement_wait.c - see placement_wait.h. */
#include "program/client/placement_wait.h"

#include "client/group/settings_edit.h"
#include "program/client/placement_text.h"
#include "program/client/remote_settings.h"
#include "stores/pool/pool_lookup.h"

#define WRITABLE_POLL 25 /* msec */

/* A member may be a new, empty copy that has yet to reach the others, so they are asked in turn. */
static int await_writable(struct remote *remote, const struct pool_record *record, msec until)
{
	char hosts[POOL_HOSTS_TEXT_SIZE];
	struct group_status store;

	for (;;) {
		int status = remote_health(remote, &store);

		if (status != EXIT_YES || health_accepts_writes(&store))
			return status;
		if (remote_now(remote) >= until)
			break;
		if (!remote_move(remote))
			remote_pause_until(remote, remote_now(remote) + WRITABLE_POLL);
	}
	report("no-leader", NULL, "%s '%s' exists on %s, but accepts no writes; 'mosaik status' shows the cause and the repair",
		record->spec.kind, record->spec.name, pool_lookup_hosts(record, hosts));
	return EXIT_TEMPORARY;
}

static int compare_settings(struct remote *remote, const struct pool_progress *progress, const struct pool_record *record)
{
	struct placement_error error;
	struct store_info info;
	int status = remote_settings_read(remote, &info);

	if (status != EXIT_YES)
		return status;
	const struct store_settings present = pool_call_present(record, &info);

	if (placement_compare(progress, &present, &error))
		return EXIT_YES;
	report(error.word, NULL, "%s", error.text);
	return error.status;
}

int placement_wait_for_creation(struct remote *remote, const struct pool_call *call, const struct pool_record *record,
	msec until)
{
	int status = await_writable(remote, record, until);

	if (status == EXIT_YES && pool_call_needs_settings(call))
		status = compare_settings(remote, &call->progress, record);
	if (status != EXIT_YES || !store_settings_has(&call->progress.compared, SETTING_REPLICAS))
		return status;
	return placement_wait_for_voters(remote, &call->progress.request.spec, until);
}

int placement_wait_for_voters(struct remote *remote, const struct pool_spec *spec, msec until)
{
	struct group_status store;

	for (;;) {
		int status = remote_health(remote, &store);

		if (status != EXIT_YES || settings_edit_has_voters(&store, spec->replicas))
			return status;
		if (remote_now(remote) >= until)
			break;
		remote_pause_until(remote, remote_now(remote) + POOL_CALL_PAUSE_MAX);
	}
	report("deadline", NULL, "%s '%s' does not have %u voters yet; run the command again", spec->kind, spec->name,
		spec->replicas);
	return EXIT_DEADLINE;
}
