/*
 * ca_directory.c - see ca_directory.h.
 *
 * Creation writes the format file first, as FORMAT_PENDING, and renames it last. That tells an interrupted creation, which
 * may be overwritten, from a CA that has lost its format file.
 */
#include "cmd/mosaik-access/ca_directory.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

#include "mesh/access/host_file.h"
#include "core/base/memory.h"
#include "cmd/mosaik-access/ca_log.h"
#include "program/options/exit.h"
#include "io/keys/key.h"
#include "node/node.h"
#include "io/os/directory.h"
#include "io/os/file.h"

#define FORMAT_FILE "format"
#define FORMAT_PENDING "format.pending"
#define KEY_FILE "key"
#define POLICY_FILE "policy"
#define RECORDS_FILE "certificates"
#define TEMPORARY_FILE "next"
#define FORMAT_PREFIX "mosaik CA directory, format "
#define FORMAT 1
#define FORMAT_SIZE 64

static _Noreturn void fail_storage(const struct ca_directory *ca, const char *action, const char *name, int error)
{
	fail(EXIT_IO, "storage", NULL, "cannot %s '%s%s%s': %s", action, ca->path, *name ? "/" : "", name, strerror(error));
}

static _Noreturn void fail_damaged(const struct ca_directory *ca, const char *name, const char *problem)
{
	fail(EXIT_CONFIG, "ca-directory", NULL, "'%s/%s' %s; restore the CA directory from a backup", ca->path, name, problem);
}

