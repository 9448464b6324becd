/*
 * settings.h - the settings of mosaik-key, from the command line.
 */
#ifndef KEY_SETTINGS_H
#define KEY_SETTINGS_H

#include "program/options/options.h"

struct key_settings {
	struct common common;      /* only for `code` */
	msec expires;              /* how long a ticket is valid, from now on */
	const char *issuer;        /* its "iss"; NULL: none */
	struct texts audiences;    /* its "aud" */
};

struct keypair;

/* operand: ends with NULL. *pair: for the key, which the caller wipes. Exits after an error. */
typedef void key_run(const struct key_settings *settings, char **operand, struct keypair *pair);
key_run gen_run, pub_run, network_run, code_run, ticket_run;

struct key_row {
	struct subcommand row;
	key_run *run;
	int operands_min, operands_max;
	const char *needs;           /* for the error if they are missing */
};

extern const struct key_settings settings_defaults;
extern const struct command command;

#endif
