/* mosaik-stream - runs and manages replicated streams. */
#include "cmd/mosaik-stream/replicas.h"
#include "program/options/group_name.h"
#include "program/options/printed.h"
#include "streams/replica/stream_state.h"

static int run(struct stream_settings *settings, int count, char **operand)
{
	const struct stream_row *verb = (const void *)options_subcommand(&command, operand[0]);

	if (count <= verb->operands_min)
		usage_error("%s needs %s", verb->row.name, verb->row.operands);
	if (count > 1 + verb->operands_max)
		usage_error("unexpected operand '%s'; %s takes only %s", operand[1 + verb->operands_max], verb->row.name,
			verb->row.operands);
	if (count > 1)
		group_name_check(STREAM_KIND, operand[1]);
	if (!settings->common.has_timeout && (verb->run == replicas_serve || settings->follow))
		settings->common.timeout = MSEC_NEVER;
	return verb->run(&(struct stream_invocation){settings, verb->row.name, operand[1], count - 2, operand + 2});
}

int main(int argc, char **argv)
{
	struct stream_settings settings = settings_defaults;
	int first = options_parse(&command, argc, argv, &settings);
	int status = run(&settings, argc - first, argv + first);

	options_free(&command, &settings);
	return printed_end(status);
}
