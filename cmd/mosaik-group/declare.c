/*
 * declare.c - declare-dead: an operator declares that a voter is permanently gone, or that the command of a lost lock has
 * ended.
 */
#include "cmd/client/remove.h"
#include "cmd/mosaik-group/subcommands.h"

int declare_dead_run(const struct invocation *invocation)
{
	const struct group_settings *settings = invocation->settings;

	if (invocation->count == 0)
		return lock_free_run(invocation);
	if (invocation->count != 1)
		usage_error("declare-dead needs the host name or id of one voter; 'mosaik-group members GROUP' lists them");
	return remove_from_group((struct remote_wanted){.common = &settings->common,
					 .kind = "group",
					 .name = invocation->group,
					 .key_path = settings->key_path,
					 .id = settings->id},
		invocation->operand[0]);
}
