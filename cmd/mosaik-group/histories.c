/*
 * histories.c - the repair of a group. resolve ends a conflict between two histories, and dump prints an archive. With
 * declare-dead, an operator declares that a voter is permanently gone, or that the command of a lost lock has ended.
 */
#include <stdio.h>
#include <string.h>

#include "core/base/memory.h"
#include "mesh/discovery/group_name.h"
#include "program/host/archive_load.h"
#include "cmd/mosaik-group/entries.h"
#include "cmd/mosaik-group/subcommands.h"
#include "program/options/printed.h"
#include "consensus/state/log_state.h"
#include "program/options/setting_options.h"

#define SIGNATURE "log" /* followed by the text of --sm-id */

struct repair invocation_repair(const struct invocation *invocation)
{
	const struct group_settings *settings = invocation->settings;

	if (settings->subject == SUBJECT_POOL)
		return (struct repair){REPAIR_OPTIONS(settings), .store = {REGISTRY_KIND, REGISTRY_NAME}};
	return (struct repair){REPAIR_OPTIONS(settings),
		.store = {"group", invocation->group, settings->key_path, .machine = settings->machine,
			.settings = setting_options_read(&settings->common.store)}};
}

int recover_run(const struct invocation *invocation)
{
	if (invocation->count > 0)
		usage_error("recover takes one group");
	return repair_recover(invocation_repair(invocation));
}

int drop_run(const struct invocation *invocation)
{
	return repair_drop(invocation_repair(invocation));
}

int resolve_run(const struct invocation *invocation)
{
	return repair_resolve(invocation_repair(invocation));
}

int declare_dead_run(const struct invocation *invocation)
{
	if (invocation->count == 0)
		return lock_free_run(invocation);
	if (invocation->count != 1)
		usage_error("declare-dead needs the host name or id of one voter; 'mosaik-group members GROUP' lists them");
	return repair_declare_dead(invocation_repair(invocation), invocation->operand[0]);
}

static bool make_state(void *self, struct bytes signature, struct state *out)
{
	size_t size = strlen(SIGNATURE);
	char *machine;

	(void)self;
	if (signature.size < size || memcmp(signature.data, SIGNATURE, size) != 0)
		return false;
	machine = memory_new(signature.size - size + 1);
	memcpy(machine, signature.data + size, signature.size - size);
	*out = log_state_named(machine);
	memory_free(machine);
	return true;
}

static void print_line(const struct log_place *place, const char *name, struct bytes data)
{
	struct buffer line = {0};

	entries_json(place, name, data, &line);
	printed_put(stdout, buffer_bytes(&line));
	buffer_fini(&line);
}

static void print_base(const struct log_base *base)
{
	struct buffer content = {0};

	for (uint32_t i = 0; i < base->have; i++)
		buffer_append(&content, log_base_part(base, i).bytes);
	if (content.size > 0)
		print_line(&(struct log_place){base->position, base->term, NULL}, "snapshot", buffer_bytes(&content));
	buffer_fini(&content);
}

/* Prints one page of commands, and moves *next past them. Returns false if there were none. */
static bool print_page(const struct state *state, uint64_t *next)
{
	struct buffer query = {0}, answer = {0};
	struct log_record record;
	struct bytes rest;
	bool has_any = false;

	log_state_query(*next, UINT64_MAX, &query);
	if (state->ops->query(state->self, buffer_bytes(&query), &answer) == OK) {
		for (rest = buffer_bytes(&answer); log_record_next(&rest, &record); has_any = true) {
			print_line(&(struct log_place){record.position, record.term, NULL}, "data", record.command);
			*next = record.position + 1;
		}
	}
	buffer_fini(&query);
	buffer_fini(&answer);
	return has_any;
}

int dump_run(const struct invocation *invocation)
{
	const struct group_settings *settings = invocation->settings;
	struct replica replica;
	uint64_t next = 1;

	if (settings->archive == NULL || invocation->group)
		usage_error("dump takes --archive FILE and no operand; log prints the commands of a running group");
	archive_load(&(struct archive_request){.path = settings->archive, .kind = "group", .state = make_state}, &replica);
	print_base(log_state_base(&replica.state));
	while (!ferror(stdout) && print_page(&replica.state, &next) && next != 0)
		;
	replica_fini(&replica);
	return printed_end(printed_whole(EXIT_YES));
}
