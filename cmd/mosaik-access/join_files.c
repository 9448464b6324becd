/*
 * join_files.c - see join_files.h.
 */
#include "cmd/mosaik-access/join_files.h"

#include <errno.h>
#include <libgen.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/encoding.h"
#include "core/base/memory.h"
#include "core/base/near.h"
#include "program/options/exit.h"
#include "program/options/host_config.h"
#include "program/options/network_file.h"
#include "program/options/options.h"
#include "program/options/state_directory.h"
#include "program/options/words.h"
#include "node/node.h"
#include "io/os/file.h"

#define CONFIG_SIZE_MAX ((size_t)16 << 20)
#define SERVICE_STATE "/var/lib/mosaik"

static void set_path(struct join_file *file, const char *start, const char *end)
{
	if (snprintf(file->path, sizeof file->path, "%s%s", start, end) >= PATH_MAX - JOIN_SUFFIX_MAX)
		usage_error("the path '%s' is too long", start);
}

static const char *directory_of(const struct join_file *file, char copy[PATH_MAX])
{
	memcpy(copy, file->path, PATH_MAX);
	return dirname(copy);
}

static void read_existing(struct join_files *files)
{
	enum secret_strength strength;

	if (access(files->network.path, F_OK) != 0)
		return;
	struct id secret = network_file_read(files->network.path, &strength);
	files->existing = node_public_network(&secret);
	memory_wipe(&secret, sizeof secret);
}

void join_files_beside(const char *network_file, struct join_files *out)
{
	const struct join_file own = {.user = (uid_t)-1, .group = (gid_t)-1, .mode = 0600};

	if (network_file[strlen(network_file) - 1] == '/')
		usage_error("'%s' is not the path of a file", network_file);
	*out = (struct join_files){.network = own, .host = own, .users = own, .peers = own};
	set_path(&out->network, network_file, "");
	set_path(&out->host, network_file, ".host");
	set_path(&out->users, network_file, ".users.host");
	set_path(&out->peers, network_file, PEERS_FILE_SUFFIX);
	read_existing(out);
}

/* ---- a configuration ---- */

/* A missing file counts as empty. */
static void read_config(const char *path, struct buffer *text, struct word_list *words)
{
	int error = file_read_path(path, CONFIG_SIZE_MAX, text);

	if (error != 0 && error != ENOENT)
		fail(EXIT_CONFIG, "config", NULL, "cannot read '%s': %s", path, strerror(error));
	words_begin(words, "");
	unsigned line = text->size > 0 ? words_of_file(words, buffer_bytes(text)) : 0;
	if (line != 0)
		fail(EXIT_CONFIG, "config", NULL, "'%s', line %u: %s", path, line, words->problem);
}

/* Returns the value of the option's last line, or NULL. */
static const char *value_of(const struct word_list *words, const char *option)
{
	const char *value = NULL;

	for (int i = words->count; !value && i-- > 1;)
		value = words_value(words->word[i], option);
	return value;
}

static void place(struct join_file *file, const struct word_list *words, const char *option, const char *directory,
	const char *name)
{
	const char *given = value_of(words, option);

	if (given && *given != '/')
		fail(EXIT_CONFIG, "config", NULL, "the line '%s %s' in '%s' needs an absolute path", option, given,
			host_config_get()->path);
	set_path(file, given ? given : directory, given ? "" : name);
	file->option = given ? NULL : option;
}

static void read_configured_secret(struct join_files *files, const struct word_list *words)
{
	const char *inline_secret = value_of(words, "network");
	struct id secret;

	if (!inline_secret) {
		read_existing(files);
		return;
	}
	if (near_is_long_hex(inline_secret) || id_from_text(inline_secret, &secret) != OK)
		fail(EXIT_CONFIG, "config", NULL, "the line 'network' in '%s' is invalid; remove it", files->peers.path);
	files->existing = node_public_network(&secret);
	files->network = files->peers;
}

/* The file of a service that already ran in the network keeps its meaning, and stays readable by the previous version. */
static bool has_run_in_network(const struct join_files *files)
{
	return files->place == JOIN_SERVICE && !id_is_zero(&files->existing) && access(SERVICE_STATE, F_OK) == 0;
}

