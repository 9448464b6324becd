/*
 * unserved.h - why no producer has served us within the wait, in words.
 */
#ifndef CONSUME_UNSERVED_H
#define CONSUME_UNSERVED_H

#include "cmd/options/options.h"
#include "cmd/options/rules.h"
#include "node/node.h"

struct unserved {
	const struct common *common;
	const struct catalog *catalog;
	msec now;
	const struct rule *rule;     /* which producers are wanted */
	const char *stream;          /* the first of */
	size_t streams;              /* so many */
	size_t listed;               /* producers of them that are wanted */
	bool not_allowed;            /* one of them refused us */
};

void unserved_report(const struct unserved *unserved);

#endif
