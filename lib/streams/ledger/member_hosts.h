/*
 * member_hosts.h - the host names of the members that a pause may wait for, in the form that a checkpoint stores.
 *
 * An item is the member's key [8, big-endian], the size of the name [1], and the name.
 */
#ifndef LEDGER_MEMBER_HOSTS_H
#define LEDGER_MEMBER_HOSTS_H

#include "core/base/bytes.h"

#define MEMBER_HOSTS_MAX 4096 /* bytes of all items */
#define HOST_LIST_SIZE 256 /* bytes, with a NUL */

/* Appends an item, unless the name is empty or invalid, or there is no room. */
void member_hosts_put(struct buffer *hosts, uint64_t key, struct bytes name);
struct bytes member_hosts_find(struct bytes hosts, uint64_t key); /* borrowed; empty: unknown */
bool member_hosts_are_valid(struct bytes hosts);

/* Adds a name to a text such as "web1, web7", unless it is there. A list without room ends in "...". */
void host_list_add(char list[HOST_LIST_SIZE], struct bytes name);

#endif
