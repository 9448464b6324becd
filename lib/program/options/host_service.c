/*
 * host_service.c - see host_service.h.
 */
#include "program/options/host_service.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "program/options/host_config.h"
#include "io/os/file.h"

#define DEFAULT_DIRECTORY "/run/mosaik"
#define HOST_FILE_NAME "network.host"
#define PATH_SIZE 4096

static bool is_daemon;

/* Returns the directory that systemd created for this process's unit, or NULL. Of several, it is the first. */
static const char *unit_directory(void)
{
	static char path[PATH_SIZE];
	const char *list = getenv("RUNTIME_DIRECTORY");
	size_t size = list ? strcspn(list, ":") : 0;

	if (size == 0 || size >= PATH_SIZE)
		return NULL;
	snprintf(path, sizeof path, "%.*s", (int)size, list);
	return path;
}

/* Returns the service's runtime directory, or NULL if this process is a daemon that publishes its own files. */
static const char *directory(void)
{
	const char *chosen = getenv("MOSAIK_SERVICE_DIR");

	if (is_daemon && unit_directory())
		return NULL;
	return chosen && *chosen != '\0' ? chosen : DEFAULT_DIRECTORY;
}

static void token_name(const struct id *network, char out[ID_TEXT_SIZE])
{
	struct id name = id_derive(network, bytes_of_text("service"));

	id_format(&name, out);
}

const char *host_service_network(void)
{
	static char path[PATH_SIZE];

	if (!directory() || snprintf(path, sizeof path, "%s/network", directory()) >= PATH_SIZE)
		return NULL;
	return path;
}

bool host_service_token(const struct id *network, char out[LOCAL_TOKEN_SIZE])
{
	char path[PATH_SIZE], name[ID_TEXT_SIZE];
	struct dial dial;
	ssize_t size;
	int fd;

	token_name(network, name);
	if (!directory() || snprintf(path, sizeof path, "%s/%s", directory(), name) >= PATH_SIZE)
		return false;
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return false;
	size = read(fd, out, LOCAL_TOKEN_SIZE - 1);
	close(fd);
	out[size > 0 ? size : 0] = '\0';
	out[strcspn(out, "\n")] = '\0';
	return local_parse_token(out, &dial) == OK && !id_is_zero(&dial.peer);
}

static void data_name(const struct id *network, char out[ID_TEXT_SIZE])
{
	struct id name = id_derive(network, bytes_of_text("service data"));

	id_format(&name, out);
}

const char *host_service_data(const struct id *network)
{
	static char data[PATH_SIZE];
	char path[PATH_SIZE], name[ID_TEXT_SIZE];
	struct buffer line = {0};
	bool is_read;

	data_name(network, name);
	is_read = directory() && snprintf(path, sizeof path, "%s/%s", directory(), name) < PATH_SIZE &&
		file_read_path(path, PATH_SIZE, &line) == 0 && line.size > 1;
	if (is_read)
		snprintf(data, sizeof data, "%.*s", (int)line.size - 1, (const char *)line.data);
	buffer_fini(&line);
	return is_read ? data : NULL;
}

const char *host_service_host_file(void)
{
	static char path[PATH_SIZE];

	return directory() && snprintf(path, sizeof path, "%s/" HOST_FILE_NAME, directory()) < PATH_SIZE ? path : NULL;
}

/* ---- for the service ---- */

/* The mode is 0640 regardless of the umask. Other users can never read the file. */
static int write_line(int fd, const void *line)
{
	return fchmod(fd, 0640) == 0 && dprintf(fd, "%s\n", (const char *)line) > 0 ? 0 : errno;
}

static bool write_file(const char *directory, const char *name, const char *line)
{
	char temporary[ID_TEXT_SIZE + 1];
	const struct file_replacement file = {.name = name,
		.temporary = temporary,
		.mode = 0600,
		.prepare = write_line,
		.context = line};

	snprintf(temporary, sizeof temporary, ".%s", name);
	errno = file_replace(directory, &file);
	return errno == 0;
}

void host_service_claim(void)
{
	is_daemon = true;
}

void host_service_publish(const struct id *network, const struct dial *self)
{
	const char *where = unit_directory();
	char token[LOCAL_TOKEN_SIZE], name[ID_TEXT_SIZE], text[ID_TEXT_SIZE];
	struct dial near = local_near(self);

	if (!where)
		return;
	host_config_record(network);
	token_name(network, name);
	local_format_token(&near, token);
	id_format(network, text);
	if (!write_file(where, name, token) || !write_file(where, "network", text))
		warn("cannot publish the network secret in '%s': %s; local users need --network-file", where, strerror(errno));
}

void host_service_publish_host_file(const char *text)
{
	const char *where = unit_directory();
	char path[PATH_SIZE];

	if (!where && text)
		warn("--users-host-file has no effect, because RUNTIME_DIRECTORY is not set");
	else if (where && text && !write_file(where, HOST_FILE_NAME, text))
		warn("cannot publish the users' host file in '%s': %s; local users need MOSAIK_HOST_FILE", where,
			strerror(errno));
	else if (where && !text && snprintf(path, sizeof path, "%s/" HOST_FILE_NAME, where) < PATH_SIZE)
		(void)unlink(path);
}

void host_service_publish_data(const struct id *network, const char *data)
{
	const char *where = getenv("RUNTIME_DIRECTORY");
	char name[ID_TEXT_SIZE], absolute[PATH_SIZE];

	data_name(network, name);
	if (where && *where != '\0' && realpath(data, absolute))
		(void)write_file(where, name, absolute); /* without it, commands need --data */
}
