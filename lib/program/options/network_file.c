/*
 * network_file.c - see network_file.h.
 */
#include "program/options/network_file.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/encoding.h"
#include "core/base/memory.h"
#include "core/base/near.h"
#include "core/base/one_line.h"
#include "core/base/text.h"
#include "mesh/access/code.h"
#include "program/options/exit.h"
#include "program/options/options.h"
#include "io/locate/tunnel.h"
#include "io/os/file.h"

#define PEERS_FILE_MAX 65536
#define FILE_SIZE_MAX 4096           /* a name is a word or 64 digits; a larger file was meant for something else */

const char *network_file_shown(const char *path)
{
	struct id secret;

	return id_from_hex(basename(path), &secret) == OK ? "(64 hex digits, like a secret)" : path;
}

_Noreturn static void refuse(const char *path, const char *why)
{
	static const char *const hints[] = {"create a network secret with: mosaik-key network FILE", NULL};

	fail(EXIT_CONFIG, "network-file", hints, "network file '%s': %s", network_file_shown(path), why);
}

/* Fills FILE_SIZE_MAX bytes with the file, at most. Returns its size. */
static size_t read_whole(const char *path, uint8_t *text)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	struct stat about;
	size_t size = 0;
	ssize_t got = -1;

	if (fd < 0 || fstat(fd, &about) != 0)
		refuse(path, strerror(errno));
	while (size < FILE_SIZE_MAX && ((got = read(fd, text + size, FILE_SIZE_MAX - size)) > 0 || (got < 0 && errno == EINTR)))
		size += got > 0 ? (size_t)got : 0;
	if (got < 0)
		refuse(path, strerror(errno));
	if (size == FILE_SIZE_MAX)
		refuse(path, "it is too large for a network secret");
	if (S_ISREG(about.st_mode) && (about.st_mode & S_IROTH) != 0)
		warn("all users of this host can read the network file '%s' and join the network; run chmod o-r on it", path);
	if (S_ISREG(about.st_mode) && (about.st_mode & S_IWOTH) != 0)
		warn("all users of this host can change the secret in the network file '%s'; run chmod o-w on it", path);
	close(fd);
	return size;
}

/* Returns whether an id stands among other text, such as quotes or NAME=. All of it would be another name. */
static bool has_id_inside(const char *name)
{
	for (;;) {
		size_t digits = strspn(name, "0123456789abcdefABCDEF");

		if (digits == 2 * ID_SIZE)
			return true;
		if (name[digits] == '\0')
			return false;
		name += digits + 1;
	}
}

/* Returns NULL, or why the text is no secret. name: zeroed room for FILE_SIZE_MAX + 1 bytes, which the caller wipes. */
static const char *parse_secret(const char *path, struct bytes line, char *name, struct id *out, enum secret_strength *strength)
{
	if (line.size == 0)
		return "it is empty";
	if (code_has_mark(line))
		return "it contains a code, not a secret; 'mosaik access join FILE' writes the secret of a code";
	memcpy(name, line.data, line.size);
	if (strlen(name) < line.size)
		return "it is not plain text: it contains a NUL byte";
	if (strpbrk(name, "\r\n"))
		return "it has several lines, but must contain only the network secret";   /* a comment in front would be a name that others guess */
	*strength = secret_strength_of(name);
	if (near_is_long_hex(name) || id_from_text(name, out) != OK)
		return "a hexadecimal network secret must have exactly 64 digits";
	if (*strength != SECRET_RANDOM && has_id_inside(name))
		return "it contains other text, such as quotes, around the 64 digits of the network secret";
	if (name[0] == '"' || name[0] == '\'' || strstr(name, " #") || strstr(name, "\u00a0"))
		warn("the secret in the network file '%s' includes its quotes, comment or no-break space", path);
	return NULL;
}

struct id network_file_read(const char *path, enum secret_strength *strength)
{
	uint8_t text[FILE_SIZE_MAX];
	char name[FILE_SIZE_MAX + 1] = "";
	struct id id;
	const char *why = parse_secret(path, one_line(text, read_whole(path, text)), name, &id, strength);

	if (why)
		refuse(path, why);
	memory_wipe(text, sizeof text);
	memory_wipe(name, sizeof name);
	return id;
}

const char *network_file_try(const char *path, struct id *out, enum secret_strength *strength)
{
	char name[FILE_SIZE_MAX + 1] = "";
	struct buffer text = {0};
	struct stat about;

	if (stat(path, &about) == 0 && (!S_ISREG(about.st_mode) || about.st_size >= FILE_SIZE_MAX))
		return S_ISREG(about.st_mode) ? "it is too large for a network secret" : "it is not a regular file";
	int error = file_read_path(path, FILE_SIZE_MAX, &text);
	const char *why = error != 0 ? strerror(error) : parse_secret(path, one_line(text.data, text.size), name, out, strength);
	memory_wipe(text.data, text.size);
	memory_wipe(name, sizeof name);
	buffer_fini(&text);
	return why;
}

bool network_file_has_id(const char *path)
{
	struct buffer text = {0};
	struct stat about;
	struct id id;

	if (stat(path, &about) != 0 || !S_ISREG(about.st_mode))
		return false;
	struct bytes line = file_read_path(path, FILE_SIZE_MAX, &text) == 0 ? one_line(text.data, text.size) : bytes_of(NULL, 0);
	bool has_id = line.size == 2 * ID_SIZE && bytes_get_hex(line, id.byte);

	memory_wipe(&id, sizeof id);
	buffer_fini_secret(&text);
	return has_id;
}

