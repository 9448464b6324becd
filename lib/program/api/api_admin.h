/* api_admin.h - reads the routes that list and change the consumer groups of a stream. */
#ifndef CMD_API_ADMIN_H
#define CMD_API_ADMIN_H

#include "client/group/consumer_admin.h"
#include "program/api/api_request.h"

bool api_admin_has_action(enum api_action action);
/* Checks the members that request->selection and request->group lack, and fills in request->offsets. */
bool api_admin_read(struct api_request *request, struct api_error *error);
struct admin_order api_admin_order(const struct api_request *request); /* borrows from it; without `idle_until` */

#endif
