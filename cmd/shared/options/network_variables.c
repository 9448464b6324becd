/* network_variables.c - see network_variables.h. */
#include "cmd/shared/options/network_variables.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cmd/shared/options/network_file.h"
#include "cmd/shared/options/options.h"

static void add(struct network_variables *variables, const char *prefix, const char *suffix)
{
	if (!prefix)
		return;
	struct network_variable variable = {.is_file = strcmp(suffix, "_FILE") == 0};

	snprintf(variable.name, sizeof variable.name, "%sNETWORK%s", prefix, suffix);
	variable.value = getenv(variable.name);
	if (variable.value && variable.value[0] != '\0')
		variables->variable[variables->count++] = variable;
}

static bool gives(const struct network_variable *variable, const struct id *network)
{
	enum secret_strength strength;
	struct id id;

	if (variable->is_file)
		id = network_file_read(variable->value, &strength);
	else if (id_from_text(variable->value, &id) != OK)
		return false;
	return id_equal(&id, network);
}

struct network_variables network_variables_collect(const char *prefix)
{
	struct network_variables variables = {};

	add(&variables, prefix, "");
	add(&variables, prefix, "_ID");
	add(&variables, "MOSAIK_", "");
	add(&variables, "MOSAIK_", "_ID");
	add(&variables, prefix, "_FILE");
	add(&variables, "MOSAIK_", "_FILE");
	return variables;
}

void network_variables_check(const struct network_variables *variables, const struct id *network)
{
	const struct network_variable *first = &variables->variable[0];

	for (size_t i = 1; i < variables->count; i++) {
		const struct network_variable *other = &variables->variable[i];
		/* A FIFO can be read only once. */
		bool is_repeated = other->is_file == first->is_file && strcmp(other->value, first->value) == 0;

		if (!is_repeated && !gives(other, network))
			usage_error("%s and %s give different network secrets; unset one, or choose with -n or --network-file",
				first->name, other->name);
	}
}
