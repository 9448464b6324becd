/* mosaik-stream - runs and manages replicated streams. */
#include <string.h>

#include "cmd/mosaik-stream/replicas.h"
#include "cmd/mosaik-stream/verbs.h"
#include "cmd/shared/options/group_name.h"
#include "cmd/shared/options/printed.h"
#include "streams/replica/stream_state.h"

static const struct stream_verb {
	const char *name;
	int (*run)(const struct stream_invocation *invocation);
	int operands_min, operands_max; /* after the name of the stream */
} verbs[] = {{"serve", replicas_serve, 0, 0}, {"status", replicas_status, 0, 0}, {"members", replicas_status, 0, 0},
	{"declare-dead", replicas_declare_dead, 1, 1}, {"resolve", replicas_resolve, 0, 0}, {"recover", replicas_recover, 0, 0},
	{"drop", replicas_drop, 0, 0}, {"info", verbs_info, 0, 0}, {"groups", verbs_groups, 0, 1},
	{"failed", verbs_failed, 0, 1}, {"rewind", verbs_rewind, 2, 2}, {"retry", verbs_retry, 1, 2},
	{"delete-group", verbs_delete_group, 1, 1}, {"keep", verbs_keep, 1, 2}, {"trim", verbs_trim, 1, 1},
	{"release", verbs_release, 0, 0}};

static int run(struct stream_settings *settings, int count, char **operand)
{
	const struct subcommand *subcommand = options_subcommand(&command, &settings->common, count > 0 ? operand[0] : NULL);
	const struct stream_verb *verb = verbs;

	if (strcmp(subcommand->name, "dump") == 0) {
		if (count > 1)
			usage_error("unexpected operand '%s'; dump reads only --archive DIR", operand[1]);
		return replicas_dump(settings);
	}
	while (strcmp(verb->name, subcommand->name) != 0)
		verb++;
	if (count < 2 + verb->operands_min)
		usage_error("%s needs %s", verb->name, subcommand->operands);
	if (count > 2 + verb->operands_max)
		usage_error("unexpected operand '%s'", operand[2 + verb->operands_max]);
	group_name_check(STREAM_KIND, operand[1]);
	if (!settings->common.has_timeout && (verb->run == replicas_serve || settings->follow))
		settings->common.timeout = MSEC_NEVER;
	return verb->run(&(struct stream_invocation){settings, verb->name, operand[1], count - 2, operand + 2});
}

int main(int argc, char **argv)
{
	struct stream_settings settings = settings_defaults;
	int first = options_parse(&command, argc, argv, &settings);
	int status = run(&settings, argc - first, argv + first);

	options_free(&command, &settings);
	return printed_end(status);
}
