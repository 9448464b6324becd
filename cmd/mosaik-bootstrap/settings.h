/*
 * settings.h - the settings of mosaik-bootstrap, from the command line and the environment.
 */
#ifndef BOOTSTRAP_SETTINGS_H
#define BOOTSTRAP_SETTINGS_H

#include "program/options/options.h"

struct bootstrap_settings {
	struct common common;
	const char *seed;              /* -s; NULL: not given */
	const char *advertise;         /* HOST:PORT; NULL: what we listen on */
	msec purge_after;
	uint64_t relay;                /* bytes a second */
	bool no_relay;
	struct texts serve;            /* see serve_line.h */
	uint64_t expect;               /* for the lock group, and the default of the serve lines; 0: not given */
	bool requires_expect;          /* a group without an explicit --expect is only joined, never bootstrapped */
	bool has_pool;                 /* it holds placed stores */
	const char *learned_peers;     /* see peer_learner.h; NULL: none */
	bool detach;                   /* see detach.h */
	const char *repair_after;      /* NULL: the default */
	const char *zone;              /* NULL: none */
	const char *data;              /* NULL: beside the key */
	bool stdio;                    /* our place in the network is for whoever is at the other end of stdin and stdout */
	const char *config;            /* see config.h, which has read it already */
	bool only_check;               /* --check */
	const char *metrics;           /* see exporter.h; NULL: nobody collects them */
	const char *users_host_file;   /* published for local users; NULL: none */
	const char *write_addr;        /* file for the address token; NULL: none */
};

extern const struct bootstrap_settings settings_defaults;
extern const struct command command;

msec settings_repair_after(const struct bootstrap_settings *settings); /* an invalid value exits */

#endif
