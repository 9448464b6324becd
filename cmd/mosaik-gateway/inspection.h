/*
 * inspection.h - GET /v1/status, /v1/graph and /v1/locks.
 *
 * Each runs its command with -j as a child process, so a survey of many nodes delays no other request, and the output is the
 * command's. Concurrent requests share a run, and its result is reused for 2 s.
 */
#ifndef GATEWAY_INSPECTION_H
#define GATEWAY_INSPECTION_H

#include "program/client/catalog_client.h"
#include "io/runtime/http_server.h"

struct inspections;

struct inspections *inspections_new(struct catalog_client *catalog); /* borrowed, and open until inspections_free */
void inspections_free(struct inspections *all);
bool inspections_serve(const char *path);
/* Takes the exchange. wants_json: see api_framing_wants_json. */
void inspections_add(struct inspections *all, const char *path, bool wants_json, struct http_exchange *exchange);
msec inspections_run(struct inspections *all); /* returns when it is due again */
void inspections_stop(struct inspections *all); /* ends the commands, and fails their requests */

#endif
