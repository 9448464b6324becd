/* settings.h - the options of mosaik-stream. */
#ifndef STREAM_SETTINGS_H
#define STREAM_SETTINGS_H

#include "program/client/placement.h"
#include "program/options/options.h"
#include "program/options/vote_settings.h"

/* Which records of a group `failed`, `retry` and `dismiss` apply to. */
struct record_choice {
	bool now, all, delayed;
	bool content; /* `failed` also prints each record */
};

struct stream_settings {
	struct common common;
	const char *data, *id, *history, *new_key, *discard, *archive, *from, *prefix, *order_by, *group, *into;
	struct texts where;
	uint64_t expect;
	struct vote_settings vote;
	bool force, if_absent, from_survivors, local, follow, ordered, assume_dead;
	struct record_choice records;
};

/* One subcommand on one stream. */
struct stream_invocation {
	const struct stream_settings *settings;
	const char *verb, *name;
	int count; /* of the operands after the name */
	char **operand;
};

struct stream_row {
	struct subcommand row;
	int (*run)(const struct stream_invocation *invocation);
	int operands_min, operands_max; /* including the name of the stream */
};

extern const struct command command;
extern const struct stream_settings settings_defaults;

#endif
