/*
 * client_rows.h - the list of clients (node/presence.h): a process's own row, and the rows in the reports of a survey.
 */
#ifndef CMD_CLIENT_ROWS_H
#define CMD_CLIENT_ROWS_H

#include "client/survey/survey.h"
#include "program/client/catalog_client.h"
#include "program/stdio/listing.h"

extern const struct column client_rows_columns[], client_rows_gateway_columns[];

/* Describes this process, without a store. The result borrows from `host`. */
struct report_client client_rows_own(const struct catalog_client *catalog, enum client_role role,
	char host[ENTRY_HOST_MAX + 1]);

/* Each adds sorted rows to a listing with those columns. The catalog provides the names of stores. */
void client_rows_put(const struct survey *survey, const struct catalog *catalog, struct listing *listing);
void client_rows_put_gateways(const struct survey *survey, struct listing *listing);

#endif