static void lock(struct ca_directory *ca)
{
	ca->fd = open(ca->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (ca->fd < 0 && (errno == ENOENT || errno == ENOTDIR))
		fail(EXIT_CONFIG, "ca-directory", NULL, "'%s' is not a CA directory: %s", ca->path, strerror(errno));
	if (ca->fd < 0)
		fail_storage(ca, "open", "", errno);
	while (flock(ca->fd, LOCK_EX) != 0)
		if (errno != EINTR)
			fail_storage(ca, "lock", "", errno);
}

static bool has_file(const struct ca_directory *ca, const char *name)
{
	return faccessat(ca->fd, name, F_OK, 0) == 0 || errno != ENOENT;
}

static void write_file(const struct ca_directory *ca, const char *name, struct bytes content)
{
	struct file_replacement file = {.name = name,
		.temporary = TEMPORARY_FILE,
		.mode = 0600,
		.is_synced = true,
		.content = content};
	int error = file_replace_at(ca->fd, &file);

	if (error != 0)
		fail_storage(ca, "write", name, error);
}

static void read_file(const struct ca_directory *ca, const char *name, size_t most, struct buffer *out)
{
	int fd = openat(ca->fd, name, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	int error = fd < 0 ? errno : file_read(fd, most, out);

	if (error == ENOENT)
		fail_damaged(ca, name, "is missing");
	if (error == EFBIG)
		fail_damaged(ca, name, "is too large");
	if (error != 0)
		fail_storage(ca, "read", name, error);
	close(fd);
}

/* An interrupted creation may have left TEMPORARY_FILE, and a file system's root has lost+found. */
static bool is_empty(const struct ca_directory *ca)
{
	DIR *directory = opendir(ca->path);
	bool has_other = false;

	if (!directory)
		fail_storage(ca, "read", "", errno);
	for (const struct dirent *entry; !has_other && (entry = readdir(directory));)
		has_other = !options_has_word(". .. lost+found " TEMPORARY_FILE, entry->d_name);
	closedir(directory);
	return !has_other;
}

static void write_key(const struct ca_directory *ca)
{
	char text[2 * SEED_SIZE + 1];

	bytes_put_hex(text, bytes_of(ca->key.seed, SEED_SIZE));
	text[sizeof text - 1] = '\n';
	write_file(ca, KEY_FILE, bytes_of(text, sizeof text));
	memory_wipe(text, sizeof text);
}

void ca_directory_create(const char *path, const struct common *common, bool is_enforcing)
{
	struct ca_directory ca = {.path = path};
	char format[FORMAT_SIZE];
	int error = directory_make_all(path);

	if (error != 0)
		fail_storage(&ca, "create", "", error);
	lock(&ca);
	if (has_file(&ca, FORMAT_FILE))
		fail(EXIT_CONFIG, "ca-directory", NULL, "'%s' is already a CA directory; nothing was changed", path);
	if (!has_file(&ca, FORMAT_PENDING) && !is_empty(&ca))
		fail(EXIT_CONFIG, "ca-directory", NULL, "'%s' is not empty; name a new or empty directory", path);
	key_random(&ca.key);
	ca.policy = (struct access_policy){.network = node_public_network(&common->network),
		.ca = ca.key.public_key,
		.version = 1,
		.mode_version = 1,
		.is_enforcing = is_enforcing};
	(void)snprintf(format, sizeof format, FORMAT_PREFIX "%d\n", FORMAT);
	write_file(&ca, FORMAT_PENDING, bytes_of_text(format));
	write_key(&ca);
	ca_directory_save_records(&ca);
	ca_directory_save_policy(&ca);
	if (renameat(ca.fd, FORMAT_PENDING, ca.fd, FORMAT_FILE) != 0 || fsync(ca.fd) != 0)
		fail_storage(&ca, "write", FORMAT_FILE, errno);
	ca_directory_close(&ca);
}

static void check_format(const struct ca_directory *ca)
{
	struct buffer text = {0};

	if (!has_file(ca, FORMAT_FILE) && (has_file(ca, FORMAT_PENDING) || !has_file(ca, RECORDS_FILE)))
		fail(EXIT_CONFIG, "ca-directory", NULL, "'%s' is not a CA directory; create one with 'mosaik access init'",
			ca->path);
	read_file(ca, FORMAT_FILE, FORMAT_SIZE, &text);
	*buffer_extend(&text, 1) = '\0';
	const char *prefix = strstr((const char *)text.data, FORMAT_PREFIX);
	long format = prefix ? strtol(prefix + strlen(FORMAT_PREFIX), NULL, 10) : 0;
	buffer_fini(&text);
	if (format > FORMAT)
		fail(EXIT_CONFIG, "ca-directory", NULL, "'%s' has format %ld, which needs a newer version of mosaik", ca->path,
			format);
	if (format != FORMAT)
		fail_damaged(ca, FORMAT_FILE, "is damaged");
}

static void read_key(struct ca_directory *ca)
{
	char path[PATH_MAX];

	if (snprintf(path, sizeof path, "%s/" KEY_FILE, ca->path) >= (int)sizeof path)
		fail_storage(ca, "read", KEY_FILE, ENAMETOOLONG);
	enum error error = key_load(path, &ca->key);
	if (error == ERROR_NOT_ALLOWED)
		fail(EXIT_CONFIG, "ca-directory", NULL, "'%s' must belong to you and have mode 0600", path);
	if (error == ERROR_SYSTEM && errno != ENOENT)
		fail_storage(ca, "read", KEY_FILE, errno);
	if (error != OK)
		fail_damaged(ca, KEY_FILE, error == ERROR_SYSTEM ? "is missing" : "is damaged");
}

static void read_policy(struct ca_directory *ca)
{
	struct host_file file = {0};
	struct host_file_problem problem;
	struct buffer text = {0};

	read_file(ca, POLICY_FILE, HOST_FILE_SIZE_MAX, &text);
	if (host_file_parse(&crypto_ed25519, buffer_bytes(&text), &file, &problem) != OK || file.part_count != 0 ||
		file.policy_count != 1 || access_policy_decode(buffer_bytes(&file.policy[0]), &ca->policy) != OK)
		fail_damaged(ca, POLICY_FILE, "is damaged");
	if (!id_equal(&ca->policy.ca, &ca->key.public_key))
		fail_damaged(ca, KEY_FILE, "is not the key that signed the policy");
	buffer_append(&ca->encoded_policy, buffer_bytes(&file.policy[0]));
	host_file_fini(&file);
	buffer_fini(&text);
}

static void read_records(struct ca_directory *ca)
{
	struct buffer text = {0};
	char problem[FORMAT_SIZE];
	size_t line;

	read_file(ca, RECORDS_FILE, CA_RECORDS_SIZE_MAX, &text);
	if (ca_records_parse(buffer_bytes(&text), &ca->key.public_key, &ca->records, &line) != OK) {
		(void)snprintf(problem, sizeof problem, "is damaged in or before line %zu", line);
		fail_damaged(ca, RECORDS_FILE, problem);
	}
	buffer_fini(&text);
}

void ca_directory_open(struct ca_directory *ca, const char *path, const struct common *common)
{
	*ca = (struct ca_directory){.path = path};
	lock(ca);
	check_format(ca);
	read_key(ca);
	read_policy(ca);
	read_records(ca);
	struct id network = node_public_network(&common->network);
	if (common->has_network && !id_equal(&network, &ca->policy.network))
		fail(EXIT_CONFIG, "ca-directory", NULL, "'%s' is the CA of another network than '%s'", path,
			common->network_text);
}

void ca_directory_read(struct ca_directory *ca, const char *path, const struct common *common)
{
	ca_directory_open(ca, path, common);
	close(ca->fd);
	ca->fd = -1;
}

void ca_directory_close(struct ca_directory *ca)
{
	if (ca->fd >= 0)
		close(ca->fd);
	ca_records_fini(&ca->records);
	buffer_fini(&ca->encoded_policy);
	memory_wipe(ca, sizeof *ca);
}

static enum error sign(const struct ca_request *request, struct host_certificate *certificate, const struct keypair *key,
	struct buffer *out)
{
	certificate->key = request->key;
	(void)snprintf(certificate->name, sizeof certificate->name, "%s", request->name);
	certificate->permission_count = request->permissions->count;
	for (size_t i = 0; i < request->permissions->count; i++)
		certificate->permission[i] = bytes_of_text(request->permissions->text[i]);
	return host_certificate_sign(certificate, &(struct access_signer){&crypto_ed25519, key}, out);
}

void ca_request_check(const struct ca_request *request, const char *option)
{
	const struct texts *permissions = request->permissions;
	struct buffer trial = {0};
	struct keypair key;

	if (!host_name_is_valid(bytes_of_text(request->name)))
		usage_error(
			"invalid host name '%s': use up to %d ASCII letters and digits, with '.', '_' or '-' after the first",
			request->name, HOST_NAME_LENGTH_MAX);
	if (permissions->count == 0)
		usage_error("--allow is required; use --allow all to grant everything");
	if (permissions->count > HOST_PERMISSIONS_MAX)
		usage_error("%s: a certificate holds at most %d permissions; end a name in '*' to cover several", option,
			HOST_PERMISSIONS_MAX);
	for (size_t i = 0; i < permissions->count; i++) {
		const char *problem = permission_problem(bytes_of_text(permissions->text[i]));

		if (problem)
			usage_error("%s '%s': %s", option, permissions->text[i], problem);
	}
	key_random(&key);
	if (sign(request, &(struct host_certificate){.serial = HOST_SERIAL_MAX}, &key, &trial) != OK)
		usage_error("%s: the permissions exceed a certificate's %d bytes; end a name in '*' to cover several", option,
			HOST_CERTIFICATE_MAX);
	buffer_fini(&trial);
}

uint32_t ca_directory_next_serial(const struct ca_directory *ca)
{
	uint32_t serial = ca_records_next_serial(&ca->records, &ca->policy);

	if (serial == 0)
		fail(EXIT_CONFIG, "ca-directory", NULL,
			"'%s' has used all %d serial numbers; see 'Replace the CA' in mosaik-security(7)", ca->path,
			HOST_SERIAL_MAX);
	return serial;
}

uint32_t ca_directory_issue(struct ca_directory *ca, const struct ca_request *request, struct buffer *certificate)
{
	struct host_certificate fields = {.network = ca->policy.network, .serial = ca_directory_next_serial(ca)};
	size_t start = certificate->size;
	enum error error = sign(request, &fields, &ca->key, certificate);

	ASSERT(error == OK);
	(void)ca_records_add(&ca->records, bytes_of(certificate->data + start, certificate->size - start));
	ca_directory_save_records(ca);
	ca_log(ca->path,
		&(struct ca_event){.action = "issue",
			.name = request->name,
			.serial = fields.serial,
			.permissions = request->permissions});
	return fields.serial;
}

void ca_directory_save_records(const struct ca_directory *ca)
{
	struct buffer text = {0};

	ca_records_put(&ca->records, &text);
	write_file(ca, RECORDS_FILE, buffer_bytes(&text));
	buffer_fini(&text);
}

void ca_directory_save_policy(struct ca_directory *ca)
{
	struct buffer text = {0};

	buffer_clear(&ca->encoded_policy);
	access_policy_sign(&ca->policy, &(struct access_signer){&crypto_ed25519, &ca->key}, &ca->encoded_policy);
	host_file_put_policy(&text, buffer_bytes(&ca->encoded_policy));
	write_file(ca, POLICY_FILE, buffer_bytes(&text));
	buffer_fini(&text);
}