void join_files_of_user(struct join_files *out)
{
	const struct join_file own = {.user = (uid_t)-1, .group = (gid_t)-1, .mode = 0600};
	const struct user_config *user = host_config_user();
	struct buffer text = {};
	struct word_list words;
	char target[PATH_MAX];

	if (state_directory_lock(user->directory) < 0)
		fail(errno == EWOULDBLOCK ? EXIT_TEMPORARY : EXIT_IO, "storage", NULL, "cannot write to '%s': %s",
			user->directory, errno == EWOULDBLOCK ? "another process is writing there" : strerror(errno));
	*out = (struct join_files){.network = own, .peers = own, .place = JOIN_USER};
	set_path(&out->peers, realpath(user->path, target) ? target : user->path, ""); /* a symbolic link stays one */
	snprintf(out->learned_peers, sizeof out->learned_peers, "%s/" LEARNED_PEERS_NAME, user->directory);
	read_config(out->peers.path, &text, &words);
	place(&out->network, &words, "network-file", user->directory, "/" USER_SECRET_NAME);
	read_configured_secret(out, &words);
	words_fini(&words);
	buffer_fini_secret(&text);
}

void join_files_of_service(struct join_files *out)
{
	const struct passwd *user = getpwnam(SERVICE_USER);
	char copy[PATH_MAX], directory[PATH_MAX];
	struct buffer text = {0};
	struct word_list words;
	struct stat about;

	if (geteuid() != 0)
		fail(EXIT_REFUSED, "invitation", NULL, "--service changes the files of the service; run it as root");
	if (!user)
		fail(EXIT_CONFIG, "config", NULL, "--service needs the user '" SERVICE_USER "'; install the package first");
	const struct join_file shared = {.group = user->pw_gid, .mode = 0640};
	*out = (struct join_files){.network = shared,
		.host = {.user = user->pw_uid, .group = user->pw_gid, .mode = 0600},
		.users = shared,
		.peers = shared,
		.place = JOIN_SERVICE};
	set_path(&out->peers, host_config_path(), "");
	if (!realpath(directory_of(&out->peers, copy), directory) ||
		(stat(out->peers.path, &about) == 0 && !S_ISREG(about.st_mode)))
		fail(EXIT_CONFIG, "config", NULL, "'%s' is not a regular file in an existing directory", out->peers.path);
	if (realpath(out->peers.path, copy)) /* a symbolic link stays one */
		set_path(&out->peers, copy, "");
	read_config(out->peers.path, &text, &words);
	place(&out->network, &words, "network-file", directory, "/network");
	place(&out->host, &words, "host-file", directory, "/network.host");
	place(&out->users, &words, "users-host-file", directory, "/users.host");
	if (out->host.option) /* the daemon's default, which may exist */
		set_path(&out->host, out->network.path, ".host");
	read_configured_secret(out, &words);
	snprintf(out->learned_peers, sizeof out->learned_peers, SERVICE_STATE "/" LEARNED_PEERS_NAME);
	words_fini(&words);
	buffer_fini(&text);
}

/* ---- writing ---- */

static void require_writable(const struct join_file *file)
{
	char copy[PATH_MAX];

	if (access(directory_of(file, copy), W_OK) != 0)
		fail(EXIT_IO, "storage", NULL, "cannot write '%s': %s; the invitation was not used", file->path,
			strerror(errno));
}

void join_files_check(const struct join_files *files, bool has_users)
{
	if (files->place != JOIN_SERVICE)
		return;
	require_writable(&files->network);
	require_writable(&files->host);
	require_writable(&files->peers);
	if (has_users)
		require_writable(&files->users);
	else if (files->users.option)
		warn("the invitation was made without --users, so the users of this host get no certificate");
	else if (access(files->users.path, F_OK) != 0)
		fail(EXIT_CONFIG, "invitation", NULL,
			"'%s' names a users-host-file, but the invitation has none; "
			"invite with --users, or remove that line. The invitation was not used",
			files->peers.path);
}

static int set_owner(int fd, const void *context)
{
	const struct join_file *file = context;

	return fchown(fd, file->user, file->group) == 0 && fchmod(fd, file->mode) == 0 ? 0 : errno;
}

