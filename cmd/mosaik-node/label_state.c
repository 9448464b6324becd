/*
 * label_state.c - see label_state.h.
 */
#include "cmd/mosaik-node/label_state.h"

#include <stdio.h>

#include "program/values/values.h"
#include "consensus/state/log_state.h"
#include "mesh/discovery/group_name.h"
#include "stores/pool/registry.h"
#include "streams/replica/stream_state.h"

struct state label_state_new(const struct store_label *label)
{
	const char *kind = label->value[STORE_LABEL_KIND], *capacity = label->value[STORE_LABEL_CAPACITY];
	const char *machine = label->value[STORE_LABEL_SM_ID];
	char listed[4 * STORE_LABEL_VALUE_SIZE];
	struct collection_shape shape;
	struct bytes name;

	if (strcmp(kind, "group") == 0)
		return log_state_named(*machine ? machine : NULL);
	if (strcmp(kind, STREAM_KIND) == 0)
		return stream_state_new();
	if (strcmp(kind, REGISTRY_KIND) == 0)
		return registry_new();
	snprintf(listed, sizeof listed, "%s any %s%s%s", kind, label->value[STORE_LABEL_TYPES], *capacity ? " " : "", capacity);
	return values_read_listed(bytes_of_text(listed), &shape, &name) == OK ? collection_new(&shape) : (struct state){0};
}
