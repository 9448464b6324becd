/*
 * host_access.c - loads the host file and the stored policies.
 */
#include "program/session/host_access.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/encoding.h"
#include "core/base/memory.h"
#include "program/options/exit.h"
#include "program/options/host_config.h"
#include "program/options/host_service.h"
#include "program/options/state_directory.h"
#include "io/keys/key.h"
#include "io/runtime/policy_store.h"
#include "io/runtime/runtime.h"

#define VARIABLE "MOSAIK_HOST_FILE"
#define PATH_SIZE (2 * STATE_PATH_SIZE)

struct host_source {
	bool is_loaded, is_reviewed;
	char path[PATH_SIZE];  /* of the file, or where one was expected; may be empty */
	struct host_file file; /* no parts: there is none */
};

static struct host_source own;
static struct host_access peeked; /* shared with the sessions that have no data directory */

/* ---- finding the file ---- */

/* A command that this process runs finds the same file from any directory. */
static void export_absolute(const char *path)
{
	char directory[STATE_PATH_SIZE], absolute[PATH_SIZE];

	if (*path != '/' && getcwd(directory, sizeof directory) &&
		snprintf(absolute, sizeof absolute, "%s/%s", directory, path) < (int)sizeof absolute)
		setenv(VARIABLE, absolute, 1);
}

static bool is_same_path(const char *path, const char *other)
{
	return path && other && strcmp(path, other) == 0;
}

/* Returns the host file that the host's configuration provides for this user, or NULL. */
static const char *find_users_file(const struct common *common)
{
	const struct host_config *config = common->host_config;
	const char *published = host_service_host_file();

	if (!config || !config->users_host_file)
		return NULL;
	if (access(config->users_host_file, R_OK) == 0)
		return config->users_host_file;
	if (published && access(published, R_OK) == 0)
		return published;
	return common->network_text == config->path ? config->users_host_file : NULL; /* the read reports the cause */
}

/* Returns whether there is a host file beside the network file. If not, `out` is where one was expected, or empty. */
static bool find_beside_secret(const struct common *common, char out[PATH_SIZE])
{
	struct stat about;

	if (!common->network_file || common->network_text != common->network_file)
		return false;
	snprintf(out, PATH_SIZE, "%s.host", common->network_file);
	/* A dangling symbolic link is a host file that cannot be read. */
	return lstat(out, &about) == 0 || (errno != ENOENT && errno != ENOTDIR && errno != ENAMETOOLONG);
}

/* The published file can disappear at any moment, and the one beside the service's secret is for the daemon's user. */
static bool belongs_to_service(const struct common *common, const char *path)
{
	struct stat about;

	return is_same_path(path, host_service_host_file()) ||
		(is_same_path(common->network_file, common->host_config->network_file) && stat(path, &about) == 0 &&
			about.st_uid != geteuid());
}

/* Returns whether there is a host file to read. Otherwise `out` is where one was expected, or empty. */
static bool find_host_file(const struct common *common, char out[PATH_SIZE])
{
	const char *variable = common->second_option ? NULL : getenv(VARIABLE);

	out[0] = '\0';
	if (common->host_file || (variable && *variable)) {
		snprintf(out, PATH_SIZE, "%s", common->host_file ? common->host_file : variable);
		if (!common->host_file)
			export_absolute(out);
		return true;
	}
	const char *users = find_users_file(common);
	if (find_beside_secret(common, out) && !(users && belongs_to_service(common, out)))
		return true;
	if (users)
		snprintf(out, PATH_SIZE, "%s", users);
	return users != NULL;
}

void host_access_act_as_daemon(struct common *common)
{
	const struct host_config *config = common->host_config;
	const char *variable = getenv(VARIABLE);
	char path[PATH_SIZE];

	if (!config || !config->host_file || (variable && *variable) || access(config->host_file, R_OK) != 0)
		return;
	if (!find_beside_secret(common, path) || belongs_to_service(common, path))
		common->host_file = config->host_file;
}

/* Root may use the daemon's file, which must still be private to its owner. */
static bool is_lent_to_root(const struct common *common, const char *path)
{
	struct stat about;

	return geteuid() == 0 && common->host_config && is_same_path(path, common->host_config->host_file) &&
		stat(path, &about) == 0 && (about.st_mode & (S_IRWXG | S_IRWXO)) == 0;
}

/* systemd and the host's daemon own the files that they provide, and grant access through an ACL or the group. */
static bool is_provided(const struct common *common, const char *path)
{
	const char *credentials = getenv("CREDENTIALS_DIRECTORY");
	size_t size = credentials ? strlen(credentials) : 0;

	return (size > 0 && strncmp(path, credentials, size) == 0 && path[size] == '/') ||
		is_same_path(path, host_service_host_file()) ||
		(common->host_config && is_same_path(path, common->host_config->users_host_file));
}

/* ---- reading it ---- */