static void add_variable(struct network_variables *variables, const char *prefix, const char *suffix)
{
	if (!prefix)
		return;
	struct network_variable variable = {.is_file = strcmp(suffix, "_FILE") == 0};

	snprintf(variable.name, sizeof variable.name, "%sNETWORK%s", prefix, suffix);
	variable.value = getenv(variable.name);
	if (variable.value && variable.value[0] != '\0')
		variables->variable[variables->count++] = variable;
}

static bool variable_gives(const struct network_variable *variable, const struct id *network)
{
	enum secret_strength strength;
	struct id id;

	if (variable->is_file)
		id = network_file_read(variable->value, &strength);
	else if (id_from_text(variable->value, &id) != OK)
		return false;
	return id_equal(&id, network);
}

struct network_variables network_variables_collect(const char *prefix)
{
	struct network_variables variables = {};

	add_variable(&variables, prefix, "");
	add_variable(&variables, prefix, "_ID");
	add_variable(&variables, "MOSAIK_", "");
	add_variable(&variables, "MOSAIK_", "_ID");
	add_variable(&variables, prefix, "_FILE");
	add_variable(&variables, "MOSAIK_", "_FILE");
	return variables;
}

void network_variables_check(const struct network_variables *variables, const struct id *network)
{
	const struct network_variable *first = &variables->variable[0];

	for (size_t i = 1; i < variables->count; i++) {
		const struct network_variable *other = &variables->variable[i];
		/* A FIFO can be read only once. */
		bool is_repeated = other->is_file == first->is_file && strcmp(other->value, first->value) == 0;

		if (!is_repeated && !variable_gives(other, network))
			usage_error("%s and %s give different network secrets; unset one, or choose with -n or --network-file",
				first->name, other->name);
	}
}

_Noreturn static void refuse_peers(const char *path, const char *why)
{
	fail(EXIT_CONFIG, "network-file", NULL, "peers file '%s': %s", path, why);
}

static void read_peers(const char *path, struct buffer *out)
{
	int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	struct stat about;

	if (fd < 0 && errno == ENOENT)
		return;
	if (fd < 0 || fstat(fd, &about) != 0)
		refuse_peers(path, strerror(errno));
	int error = file_read(fd, PEERS_FILE_MAX, out);
	if (error != 0)
		refuse_peers(path, error == EFBIG ? "it is too large" : strerror(error));
	if ((about.st_mode & (S_IWGRP | S_IWOTH)) != 0 || (about.st_uid != geteuid() && about.st_uid != 0))
		refuse_peers(path, "other users can change it; run chown and chmod go-w on it");
	close(fd);
}

/* A host name may end in "exec". */
static bool has_command(const char *list)
{
	for (const char *at = list; (at = strstr(at, TUNNEL_PREFIX)) != NULL; at++)
		if (at == list || !(isalnum((unsigned char)at[-1]) || strchr("-._", at[-1])))
			return true;
	return false;
}

static bool has_host_file(const char *path, const char *chosen)
{
	char name[PATH_MAX];

	return (chosen && *chosen) ||
		(snprintf(name, sizeof name, "%s.host", path) < (int)sizeof name && access(name, F_OK) == 0);
}

/* Replaces the content of `file` with its text, without the quotes that spreadsheets add. Returns NULL, or why it is no text. */
static const char *decode_peers(struct buffer *file)
{
	struct buffer text = {0};
	const char *problem;

	if (encoding_decode(buffer_bytes(file), &text, &problem) == OK && text_has(buffer_bytes(&text), '\0'))
		problem = "it contains a NUL byte; save it as UTF-8";
	buffer_clear(file);
	for (struct bytes rest = buffer_bytes(&text); rest.size > 0;)
		buffer_append(file, text_take(&rest, "\""));
	buffer_fini(&text);
	return problem;
}

static bool has_header(const char *name)
{
	struct buffer file = {0};
	struct stat about;
	bool has = false;

	if (stat(name, &about) != 0 || !S_ISREG(about.st_mode))
		return false;
	int fd = open(name, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return false;
	if (file_read_part(fd, PEERS_FILE_MAX, &file) == 0) /* read_peers refuses a larger file that has the header */
		(void)decode_peers(&file);
	close(fd);
	for (struct bytes text = buffer_bytes(&file); text.size > 0 && !has;)
		has = text_is(text_trim(text_take(&text, "\r\n"), TEXT_SPACE), PEERS_FILE_HEADER);
	buffer_fini(&file);
	return has;
}

void network_file_peers(const char *path, const char *host_file, struct buffer *out)
{
	char name[PATH_MAX];
	struct buffer text = {0};
	bool is_comment = false;

	/* Without a host file or our header, a file of this name belongs to the user's own scripts. */
	if (snprintf(name, sizeof name, "%s" PEERS_FILE_SUFFIX, path) >= (int)sizeof name ||
		(!has_host_file(path, host_file) && !has_header(name)))
		return;
	read_peers(name, &text);
	const char *problem = decode_peers(&text);
	if (problem)
		refuse_peers(name, problem);
	struct bytes list = text_trim(buffer_bytes(&text), TEXT_SPACE);
	for (size_t i = 0; i < list.size; i++) {
		is_comment = list.data[i] == '#' || (is_comment && list.data[i] != '\n' && list.data[i] != '\r');
		if (!is_comment)
			buffer_append(out, bytes_of(&list.data[i], 1));
	}
	if (out->size > 0)
		buffer_append(out, bytes_of("", 1));
	if (out->size > 0 && has_command((const char *)out->data))
		refuse_peers(name, "it must not contain exec: commands; give those with -p or MOSAIK_PEERS");
	buffer_fini(&text);
}
