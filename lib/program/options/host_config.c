/*
 * host_config.c - see host_config.h.
 */
#include "program/options/host_config.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/memory.h"
#include "core/base/near.h"
#include "core/base/text.h"
#include "program/options/discover.h"
#include "program/options/host_service.h"
#include "program/options/network_file.h"
#include "program/options/state_directory.h"
#include "program/options/words.h"
#include "io/local/learned_peers.h"
#include "io/locate/resolve.h"
#include "io/locate/tunnel.h"
#include "io/os/file.h"
#include "io/os/host.h"

#define PACKAGED_CONFIG "/etc/mosaik/mosaik.conf"
#define PACKAGED_STAMP "/etc/mosaik/.unconfigured"
#define PACKAGED_SECRET "/etc/mosaik/network"
#define PACKAGED_STATE "/var/lib/mosaik"
#define HASH_NAME ".network-hash"
#define DEFAULT_BIND "*:6677"
#define FILE_SIZE_MAX (1 << 20)

/* ---- lines ---- */

static const char *last_value(const struct word_list *lines, const char *name)
{
	const char *value = NULL;

	for (int i = lines->count - 1; i > 0 && !value; i--)
		value = words_value(lines->word[i], name);
	return value && *value ? value : NULL;
}

/* The working directory of a system service is the root. */
static char *copy_path(const struct word_list *lines, const char *name)
{
	const char *value = last_value(lines, name);
	char path[PATH_MAX];

	if (!value)
		return NULL;
	snprintf(path, sizeof path, "%s%s", *value == '/' ? "" : "/", value);
	return memory_copy_text(path);
}

static char *copy_host_file(const struct word_list *lines, const char *network_file)
{
	char *named = copy_path(lines, "host-file"), path[PATH_MAX + sizeof ".host"];

	if (named || !network_file)
		return named;
	snprintf(path, sizeof path, "%s.host", network_file);
	return memory_copy_text(path);
}

static void add_contact(struct texts *contacts, const char *text)
{
	for (size_t i = 0; i < contacts->count; i++)
		if (strcmp(contacts->text[i], text) == 0)
			return;
	contacts->text = memory_resize(contacts->text, (contacts->count + 1) * sizeof *contacts->text);
	contacts->text[contacts->count++] = memory_copy_text(text);
}

static void add_learned(const char *path, struct texts *contacts)
{
	struct learned_peers learned;
	char token[LOCAL_TOKEN_SIZE];

	learned_peers_read(path, &learned);
	for (size_t i = 0; i < learned.count; i++) {
		local_format_token(&learned.peer[i], token);
		add_contact(contacts, strchr(token, '@') + 1);
	}
}

/* An exec: command is meant for the daemon's user. The daemon's own address lets a waiting command notice its return. */
static void read_contacts(const struct word_list *lines, struct host_config *config)
{
	struct texts *out = &config->contacts;
	const char *bind = last_value(lines, "bind"), *learned = last_value(lines, "learned-peers");
	char text[ADDRESS_TEXT_SIZE];
	struct address own;

	for (int i = 1; i < lines->count; i++) {
		const char *peer = words_value(lines->word[i], "peer");

		if (!peer || tunnel_is_command(peer))
			continue;
		char *address = resolve_add_port(memory_copy_text(peer));
		if (resolve_accepts(address))
			add_contact(out, address);
		else if (!config->skipped[0])
			snprintf(config->skipped, sizeof config->skipped, " (the peer in line %u is invalid)", lines->line[i]);
		memory_free(address);
	}
	if (learned)
		add_learned(learned, out);
	if (!bind && config->is_users)
		return; /* the rendezvous has the address of the user's own daemon, which may have another port */
	if (host_parse_bind(bind ? bind : DEFAULT_BIND, &own) != OK || own.port == 0)
		return;
	if (address_is_wildcard(&own))
		snprintf(text, sizeof text, "127.0.0.1:%u", (unsigned)own.port);
	else
		address_format(&own, text);
	add_contact(out, text);
}

static enum host_config_state read_network(struct host_config *config, const struct word_list *lines, unsigned bad_line)
{
	const char *secret = last_value(lines, "network");

	if (secret && config->network_file) {
		snprintf(config->problem, sizeof config->problem, "'%s' has both network and network-file", config->path);
	} else if (config->network_file) {
		const char *why = network_file_try(config->network_file, &config->network, &config->secret_strength);

		if (!why)
			return HOST_CONFIG_READ;
		snprintf(config->problem, sizeof config->problem, "cannot use the network file '%s' of '%s': %s",
			network_file_shown(config->network_file), config->path, why);
	} else if (secret) {
		config->secret_strength = secret_strength_of(secret);
		if (!near_is_long_hex(secret) && id_from_text(secret, &config->network) == OK)
			return HOST_CONFIG_READ;
		snprintf(config->problem, sizeof config->problem, "the secret in '%s' does not have 64 digits", config->path);
	} else if (bad_line > 0) {
		snprintf(config->problem, sizeof config->problem, "line %u of '%s' is invalid", bad_line, config->path);
	} else if (last_value(lines, "peer") || last_value(lines, "serve")) {
		snprintf(config->problem, sizeof config->problem, "'%s' has no network or network-file line", config->path);
	} else {
		return HOST_CONFIG_UNSET;
	}
	return HOST_CONFIG_NO_SECRET;
}

