/*
 * admit.h - records which of the peers that list a protected group are refused. See member/group_admission.h.
 */
#ifndef SERVICE_ADMIT_H
#define SERVICE_ADMIT_H

#include "consensus/service/groups.h"

void admit_set_refused(struct groups *groups, msec now, const struct id *group, const struct id *peer, bool is_refused);
const struct id_table *admit_refused(const struct groups *groups, const struct id *group); /* the keys; borrowed */
const struct ticket_policy *admit_policy(const struct groups *groups, const struct id *group); /* NULL: no rules */
/* Returns whether a host with this certificate, as in struct link, may be a member. */
bool admit_may_serve(const struct groups *groups, const struct id *group, const struct host_certificate *certificate);

#endif
