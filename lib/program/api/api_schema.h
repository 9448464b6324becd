/*
 * api_schema.h - the schemas of requests and responses, in the dialect of OpenAPI 3.0. All functions append JSON members.
 */
#ifndef CMD_API_SCHEMA_H
#define CMD_API_SCHEMA_H

#include "program/api/api_route.h"

void api_schema_put_request(const char *name, const struct api_route *route, struct buffer *out);
void api_schema_put_shared(struct buffer *out); /* "Problem", "Step" and those of all answers */
void api_schema_put_reference(const char *member, const char *name, struct buffer *out);
void api_schema_put_answer(enum api_answer answer, struct buffer *out); /* the member "schema" */

#endif
