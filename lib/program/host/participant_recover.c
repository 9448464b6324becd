/*
 * participant_recover.c - the last resort for a group whose majority is lost for ever: see participant_data.h.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "core/base/memory.h"
#include "program/host/data_label.h"
#include "program/host/participant_data.h"
#include "program/options/key_file.h"
#include "program/session/awaited.h"
#include "program/session/refusal.h"
#include "disk/raftlog/store_recover.h"
#include "mesh/discovery/group_name.h"

static _Noreturn void absent(const struct participant_options *options)
{
	static const char *const hints[] = {
		"use the same options as at its creation: network, name, --key, --lan, types (-T), --capacity or --sm-id",
		NULL};

	fail(EXIT_CONFIG, "no-data", hints, "there is no data of %s in '%s'", GROUP_LABEL(options->kind, options->name), options->data);
}

static _Noreturn void ask(const struct participant_options *options, const struct recovered *found)
{
	static const char *const hints[] = {"recover only if a majority of the voters is permanently lost",
		"run it on one survivor only: the one with the highest term, and then the highest index", NULL};

	fail(EXIT_USAGE, "survivors", hints,
		"%s is at version %llu here (term %llu, index %llu, voters %zu): add --from-survivors to make this "
		"member the only voter", GROUP_LABEL(options->kind, options->name), (unsigned long long)found->position,
		(unsigned long long)found->term, (unsigned long long)found->index, found->voters);
}

static int tell(const struct participant_options *options, const struct recovered *found)
{
	bool is_stream = found->next_offset != STATE_FIGURE_NONE;
	unsigned long long point = is_stream ? found->next_offset : found->position;

	warn("%s continues from %s %llu with this member as the only voter: "
		"acknowledged writes after that may be lost", GROUP_LABEL(options->kind, options->name),
		is_stream ? "offset" : "version", point);
	if (printf("%llu\n", point) < 0 || fflush(stdout) != 0)
		fail(EXIT_IO, "stdout", NULL, "cannot write to stdout: %s", strerror(errno));
	return EXIT_YES;
}

static _Noreturn void refuse(const struct participant_options *options, enum store_recovered why, enum store_trouble trouble)
{
	if (why == STORE_RECOVER_ABSENT)
		absent(options);
	if (why == STORE_RECOVER_TROUBLE)
		participant_trouble(options, trouble);
	if (why == STORE_RECOVER_DAMAGED)
		fail(EXIT_DATA, "damaged", NULL, "the data in '%s' is damaged: nothing was changed", options->data);
	if (why == STORE_RECOVER_EMPTY)
		fail(EXIT_DATA, "empty", NULL, "'%s' has no data of %s yet: nothing was changed",
			options->data, GROUP_LABEL(options->kind, options->name));
	fail(EXIT_DATA, "gave-way", NULL,
		"this copy of %s gave way to another history, whose members have the current data: nothing was changed",
		GROUP_LABEL(options->kind, options->name));
}

int participant_recover(const struct common *common, const struct participant_options *options, const char *new_key, bool sure)
{
	struct store_recovery recovery = {.directory = options->data, .seed = participant_random(), .is_trial = !sure};
	struct store_recovery_result result = {.trouble = STORE_NO_TROUBLE};
	enum store_recovered done;
	struct keypair pair;
	int lock = -1;

	if (!options->data)
		usage_error("recover needs --data DIR");
	refusal_require(common, ACCESS_SERVE, &(struct access_target){options->kind, options->name});
	recovery.group = participant_group(common, options);
	data_label_check(options, &recovery.group);
	if (!participant_has_data(options, &recovery.group))
		absent(options);
	recovery.changes_owner = new_key != NULL;
	if (new_key || common->identity_path)
		key_file_load(new_key ? new_key : common->identity_path, &pair);
	else
		participant_keep_identity(options, &recovery.group, &pair, &lock);
	recovery.peer = pair.public_key;
	memory_wipe(&pair, sizeof pair);
	if (sure && options->lease_span > 0)
		awaited_workers("lost replicas", options->lease_span); /* the survivor may not know the last leases */
	recovery.state = options->state(options->self);
	done = store_recover(&recovery, &result);
	recovery.state.ops->free(recovery.state.self);
	if (lock >= 0)
		close(lock);
	if (done != STORE_RECOVERED)
		refuse(options, done, result.trouble);
	if (result.quarantined[0])
		warn("using the quarantined store '%s', because the current one has no commands", result.quarantined);
	if (result.is_wal_lost)
		warn("the write-ahead log of %s is missing or damaged, so its last writes may be lost; prefer an intact survivor",
			GROUP_LABEL(options->kind, options->name));
	if (options->check_survivor)
		options->check_survivor(options->name, &recovery, &result);
	if (!sure)
		ask(options, &result.found);
	return tell(options, &result.found);
}
