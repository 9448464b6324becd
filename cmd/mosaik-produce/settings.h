/*
 * settings.h - the settings of mosaik-produce, from the command line and the environment.
 */
#ifndef PRODUCE_SETTINGS_H
#define PRODUCE_SETTINGS_H

#include <regex.h>

#include "program/formats/framing.h"
#include "program/options/options.h"
#include "program/session/transfer.h"
#include "node/node.h"

#define LINGER_DEFAULT (5 * 1000)
#define LINGER_UNSET (-1)
#define MAX_STALL_DEFAULT (30 * 1000)
#define MAX_STALL_UNSET (-1)

struct produce_settings {
	struct common common;
	struct transfer transfer;
	const char *message;           /* -m: the only record; NULL: read stdin */
	const char *keep_text;         /* NULL: nothing that was taken */
	uint64_t keep;                 /* from it: bytes */
	msec keep_for;                 /* and: for this long */
	const char *data;              /* directory; NULL: in memory only */
	unsigned data_owner;           /* the user that root has become to write there; 0: none */
	const char *collect;           /* the stream whose records we send; NULL: stdin */
	struct texts files;            /* --file: patterns of the files to follow instead of stdin */
	struct texts exclusions;       /* --exclude */
	const char *join;              /* a regular expression for the lines that continue a record; NULL: none */
	bool from_end, with_filename;
	bool enqueue;                  /* write the input to the inbox of `data`, and exit */
	bool follow;                   /* import the inbox also after the input has ended */
	const char *rewind;            /* NAME=WHERE; NULL: none */
	const char *delete_group;      /* NULL: none */
	uint64_t min_consumers;        /* do not read stdin before this many are attached, */
	struct texts consumer_tags;    /* counting those that have all of these tags */
	uint64_t max_consumers;        /* 0: no limit of ours */
	uint64_t max_waiting;          /* how many may wait for a place */
	struct texts accept_tags;
	struct texts tickets;          /* --require-ticket, all of these */
	msec max_rtt;                  /* MSEC_NEVER: any */
	const char *on_slow_text;
	enum slow_policy on_slow;      /* from it */
	uint64_t buffer;               /* records */
	msec max_stall;                /* MAX_STALL_UNSET: the option was not given */
	const char *undelivered;       /* file name; NULL: none */
	const char *rate_text;         /* NULL: none */
	struct rate rate;              /* from it */
	bool replicated, resend, no_compress;
	const char *as, *number_by;    /* of a named publisher; NULL: none */
	uint64_t after_mark;
	const char *id_by;             /* the JSON field with the id of each record; NULL: none */
	size_t text_sample;            /* bytes of stdin that settings_check_input has yet to examine */
	enum record_form form;         /* of the input */
	bool tee;
	bool replies;                  /* print what consumers answer */
	uint64_t retry;                /* tries of a record that consumers with --as fail at */
	msec linger;                   /* LINGER_UNSET: the option was not given */
	uint64_t max_record;
	const char *backoff_text;
	struct backoff_range backoff;  /* between those tries; unset: the default */
	const char *on_long_text;
	enum long_action on_long;      /* from it */
};

extern const struct produce_settings settings_defaults;
extern const struct command command;
extern regex_t settings_join;   /* --join, compiled when the options are parsed */

/* Whether records stay for consumers that come later. */
static inline bool settings_keep(const struct produce_settings *settings)
{
	return settings->keep > 0 || settings->data != NULL;
}

static inline bool settings_reads_stdin(const struct produce_settings *settings)
{
	return !settings->message && !settings->collect && settings->files.count == 0;
}

static inline msec settings_linger(const struct produce_settings *settings)
{
	return settings->linger != LINGER_UNSET ? settings->linger : LINGER_DEFAULT;
}

static inline msec settings_max_stall(const struct produce_settings *settings)
{
	if (settings->common.transfer)
		return MSEC_NEVER;   /* no other consumer waits for a stalled one */
	return settings->max_stall != MAX_STALL_UNSET ? settings->max_stall : MAX_STALL_DEFAULT;
}

static inline bool settings_allow_pauses(const struct produce_settings *settings)
{
	return settings->on_slow == SLOW_BLOCK && settings->max_stall == MAX_STALL_UNSET;
}

/* To be called after the options are parsed: interprets their texts. Exits with 64 if one is invalid. */
void settings_read(struct produce_settings *settings);
/* Warns if the first bytes of stdin are UTF-16, or are binary and no framing was chosen. */
void settings_check_input(const struct produce_settings *settings, struct bytes start);

#endif
