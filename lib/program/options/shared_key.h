/*
 * shared_key.h - messages about two stores that have the same key file, and therefore the same id.
 */
#ifndef CMD_SHARED_SHARED_KEY_H
#define CMD_SHARED_SHARED_KEY_H

struct shared_key {
	const struct catalog *catalog;
	const struct id *group;
	const char *listed;              /* our name for it, as in group_name.h */
	const char *key_path;
};

/* Warns if a peer lists the group under another name. */
void shared_key_warn(const struct shared_key *store);

/* Prints why a new replica is refused, and returns the exit status. */
int shared_key_refuse(const struct shared_key *store);

#endif
