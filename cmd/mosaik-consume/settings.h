/*
 * settings.h - the settings of mosaik-consume, from the command line and the environment.
 */
#ifndef CONSUME_SETTINGS_H
#define CONSUME_SETTINGS_H

#include "program/lease/command_style.h"
#include "program/options/options.h"
#include "program/options/stream_offset.h"
#include "program/session/second_network.h"
#include "program/session/transfer.h"
#include "node/node.h"
#include "node/cursor_check.h"

#define GROUP_MEMBER_RECORDS 4096   /* initial window of a member without a command */
#define GROUP_MEMBER_RECORDS_SYNCED 32768 /* the same if they wait for a sync, during which further ones must arrive */
#define GROUP_MEMBER_RECORDS_MAX 65536 /* to which a producer may grow either window */

struct consume_settings {
	struct common common;
	struct transfer transfer;
	uint64_t count;                /* -c: stop after this many records; 0: no limit */
	const char *as;                /* --as; NULL: we get every record */
	const char *into;              /* --into; NULL: this is no stage */
	struct second_network_files into_network;
	bool reply;                    /* what the command prints goes back */
	const char *from_text;         /* --from; NULL: where we were, or as usual */
	uint64_t from_run;   /* of --from RUN:OFFSET; 0: none */
	struct resume_cursor cursor;   /* of --from CURSOR; offset 0: none */
	struct origin from;            /* from it */
	msec wall;                     /* from which the ages in `from` and `to` count */
	msec from_date, to_date;       /* as in struct consumer_options */
	uint64_t last;                 /* --last; 0: not given */
	enum record_form form;         /* of the output; see record_form_judge */
	const char *to_text;           /* --to; NULL: no limit */
	struct stream_limit to;        /* parsed from to_text */
	bool end;                      /* -e */
	msec idle;                     /* stop after this long without a record; MSEC_NEVER: no limit */
	msec run_for;                  /* --for; MSEC_NEVER: no limit */
	uint64_t min_producers;
	struct texts producers;        /* one of these; none: any */
	struct texts producer_tags;    /* all of these */
	struct texts tickets;          /* --require-ticket, all of these */
	msec max_rtt;                  /* MSEC_NEVER: any */
	const char *prefix;            /* NULL: any */
	struct texts where;            /* see criterion_text.h; all of them */
	uint64_t parallel;             /* commands at a time */
	uint64_t prefetch;             /* records that may wait for a command; 0: none */
	uint64_t max_record;
	bool skips_oversized;          /* --max-record was given; otherwise a larger record stops a plain consumer */
	bool strict;
	bool peek;
	bool no_sync;
	bool ack;                      /* see settings_spares_spool */
	bool ordered;
	const char *order_by;
	uint64_t attempts;             /* 0: not given; UINT64_MAX: inf */
	const char *backoff;           /* NULL: not given */
	struct group_mode mode;        /* from those four */
	msec job_timeout;              /* 0: none */
	msec drain;                    /* from the first signal until the commands are stopped */
	struct command_style style;    /* for --persistent-json, settings_read sets the framing */
};

extern const struct consume_settings settings_defaults;
extern const struct command command;

/* To be called after the options are parsed: interprets --from and --to. Exits with 64 if one is invalid. */
void settings_read(struct consume_settings *settings);

enum access_verb settings_permission(const struct consume_settings *settings);   /* needed for each stream */

/* Whether the consumer refuses spools: it selects records, and the user has not chosen between --peek and --ack. */
bool settings_spares_spool(const struct consume_settings *settings);

/* How long a replicated stream may lack a leader: -w, or else --idle, but at least the default wait of --to. May be MSEC_NEVER. */
msec settings_leader_wait(const struct consume_settings *settings);

uint64_t settings_room(const struct consume_settings *settings, uint64_t most);   /* records in flight, limited by -c */

uint64_t settings_command_room(const struct consume_settings *settings);   /* the same for a member with a command */

/* Returns the options for node_consume, except the rule and the criteria. */
struct consumer_options settings_consumer(const struct consume_settings *settings, bool has_command);

/* Updates `from` and `to` for a consumer that is created at `wall`, so that their ages keep naming the same times. */
void settings_update_ages(const struct consume_settings *settings, msec wall, struct consumer_options *options);

/*
 * Appends --prefix and --where in the form that producers read; appends nothing if neither is given. Exits with 64 if
 * they are invalid.
 */
void settings_criteria(const struct consume_settings *settings, struct buffer *out);

#endif