static void read_text(const char *path, bool is_shared, struct buffer *out)
{
	struct stat about;
	enum error error = key_read_file(path, !is_shared, HOST_FILE_SIZE_MAX, out);

	if (error == OK && is_shared && stat(path, &about) == 0 && (about.st_mode & S_IRWXO) != 0)
		fail(EXIT_REFUSED, "key-mode", NULL, "all users can access host file '%s'; run chmod o= on it", path);
	if (error == ERROR_NOT_ALLOWED)
		fail(EXIT_REFUSED, "key-mode", NULL,
			"host file '%s' is readable by other users, or belongs to another user; run chown and chmod 600 on it",
			path);
	if (error == ERROR_SYSTEM && errno == EACCES && is_shared)
		fail(EXIT_CONFIG, "host-file", NULL,
			"cannot read host file '%s': %s; a users-host-file needs the service's group and mode 640, "
			"and other users must set " VARIABLE " to a host file of their own",
			path, strerror(errno));
	if (error == ERROR_SYSTEM)
		fail(EXIT_CONFIG, "host-file", NULL, "cannot read host file '%s': %s; %s", path, strerror(errno),
			errno == EACCES ? "set " VARIABLE " to a host file of this user"
					: "create it with mosaik access issue");
	if (error != OK)
		fail(EXIT_CONFIG, "host-file", NULL, "'%s' is not a host file: it is %s", path,
			error == ERROR_FULL ? "too large" : "not a regular file");
	struct buffer file = *out;
	const char *problem;

	*out = (struct buffer){0};
	error = encoding_decode(buffer_bytes(&file), out, &problem);
	buffer_fini_secret(&file);
	if (error != OK)
		fail(EXIT_CONFIG, "host-file", NULL, "host file '%s': %s", path, problem);
}

static void parse_text(const struct common *common, const char *path, struct bytes text, struct host_file *out)
{
	const struct id network = node_public_network(&common->network);
	struct host_file_problem problem;
	struct host_certificate certificate;

	if (host_file_parse(NULL, text, out, &problem) != OK)
		fail(EXIT_CONFIG, "host-file", NULL, "host file '%s', line %zu: %s; copy it again, or issue a new one", path,
			problem.line, problem.text);
	if (out->part_count == 0)
		fail(EXIT_CONFIG, "host-file", NULL, "host file '%s' has no certificate; replace it with the output of %s",
			path, "mosaik access issue");
	for (size_t i = 0; i < out->part_count; i++)
		if (host_certificate_decode(buffer_bytes(&out->part[i].certificate), &certificate) != OK ||
			!id_equal(&certificate.network, &network))
			fail(EXIT_CONFIG, "host-file", NULL,
				"host file '%s' is not for network '%s'; use the network secret that its CA was created with",
				path, common->network_text);
}

static void warn_of_ignored_policies(const char *path, const struct host_file *file, struct access *access)
{
	struct access_policy policy;
	char ca[ID_SHORT_SIZE];

	for (size_t i = 0; i < file->policy_count; i++) {
		enum access_adoption adoption = access_adopt(access, buffer_bytes(&file->policy[i]));

		if ((adoption != ADOPTION_FOREIGN && adoption != ADOPTION_CONFLICT) ||
			access_policy_decode(buffer_bytes(&file->policy[i]), &policy) != OK)
			continue;
		id_format_short(&policy.ca, ca);
		warn("host file '%s': policy %" PRIu64 " of CA %s is ignored: %s", path, policy.version, ca,
			adoption == ADOPTION_FOREIGN ? "this host has no certificate from that CA; remove the line"
						     : "it conflicts with this host's policy; run mosaik access hosts");
	}
}

/* ---- the stored policies ---- */

static struct policy_store *open_policies(const struct common *common, const char *data, const struct host_file *host)
{
	char state[STATE_PATH_SIZE];
	bool has_state = host ? state_path(&common->network, NULL, state) : state_directory_of(&common->network, state);
	struct policy_store *store = policy_store_open(
		&(struct policy_store_options){.network = node_public_network(&common->network),
			.state = has_state ? state : NULL,
			.data = data,
			.host = host});
	struct policy_file file;

	for (size_t i = 0; policy_store_file(store, i, &file); i++)
		if (file.problem)
			fail(EXIT_CONFIG, "stored-policy", NULL, "cannot use the stored policy '%s': %s; %s", file.path,
				file.problem, file.remedy);
	return store;
}

/* Without its host file, a process would admit every peer, including revoked ones. */
static void refuse_if_enforcing(const struct common *common, const struct policy_store *store, const char *expected)
{
	const char *path[POLICY_STORE_PLACES_MAX] = {NULL};
	struct policy_file file;
	size_t count = 0;

	for (size_t i = 0; policy_store_file(store, i, &file); i++)
		if (file.is_enforcing)
			path[count++] = file.path;
	if (count > 0 && common->second_option)
		fail(EXIT_CONFIG, "host-file", NULL,
			"network '%s' requires a host file: use the files of 'mosaik access join FILE'. "
			"If it no longer enforces certificates, delete '%s'",
			common->network_text, path[0]);
	if (count > 0)
		fail(EXIT_CONFIG, "host-file", NULL,
			"this network requires a host file: %s%s%sset " VARIABLE
			". If it no longer enforces certificates, delete '%s%s%s'",
			*expected ? "create '" : "", expected, *expected ? "' or " : "", path[0], count > 1 ? "' and '" : "",
			count > 1 ? path[1] : "");
}