static void parse(struct host_config *config, struct bytes text)
{
	struct word_list lines;

	words_begin(&lines, "mosaik");
	lines.skips_invalid = true;
	unsigned bad_line = words_of_file(&lines, text);
	const char *discover = last_value(&lines, "discover");

	config->network_file = copy_path(&lines, "network-file");
	config->users_host_file = copy_path(&lines, "users-host-file");
	config->host_file = copy_host_file(&lines, config->network_file);
	config->data = copy_path(&lines, "data");
	config->state = read_network(config, &lines, bad_line);
	read_contacts(&lines, config);
	if (discover_parse(discover, &config->ways))
		config->ways = 0;
	if (config->secret_strength != SECRET_RANDOM)
		config->ways &= ~(unsigned)DISCOVER_DHT;
	words_fini(&lines);
}

/* ---- the file ---- */

/* Returns 0 or errno. Anything but a regular file counts as empty: a FIFO would block, and is meant for the daemon. */
static int read_file(const char *path, struct buffer *out)
{
	struct stat about;

	if (stat(path, &about) != 0)
		return errno == ENOENT || errno == ENOTDIR ? 0 : errno;
	if (!S_ISREG(about.st_mode))
		return 0;
	return file_read_path(path, FILE_SIZE_MAX, out);
}

const char *host_config_path(void)
{
	const char *chosen = getenv("MOSAIK_HOST_CONFIG");

	return chosen && *chosen ? chosen : PACKAGED_CONFIG;
}

static void load(struct host_config *config, const char *path)
{
	struct buffer text = {0};
	int error = read_file(path, &text);

	config->path = path;
	if (strcmp(path, PACKAGED_CONFIG) != 0 && access(path, F_OK) != 0)
		error = errno; /* only the default may be missing */
	if (error != 0) {
		config->state = HOST_CONFIG_UNREADABLE;
		snprintf(config->problem, sizeof config->problem, "cannot read '%s': %s", path, strerror(error));
	} else if (text.size > 0) {
		parse(config, buffer_bytes(&text));
	}
	buffer_fini_secret(&text);
}

static const struct host_config *service_config(void)
{
	static struct host_config config;

	if (!config.path)
		load(&config, host_config_path());
	return &config;
}

const struct host_config *host_config_get(void)
{
	static struct host_config own = {.is_users = true};
	const struct user_config *user = host_config_user();

	if (!own.path && !user->obstacle[0] && access(user->path, F_OK) == 0)
		load(&own, user->path);
	return own.path ? &own : service_config();
}

/* ---- users who cannot read the file ---- */

static void format_hash(const struct id *network, char out[ID_TEXT_SIZE])
{
	struct id hash = id_derive(network, bytes_of_text("service network"));

	id_format(&hash, out);
	out[ID_TEXT_SIZE - 1] = '\n';
}

enum recorded_network { RECORDED_NONE, RECORDED_SAME, RECORDED_OTHER };

static enum recorded_network compare_recorded(const char *path, const struct id *network)
{
	enum recorded_network found = RECORDED_NONE;
	struct buffer line = {0};
	char hash[ID_TEXT_SIZE];

	format_hash(network, hash);
	if (read_file(path, &line) == 0 && line.size == sizeof hash && line.data[sizeof hash - 1] == '\n')
		found = memcmp(line.data, hash, sizeof hash) == 0 ? RECORDED_SAME : RECORDED_OTHER;
	buffer_fini(&line);
	return found;
}

static bool may_exist(const char *path)
{
	return access(path, F_OK) == 0 || errno != ENOENT;
}

/* If the file sets up no service, postinst copies its time to the stamp. The package installs neither other path. */
static bool is_fresh_install(void)
{
	struct stat config, stamp;

	return stat(PACKAGED_CONFIG, &config) == 0 && stat(PACKAGED_STAMP, &stamp) == 0 &&
		config.st_mtim.tv_sec == stamp.st_mtim.tv_sec && config.st_mtim.tv_nsec == stamp.st_mtim.tv_nsec &&
		!may_exist(PACKAGED_SECRET) && !may_exist(PACKAGED_STATE);
}

enum host_membership host_config_membership(const struct id *network)
{
	const struct host_config *config = host_config_get();
	bool is_packaged = strcmp(config->path, PACKAGED_CONFIG) == 0;

