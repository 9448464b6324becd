/*
 * lease_holder.c - see lease_holder.h.
 */
#include "program/lease/lease_holder.h"

#include <stdio.h>
#include <unistd.h>

#include "core/base/memory.h"
#include "io/keys/key.h"

void lease_holder_init(struct lease_holder *holder, const char *host)
{
	struct keypair pair;

	key_random(&pair);
	*holder = (struct lease_holder){.id = pair.public_key};
	memory_wipe(&pair, sizeof pair);
	if (host)
		snprintf(holder->host, sizeof holder->host, "%s", host);
	else if (gethostname(holder->host, sizeof holder->host) != 0)
		holder->host[0] = '\0';
}
