/*
 * socket_owner.c - see socket_owner.h.
 */
#include "io/os/socket_owner.h"

#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <linux/unix_diag.h>

#define REPLY_SIZE 16384

struct owner_search {
	struct bytes name;
	enum error outcome;
	uid_t owner;
	bool is_done;
};

static size_t aligned(size_t size)
{
	return (size + NLMSG_ALIGNTO - 1) / NLMSG_ALIGNTO * NLMSG_ALIGNTO;
}

/* Returns the content of an attribute of one socket; empty: there is none. */
static struct bytes attribute(struct bytes message, uint16_t type)
{
	struct nlattr head;

	for (size_t at = aligned(sizeof(struct unix_diag_msg)); at + sizeof head <= message.size; at += aligned(head.nla_len)) {
		memcpy(&head, message.data + at, sizeof head);
		if (head.nla_len < sizeof head || head.nla_len > message.size - at)
			break;
		if (head.nla_type == type)
			return bytes_of(message.data + at + sizeof head, head.nla_len - sizeof head);
	}
	return bytes_of(NULL, 0);
}

/* Each socket type has its own namespace, and accepted sockets share the name of their listener, so several sockets can match.
 * The name belongs to this user if any of the stream sockets does. */
static void read_socket(struct owner_search *search, struct bytes message)
{
	struct bytes owner = attribute(message, UNIX_DIAG_UID);
	struct unix_diag_msg head;

	if (!bytes_equal(attribute(message, UNIX_DIAG_NAME), search->name))
		return;
	memcpy(&head, message.data, sizeof head);
	if (head.udiag_type != SOCK_STREAM)
		return;
	search->outcome = owner.size == sizeof search->owner ? OK : ERROR_SYSTEM;
	if (search->outcome == OK)
		memcpy(&search->owner, owner.data, sizeof search->owner);
	search->is_done = search->outcome != OK || search->owner == geteuid();
}

static void read_reply(struct owner_search *search, struct bytes reply)
{
	struct nlmsghdr head;

	for (size_t at = 0; at + sizeof head <= reply.size && !search->is_done; at += aligned(head.nlmsg_len)) {
		memcpy(&head, reply.data + at, sizeof head);
		if (head.nlmsg_len < sizeof head || head.nlmsg_len > reply.size - at || head.nlmsg_type == NLMSG_ERROR) {
			search->outcome = ERROR_SYSTEM;
			search->is_done = true;
		} else if (head.nlmsg_type == NLMSG_DONE) {
			int error = 0;

			if (head.nlmsg_len >= sizeof head + sizeof error)
				memcpy(&error, reply.data + at + sizeof head, sizeof error);
			search->outcome = error != 0 ? ERROR_SYSTEM : search->outcome;
			search->is_done = true;
		} else {
			read_socket(search, bytes_of(reply.data + at + sizeof head, head.nlmsg_len - sizeof head));
		}
	}
}

enum error socket_owner_find(struct bytes name, uid_t *out)
{
	struct {
		struct nlmsghdr head;
		struct unix_diag_req body;
	} request = {
		{.nlmsg_len = sizeof request, .nlmsg_type = SOCK_DIAG_BY_FAMILY, .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP},
		{.sdiag_family = AF_UNIX, .udiag_states = UINT32_MAX, .udiag_show = UDIAG_SHOW_NAME | UDIAG_SHOW_UID}};
	struct owner_search search = {.name = name, .outcome = ERROR_STALE};
	int fd = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
	uint8_t reply[REPLY_SIZE];
	ssize_t size;

	if (fd < 0)
		return ERROR_SYSTEM;
	size = send(fd, &request, sizeof request, 0);
	while (size > 0 && !search.is_done && (size = recv(fd, reply, sizeof reply, 0)) > 0)
		read_reply(&search, bytes_of(reply, (size_t)size));
	close(fd);
	if (!search.is_done)
		return ERROR_SYSTEM;
	if (search.outcome == OK)
		*out = search.owner;
	return search.outcome;
}