/* A replacement CA that was created without --enforce must not open the network when the old CA is removed. */
static void refuse_if_weakened(const struct host_access *host, const char *host_path)
{
	struct policy_file file;

	for (size_t ca = 0; ca < access_ca_count(host->access); ca++) {
		const struct access_policy *policy = access_current_policy(host->access, ca);

		if (policy->is_enforcing || policy->mode_version > 1)
			return;
	}
	for (size_t i = 0; policy_store_file(host->policies, i, &file); i++)
		if (file.is_enforcing)
			fail(EXIT_CONFIG, "host-file", NULL,
				"the CA of host file '%s' is permissive, but this host's previous CA was enforcing. "
				"Run mosaik access enforce on the new CA and append its policy to the host file, "
				"or delete '%s' to admit every peer",
				host_path, file.path);
}

static void load_source(const struct common *common, struct host_source *out)
{
	struct buffer text = {0};

	out->is_loaded = true;
	if (!find_host_file(common, out->path))
		return;
	read_text(out->path, is_provided(common, out->path) || is_lent_to_root(common, out->path), &text);
	parse_text(common, out->path, buffer_bytes(&text), &out->file);
	buffer_fini_secret(&text);
}

static void open_source(struct host_source *source, const struct common *common, const char *data, struct host_access *out)
{
	*out = (struct host_access){
		.policies = open_policies(common, data, source->file.part_count > 0 ? &source->file : NULL)};
	if (source->file.part_count == 0) {
		refuse_if_enforcing(common, out->policies, source->path);
		host_access_close(out);
		return;
	}
	if (policy_store_new_access(out->policies, &source->file, &out->access) != OK)
		fail(EXIT_CONFIG, "host-file", NULL, "host file '%s' has no policy for this network; issue a new one",
			source->path);
	refuse_if_weakened(out, source->path);
	if (!source->is_reviewed)
		warn_of_ignored_policies(source->path, &source->file, out->access);
	source->is_reviewed = true;
}

static void forget_own(void)
{
	host_file_fini(&own.file);
	access_free(peeked.access);
	policy_store_close(peeked.policies);
}

static void load_own(const struct common *common)
{
	if (own.is_loaded)
		return;
	load_source(common, &own);
	if (own.file.part_count > 0)
		(void)atexit(forget_own);
}

static void open_uncached(const struct common *common, const char *data, struct host_access *out)
{
	struct host_source source = {0};

	load_source(common, &source);
	open_source(&source, common, data, out);
	host_file_fini(&source.file);
}

void host_access_open(const struct common *common, const char *data, struct host_access *out)
{
	if (common->second_option) {
		open_uncached(common, data, out);
		return;
	}
	load_own(common);
	if (peeked.access && !data)
		*out = peeked;
	else
		open_source(&own, common, data, out);
}

void host_access_close(struct host_access *host)
{
	if (!host->access || host->access != peeked.access) {
		access_free(host->access);
		policy_store_close(host->policies);
	}
	*host = (struct host_access){0};
}

const struct access *host_access_peek(const struct common *common)
{
	ASSERT(!common->second_option);
	if (common->ignores_host_file)
		return common->access;
	load_own(common);
	if (!peeked.access)
		open_source(&own, common, NULL, &peeked);
	return peeked.access;
}

void host_access_check(const struct common *common, const char *data)
{
	struct host_access host;

	open_uncached(common, data, &host);
	host_access_close(&host);
}

static void warn_of_second_name(const struct common *common, const char *path, const struct host_file *shared)
{
	struct host_certificate ours, theirs;

	load_own(common);
	for (size_t i = 0; i < own.file.part_count; i++)
		for (size_t j = 0; j < shared->part_count; j++)
			if (host_certificate_decode(buffer_bytes(&own.file.part[i].certificate), &ours) == OK &&
				host_certificate_decode(buffer_bytes(&shared->part[j].certificate), &theirs) == OK &&
				id_equal(&ours.ca, &theirs.ca) && strcmp(ours.name, theirs.name) != 0)
				warn("the users' host file '%s' has the name '%s', so revoking '%s' leaves it valid; "
				     "issue both certificates under one name",
					path, theirs.name, ours.name);
}

void host_access_read_shared(const struct common *common, const char *path, struct buffer *out)
{
	struct host_file file = {0};

	read_text(path, true, out);
	parse_text(common, path, buffer_bytes(out), &file);
	warn_of_second_name(common, path, &file);
	host_file_fini(&file);
	*buffer_extend(out, 1) = '\0';
}
