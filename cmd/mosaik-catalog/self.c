/*
 * self.c - me and id: what this command would be, and what names stand for.
 */
#include <stdio.h>
#include <string.h>

#include "cmd/mosaik-catalog/print.h"
#include "cmd/mosaik-catalog/subcommands.h"
#include "program/options/printed.h"
#include "program/session/session.h"

struct self {
	struct session session;
	struct dial token;
};

static void turn(void *of, msec now)
{
	struct self *self = of;

	(void)now;
	self->token = runtime_token(self->session.runtime);
	session_leave(&self->session, EXIT_YES);
}

int self_run(const struct catalog_settings *settings, int count, char **operand)
{
	static const struct program program = {.turn = turn};
	struct self self = {.token = {.count = 0}};
	int status;

	(void)count;
	(void)operand;
	print_check(settings, "me");
	session_open(&self.session, &(struct session_options){.common = &settings->common, .program = &program, .self = &self,
		.guest = true});
	status = session_run(&self.session);
	return status == EXIT_YES ? print_self(settings, self.token) : status;
}

/* Prints the id of a name. For kinds whose id depends on more than the name, members are asked. */
int self_id(const struct catalog_settings *settings, int count, char **operand)
{
	static const char *const kinds[] = {"network", "tag", "stream", NULL};
	char text[ID_TEXT_SIZE];
	struct id id;

	if (count != 3)
		usage_error("id needs a kind and a name");
	for (const char *const *known = kinds; *known; known++) {
		if (strcmp(*known, operand[1]) != 0)
			continue;
		/* Earlier versions accepted longer names, and their streams remain usable by id. */
		if (strlen(operand[2]) <= ENTRY_NAME_MAX || id_from_text(operand[2], &id) != OK)
			id = options_id(operand[1], operand[2]);
		id_format(&id, text);
		printf("%s\n", text);
		return printed(EXIT_YES);
	}
	return explain_id(settings, count, operand);
}
