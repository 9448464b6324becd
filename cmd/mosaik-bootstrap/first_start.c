/* first_start.c - see first_start.h. */
#include "cmd/mosaik-bootstrap/first_start.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/memory.h"
#include "io/keys/key.h"
#include "io/local/learned_peers.h"
#include "io/locate/mdns_child.h"
#include "io/os/directory.h"
#include "io/os/file.h"
#include "program/locks/lock_service_own.h"
#include "program/options/discover.h"
#include "program/options/host_config.h"
#include "program/options/network_file.h"
#include "program/options/state_directory.h"

#define MARKER_PREFIX ".founding-"
#define MARKER_SIZE (sizeof MARKER_PREFIX + ID_SHORT_SIZE)

/* Parsing reorders the arguments and changes variables, so it gets a copy of both. */
static char **copy_list(char *const *list)
{
	size_t count = 0;

	while (list[count])
		count++;
	return memcpy(memory_new((count + 1) * sizeof *list), list, count * sizeof *list);
}

static void peek_settings(int argc, char **argv, struct bootstrap_settings *out)
{
	char **original = environ, **variables = copy_list(environ), **words = copy_list(argv);

	*out = settings_defaults;
	environ = variables;
	int first = options_parse_inner(&command, argc, words, out);

	if (first != argc)
		usage_error("unexpected operand '%s'", words[first]);
	environ = original;
	memory_free(variables);
	memory_free(words);
}

/* Any of these options shows that the daemon belongs to a network that exists, or that it is not meant to keep one here. */
static bool starts_alone(const struct bootstrap_settings *settings)
{
	const struct common *common = &settings->common;

	return common->peers.count == 0 && discover_read(common->discover) == 0 && !common->no_names && !settings->data &&
		settings->serve.count == 0 && !settings->only_check && !getenv("RUNTIME_DIRECTORY");
}

static void name_marker(const struct id *network, char out[MARKER_SIZE])
{
	char hash[ID_SHORT_SIZE];

	options_network_hash(network, hash);
	snprintf(out, MARKER_SIZE, MARKER_PREFIX "%s", hash);
}

static bool find_marker(const struct id *network, char out[PATH_MAX])
{
	char name[MARKER_SIZE];

	name_marker(network, name);
	return directory_join(host_config_user()->directory, name, out) == 0 && access(out, F_OK) == 0;
}

static bool exists(const char *path)
{
	struct stat about;

	return lstat(path, &about) == 0 || (errno != ENOENT && errno != ENOTDIR);
}

static void write_file(const char *name, struct bytes content)
{
	const char *directory = host_config_user()->directory;
	int error = file_replace(directory,
		&(struct file_replacement){.name = name,
			.temporary = ".new",
			.mode = 0600,
			.is_synced = true,
			.content = content});

	if (error != 0)
		fail(EXIT_IO, "storage", NULL, "cannot write '%s/%s': %s", directory, name, strerror(error));
}

static void create_secret(void)
{
	char marker[MARKER_SIZE], text[ID_TEXT_SIZE];
	struct id secret;

	key_entropy(secret.byte, ID_SIZE);
	name_marker(&secret, marker);
	write_file(marker, bytes_of_text(""));
	id_format(&secret, text);
	text[ID_TEXT_SIZE - 1] = '\n';
	write_file(USER_SECRET_NAME, bytes_of(text, sizeof text));
	memory_wipe(text, sizeof text);
	memory_wipe(&secret, sizeof secret);
}

/* A secret without a marker may have a history elsewhere. */
static void require_new_secret(const struct user_config *user)
{
	enum secret_strength strength;
	struct id secret = network_file_read(user->secret, &strength);
	char marker[PATH_MAX];

	if (!find_marker(&secret, marker))
		fail(EXIT_CONFIG, "config", NULL,
			"'%s' exists without '%s'; repeat 'mosaik access join', or remove the secret to create another network",
			user->secret, user->path);
	memory_wipe(&secret, sizeof secret);
}

static void create_files(const struct user_config *user, const struct common *common)
{
	char text[3 * PATH_MAX];
	int lock = state_directory_lock(user->directory);

	if (lock < 0 && errno == EWOULDBLOCK)
		fail(EXIT_TEMPORARY, "in-use", NULL, "another process is writing '%s'; try again", user->path);
	if (lock < 0)
		fail(EXIT_IO, "storage", NULL, "cannot create '%s': %s", user->directory, strerror(errno));
	if (!exists(user->path)) {
		if (exists(user->secret))
			require_new_secret(user);
		else
			create_secret();
		snprintf(text, sizeof text, "network-file %s\npool\nrequire-expect\nlearned-peers %s/" LEARNED_PEERS_NAME "\n",
			user->secret, user->directory);
		write_file(USER_CONFIG_NAME, bytes_of_text(text));
		if (!common->quiet)
			inform("created a network, with its secret in '%s' and its configuration in '%s'", user->secret,
				user->path);
	}
	close(lock);
}

bool first_start_choose_config(int argc, char **argv)
{
	const struct user_config *user = host_config_user();
	struct bootstrap_settings settings;

	if (user->obstacle[0] || getenv("MOSAIK_CONFIG") || getenv("MOSAIK_BOOTSTRAP_CONFIG") ||
		(argc == 2 && strcmp(argv[1], MDNS_CHILD_ARGUMENT) == 0))
		return false;
	peek_settings(argc, argv, &settings);
	bool wants_file = !settings.common.network_text && !settings.common.network_file && !settings.config && !settings.stdio;

	if (wants_file && !exists(user->path) && starts_alone(&settings))
		create_files(user, &settings.common);
	options_free(&command, &settings);
	return wants_file && exists(user->path) && setenv("MOSAIK_CONFIG", user->path, 1) == 0;
}

void first_start_init(struct first_start *first, struct bootstrap_settings *settings)
{
	struct learned_peers learned = {};

	if (!find_marker(&settings->common.network, first->marker))
		return;
	if (settings->learned_peers)
		learned_peers_read(settings->learned_peers, &learned);
	first->phase = FIRST_START_MARKED;
	if (!starts_alone(settings) || learned.count > 0 || settings->expect > 1 || !settings->has_pool)
		return;
	first->phase = FIRST_START_FOUNDING;
	settings->expect = 1;
}

/* A member that is online has a leader, so a quorum has stored the beginning of its history. */
static bool is_online(const struct group *group)
{
	return group && group_role(group).is_online;
}

bool first_start_turn(struct first_start *first, msec now, struct served_store *registry, struct lock_service *locks)
{
	if (first->phase == FIRST_START_OVER)
		return false;
	struct group *pool = stores_group(registry);
	const bool is_founding = first->phase == FIRST_START_FOUNDING;

	if (is_founding && pool && group_role_skip_settling(pool, now))
		stores_wake(registry);
	if (is_founding)
		lock_service_skip_waits(locks, now);
	if (!is_online(pool) || (locks && !is_online(lock_service_member(locks))))
		return false;
	int error = unlink(first->marker) == 0 || errno == ENOENT ? directory_sync(host_config_user()->directory) : errno;

	if (error != 0)
		warn("cannot remove '%s': %s; remove it, or a start with an empty disk may create a second pool", first->marker,
			strerror(error));
	first->phase = FIRST_START_OVER;
	return is_founding;
}
