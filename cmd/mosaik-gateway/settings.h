/*
 * settings.h - the options of mosaik-gateway.
 */
#ifndef GATEWAY_SETTINGS_H
#define GATEWAY_SETTINGS_H

#include "program/options/options.h"

struct gateway_settings {
	struct common common; /* `timeout` applies to each request */
	const char *listen; /* NULL: the default socket */
	const char *token_path; /* NULL: no token */
	struct texts keys;
	uint64_t requests_max;
	bool read_only, allows_create, plaintext, logs_requests, checks;
};

extern const struct gateway_settings settings_defaults;
extern const struct command command;

#endif