	if (config->state == HOST_CONFIG_READ && id_equal(&config->network, network))
		return HOST_MEMBER;
	if (config->is_users)
		return HOST_OUTSIDE;
	enum recorded_network recorded = is_packaged ? compare_recorded(PACKAGED_STATE "/" HASH_NAME, network) : RECORDED_NONE;
	if (recorded == RECORDED_SAME)
		return HOST_HIDDEN_MEMBER;
	if (recorded == RECORDED_OTHER || config->state == HOST_CONFIG_UNSET || config->state == HOST_CONFIG_READ)
		return HOST_OUTSIDE;
	if (config->state != HOST_CONFIG_UNREADABLE || !is_packaged || !is_fresh_install())
		return HOST_HIDDEN_MEMBER;
	return HOST_OUTSIDE;
}

static int make_public(int fd, const void *context)
{
	(void)context;
	return fchmod(fd, 0644) == 0 ? 0 : errno;
}

void host_config_record(const struct id *network)
{
	char directory[STATE_PATH_SIZE], path[STATE_PATH_SIZE + sizeof HASH_NAME], hash[ID_TEXT_SIZE];

	if (!state_directory_of(network, directory))
		return;
	*strrchr(directory, '/') = '\0';
	snprintf(path, sizeof path, "%s/" HASH_NAME, directory);
	if (compare_recorded(path, network) == RECORDED_SAME)
		return;
	(void)unlink(path); /* the hash of an earlier network must not survive a failed write */
	format_hash(network, hash);
	int error = file_replace(directory,
		&(struct file_replacement){.name = HASH_NAME,
			.temporary = HASH_NAME ".new",
			.mode = 0644,
			.is_synced = true,
			.content = bytes_of(hash, sizeof hash),
			.prepare = make_public});
	if (error != 0 && error != ENOENT)
		warn("cannot write '%s': %s; users who cannot read the configuration file cannot bootstrap a lock group", path,
			strerror(error));
}

/* ---- the user's own file ---- */

/* Returns the name of a variable that chooses a network for any of our programs, even an empty one. Empty: there is none. */
static struct bytes find_network_variable(void)
{
	for (char **variable = environ; *variable; variable++) {
		const struct bytes name = bytes_of(*variable, strcspn(*variable, "="));

		if (text_starts_with(name, "MOSAIK_") &&
			(text_ends_with(name, "_NETWORK") || text_ends_with(name, "_NETWORK_ID") ||
				text_ends_with(name, "_NETWORK_FILE") || text_is(name, "MOSAIK_HOST_CONFIG")))
			return name;
	}
	return bytes_of_text("");
}

static bool has_service(void)
{
	const char *published = host_service_network();
	const enum host_config_state state = service_config()->state;

	if ((published && may_exist(published)) || may_exist(PACKAGED_STATE "/" HASH_NAME))
		return true;
	return state != HOST_CONFIG_UNSET && (state != HOST_CONFIG_UNREADABLE || !is_fresh_install());
}

/* The paths become lines of the file, so they must be absolute and have no line end. */
static bool find_user_files(struct user_config *user)
{
	const char *chosen = getenv("XDG_CONFIG_HOME");
	const bool is_chosen = chosen && *chosen == '/';
	const char *base = is_chosen ? chosen : getenv("HOME");

	if (!base || *base != '/' || strpbrk(base, "\r\n") ||
		snprintf(user->directory, sizeof user->directory, "%s%s/mosaik", base, is_chosen ? "" : "/.config") >=
			(int)sizeof user->directory)
		return false;
	snprintf(user->path, sizeof user->path, "%s/" USER_CONFIG_NAME, user->directory);
	snprintf(user->secret, sizeof user->secret, "%s/" USER_SECRET_NAME, user->directory);
	return true;
}

/* sudo -E keeps the home of another user, whose file could make root's daemon run any command. */
static bool is_foreign(const char *path)
{
	char nearest[PATH_MAX], *slash;
	struct stat about = {};

	snprintf(nearest, sizeof nearest, "%s", path);
	while (stat(nearest, &about) != 0 && (slash = strrchr(nearest, '/')) != NULL)
		*slash = '\0';
	return about.st_uid != 0 && about.st_uid != geteuid();
}

const struct user_config *host_config_user(void)
{
	static struct user_config user;

	if (user.path[0] || user.obstacle[0])
		return &user;
	const struct bytes variable = find_network_variable();

	if (!find_user_files(&user))
		snprintf(user.obstacle, sizeof user.obstacle, "there is no home directory");
	else if (variable.size > 0)
		snprintf(user.obstacle, sizeof user.obstacle, "%.*s is set", (int)variable.size, (const char *)variable.data);
	else if (has_service())
		snprintf(user.obstacle, sizeof user.obstacle, "this host has a mosaik service");
	else if (is_foreign(user.path))
		snprintf(user.obstacle, sizeof user.obstacle, "it belongs to another user");
	return &user;
}

void host_config_mention(const struct common *common)
{
	if (common->host_config && common->host_config->is_users)
		inform("using the network of '%s'", common->host_config->path);
}
