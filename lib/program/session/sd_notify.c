/*
 * sd_notify.c - see sd_notify.h.
 */
#include "program/session/sd_notify.h"

#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

void sd_notify_send(const char *state)
{
	const char *path = getenv("NOTIFY_SOCKET");
	struct sockaddr_un manager = {.sun_family = AF_UNIX};
	size_t size = path ? strlen(path) : 0;
	int fd;

	if (size < 2 || size >= sizeof manager.sun_path || (path[0] != '/' && path[0] != '@'))
		return;
	memcpy(manager.sun_path, path, size);
	if (path[0] == '@')
		manager.sun_path[0] = '\0';      /* the abstract socket namespace */
	fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return;
	(void)sendto(fd, state, strlen(state), MSG_NOSIGNAL | MSG_DONTWAIT, (const struct sockaddr *)&manager,
		(socklen_t)(offsetof(struct sockaddr_un, sun_path) + size));
	close(fd);
}
