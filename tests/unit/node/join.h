/*
 * join.h - creates a group with an empty store and adds it to a node, in one step.
 */
#ifndef TESTS_UNIT_NODE_JOIN_H
#define TESTS_UNIT_NODE_JOIN_H

#include "node/node.h"

/* *out is borrowed until node_group_quit. Errors: those of group_new and node_group_adopt. */
static inline enum error node_group_join(struct node *node, msec now, const struct node_group *join, struct group **out)
{
	struct group_options own = node_group_options(node, join->options);
	struct group *group;
	enum error error = group_new(&own, NULL, now, &group);

	if (error == OK)
		error = node_group_adopt(node, now, join, group);
	if (error == OK)
		*out = group;
	return error;
}

#endif
