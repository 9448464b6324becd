/*
 * store_line.h - describes one store, stream or plain group, for a program that serves or repairs it. store_line.c has the
 * table of kinds, which is all that these programs know about their differences.
 */
#ifndef CMD_STORE_LINE_H
#define CMD_STORE_LINE_H

#include "program/host/log_retention.h"
#include "program/host/participant.h"
#include "program/host/stream_member.h"
#include "consensus/state/store_settings.h"
#include "stores/collections/collection.h"

enum store_family { FAMILY_COLLECTION, FAMILY_LOG, FAMILY_STREAM, FAMILY_REGISTRY };

/* What determines the id of the group, apart from ticket rules. The pointers are borrowed. */
struct store_identity {
	const char *kind; /* "map", ..., "stream", "group" */
	const char *name;
	const char *key_path, *types, *machine; /* -k, -T, --sm-id; NULL: not given. A kind ignores those that it lacks */
	struct store_settings settings; /* those that were given; the id depends on the capacity and on --lan */
	uint64_t generation; /* 0: the store is not placed */
};

/* It owns its strings. */
struct store_line {
	/* Set by store_line_new. */
	const char *kind;
	enum store_family family;
	char *name;
	char *listed; /* the name that members publish in the catalog */
	char *key_path, *machine;
	struct collection_shape shape; /* of a collection */
	struct store_settings settings; /* all of its kind; a group may have a timing and a quota */
	uint64_t generation;
	msec lease_span; /* how long a lease on an entry can outlive its history; 0: the kind has none that matter */

	/* Set by the program. */
	const struct ticket_policy *policy; /* borrowed, or own_policy; NULL: none */
	struct ticket_policy *own_policy;
	char *rules; /* the texts of own_policy, one on each line */
	uint32_t given; /* SETTING_BIT of the settings that are no defaults; a stream always has its --keep too */
	struct log_retention keep; /* of a log */
	enum { LOG_HAS_NO_READER, LOG_IS_PRINTED, LOG_HAS_MACHINE } reader;
	char **argv; /* that state machine, for the daemon; ends with NULL; NULL: none */
	uint64_t snapshot_every;
	uint64_t adoption; /* as in group.h */
	uint8_t expect;
	enum preference preference;
	unsigned reluctance; /* 0: not reluctant */
	bool join_only;
	bool has_ambiguous_keep; /* see retention_text_parse_line; implies join_only */
};

struct store_line store_line_new(const struct store_identity *identity); /* invalid types or names exit with status 64 */
void store_line_fini(struct store_line *line);
bool store_line_equal(const struct store_line *a, const struct store_line *b);
/* Borrows *line, which is `self` for all callbacks. The caller sets `data` and its own callbacks. */
struct participant_options store_line_options(struct store_line *line);
/* Computes the id of the store's group. Returns false, without a message, if its key file cannot be used. */
bool store_line_group(struct store_line *line, const struct common *common, struct id *out);

#endif
