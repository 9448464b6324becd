/*
 * users_watch.c - see users_watch.h.
 */
#include "cmd/mosaik-bootstrap/users_watch.h"

#include "mesh/access/access.h"
#include "program/options/options.h"

#define FAULT "the users' host file is revoked, so the commands of this host are refused; replace it and restart the daemon"

void users_watch_init(struct users_watch *watch, const char *text)
{
	struct host_certificate certificate;
	struct host_file_problem problem;
	struct host_file file = {0};
	bool is_valid = text && host_file_parse(NULL, bytes_of_text(text), &file, &problem) == OK;

	*watch = (struct users_watch){.count = 0};
	for (size_t i = 0; is_valid && i < file.part_count; i++) {
		if (host_certificate_decode(buffer_bytes(&file.part[i].certificate), &certificate) != OK)
			continue;
		watch->ca[watch->count] = certificate.ca;
		watch->serial[watch->count++] = certificate.serial;
	}
	host_file_fini(&file);
}

static bool is_revoked(const struct access *access, const struct id *ca, uint32_t serial)
{
	for (size_t i = 0; i < access_ca_count(access); i++) {
		const struct access_policy *policy = access_current_policy(access, i);

		if (id_equal(&policy->ca, ca))
			return access_policy_revokes(policy, serial);
	}
	return false;
}

void users_watch_turn(struct users_watch *watch, struct node *node)
{
	const struct access *access = node_access(node);

	if (watch->count == 0 || !access || access_is_revoked(access))
		return;
	for (size_t i = 0; i < watch->count; i++)
		if (!is_revoked(access, &watch->ca[i], watch->serial[i]))
			return;
	watch->count = 0; /* a revocation is permanent */
	warn(FAULT);
	node_set_trouble(node, "users' host file", FAULT);
}
