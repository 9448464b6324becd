/*
 * api_group.h - the members of a request that name and define a consumer group: `as`, `order_by`, `attempts` and `backoff`.
 */
#ifndef CMD_API_GROUP_H
#define CMD_API_GROUP_H

#include "program/api/api_body.h"
#include "mesh/discovery/card.h"
#include "streams/ledger/group_mode.h"

struct api_group {
	struct id id;
	char name[ENTRY_NAME_MAX + 1];
	struct group_mode mode; /* what the request omits is unset */
	unsigned clears; /* flags of group_operation.h for the settings that are "none" */
};

/* The member `as` must be present. is_edit: a setting may be "none". */
bool api_group_read(const struct api_value member[API_MEMBERS], bool is_edit, struct api_group *out, struct api_error *error);
/* Appends the member `lease` or `leases` in the form of stream_lease_put. */
bool api_group_read_leases(const struct api_value member[API_MEMBERS], struct buffer *out, struct api_error *error);

#endif