static void write_file(const struct join_file *file, struct bytes content)
{
	char copy[PATH_MAX], temporary[PATH_MAX + JOIN_SUFFIX_MAX];
	const char *slash = strrchr(file->path, '/'), *name = slash ? slash + 1 : file->path;

	(void)snprintf(temporary, sizeof temporary, "%s.joining.tmp", name);
	int error = file_replace(directory_of(file, copy),
		&(struct file_replacement){.name = name,
			.temporary = temporary,
			.mode = 0600,
			.is_synced = true,
			.content = content,
			.prepare = file->user == (uid_t)-1 ? NULL : set_owner,
			.context = file});
	if (error != 0)
		fail(EXIT_IO, "storage", NULL, "cannot write '%s': %s; repeat this command before an invitation expires",
			file->path, strerror(error));
}

static void put_line(struct buffer *out, const char *option, struct bytes value)
{
	if (!option)
		return;
	buffer_append(out, bytes_of_text(option));
	buffer_append(out, bytes_of_text(" "));
	buffer_append(out, value);
	buffer_append(out, bytes_of_text("\n"));
}

static void put_flag(struct buffer *out, const struct word_list *words, const char *option)
{
	for (int i = 1; i < words->count; i++)
		if (strcmp(words->word[i] + strlen("--"), option) == 0)
			return;
	buffer_append(out, bytes_of_text(option));
	buffer_append(out, bytes_of_text("\n"));
}

static void put_roles(const struct join_files *files, const struct word_list *words, bool has_pool, struct buffer *out)
{
	if (has_pool)
		put_flag(out, words, "pool");
	put_flag(out, words, "require-expect");
	if (has_pool && !value_of(words, "learned-peers"))
		put_line(out, "learned-peers", bytes_of_text(files->learned_peers));
}

/* Appends the configuration with its missing lines. Peers that the administrator has chosen stay the only ones. */
static void put_config(const struct join_files *files, const struct join_content *content, struct buffer *out)
{
	struct buffer text = {0};
	struct word_list words;
	const char *problem;

	read_config(files->peers.path, &text, &words);
	if (encoding_decode(buffer_bytes(&text), out, &problem) != OK)
		fail(EXIT_CONFIG, "config", NULL, "'%s': %s", files->peers.path, problem);
	if (out->size > 0 && out->data[out->size - 1] != '\n')
		buffer_append(out, bytes_of_text("\n"));
	put_line(out, files->network.option, bytes_of_text(files->network.path));
	if (content->host.size > 0)
		put_line(out, files->host.option, bytes_of_text(files->host.path));
	if (content->users.size > 0)
		put_line(out, files->users.option, bytes_of_text(files->users.path));
	if (!has_run_in_network(files))
		put_roles(files, &words, content->host.size == 0, out);
	const char *option = value_of(&words, "peer") ? NULL : "peer";
	for (size_t start = 0, at = 0; at < content->peers.size; at++) {
		if (content->peers.data[at] != '\n')
			continue;
		put_line(out, option, bytes_of(content->peers.data + start, at - start));
		start = at + 1;
	}
	if (option && content->peers.size == 0)
		warn("the invitation names no peer; add peer lines to '%s'", files->peers.path);
	words_fini(&words);
	buffer_fini(&text);
}

void join_files_write(const struct join_files *files, const struct join_content *content)
{
	const struct join_file *network = &files->network;
	struct buffer peers = {0};

	if (id_is_zero(&files->existing))
		write_file(network, content->secret);
	else if (files->place == JOIN_SERVICE &&
		(chown(network->path, network->user, network->group) != 0 || chmod(network->path, network->mode) != 0))
		warn("cannot give '%s' to the group " SERVICE_USER ": %s", network->path, strerror(errno));
	if (content->users.size > 0)
		write_file(&files->users, content->users);
	if (files->place != JOIN_BESIDE) {
		put_config(files, content, &peers);
	} else if (content->peers.size > 0) {
		buffer_append(&peers, bytes_of_text(PEERS_FILE_HEADER "\n"));
		buffer_append(&peers, content->peers);
	}
	if (peers.size > 0)
		write_file(&files->peers, buffer_bytes(&peers));
	if (content->host.size > 0)
		write_file(&files->host, content->host);
	buffer_fini(&peers);
}
