/*
 * host_config.h - the configuration file of the host's service, as the default of the host's commands.
 *
 * Unlike the files of host_service.h, it exists while the daemon is stopped. Commands use only a few of its lines, and no
 * mistake in the file ends a command. On a host without a service, the user's own file takes its place.
 */
#ifndef CMD_HOST_CONFIG_H
#define CMD_HOST_CONFIG_H

#include <limits.h>

#include "program/options/options.h"

#define HOST_CONFIG_PROBLEM_SIZE 512
#define USER_CONFIG_NAME "mosaik.conf"
#define USER_SECRET_NAME "mosaik.secret"
#define LEARNED_PEERS_NAME "learned-peers"

enum host_config_state {
	HOST_CONFIG_UNSET,      /* there is no file, or it sets up no service */
	HOST_CONFIG_READ,       /* `network` is valid */
	HOST_CONFIG_NO_SECRET,  /* it sets up a service whose secret we cannot read */
	HOST_CONFIG_UNREADABLE  /* it may be the package's unedited file */
};

struct host_config {
	const char *path;
	bool is_users; /* the file of host_config_user */
	enum host_config_state state;
	char problem[HOST_CONFIG_PROBLEM_SIZE]; /* why the network is not known; empty for UNSET and READ */
	struct id network;
	enum secret_strength secret_strength;
	char *network_file, *users_host_file, *data; /* absolute paths; NULL: no such line */
	char *host_file; /* the daemon's, which need not exist: its line, or else the default; NULL: neither */
	struct texts contacts; /* the valid peer lines other than exec: commands, learned peers, and the daemon's address */
	char skipped[48];      /* for messages, to follow the path: names an invalid peer line; empty: none */
	unsigned ways;         /* of the discover line: enum discover_way */
};

/* Whether this host is set up for a network. */
enum host_membership {
	HOST_OUTSIDE, /* also if the file is unreadable, but nothing shows that a service was set up */
	HOST_MEMBER,
	HOST_HIDDEN_MEMBER /* a service is set up for this network or an unknown one, but its file is of no use to us */
};

/* $XDG_CONFIG_HOME/mosaik, by default under ~/.config, and the files in it. None of them need exist. */
struct user_config {
	char directory[PATH_MAX - 64], path[PATH_MAX], secret[PATH_MAX];
	char obstacle[128]; /* why the file is ignored, to follow "because"; empty: it applies */
};

/* Judges the environment at the first call, so call it before a variable is changed. The result is valid until the exit. */
const struct user_config *host_config_user(void);
/* Prints a note if the network of the command comes from the user's file. */
void host_config_mention(const struct common *common);

/* Returns the path of the service's file: $MOSAIK_HOST_CONFIG, or the packaged one. */
const char *host_config_path(void);
/* Reads the file at the first call, and prints nothing. The result is valid until the process exits. */
const struct host_config *host_config_get(void);
enum host_membership host_config_membership(const struct id *network);

/* For the service: stores a hash of its network that all users can read, and that survives a reboot. Warns on failure. */
void host_config_record(const struct id *network);

#endif
