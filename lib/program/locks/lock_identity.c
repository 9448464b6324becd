/*
 * lock_identity.c - see lock_identity.h.
 */
#include "program/locks/lock_identity.h"

#include "program/lease/lease_holder.h"
#include "program/locks/lock_service.h"
#include "program/host/participant_data.h"
#include "stores/locks/lock_list.h"

struct id lock_identity_of_lock(const struct common *common, const char *group, const char *name, const char *key_path)
{
	struct id id = participant_group(common,
		&(struct participant_options){.kind = "lock",
			.name = group,
			.key_path = key_path,
			.timing = STORE_TIMING_LAN,
			.state = lock_service_state});

	return id_derive(&id, bytes_of_text(name));
}

struct id lock_identity_new_owner(const struct common *common)
{
	struct lease_holder holder;

	lease_holder_init(&holder, common->hides_host && !common->host_name ? "" : common->host_name);
	lock_list_mark_owner(&holder.id, holder.host);
	return holder.id;
}
