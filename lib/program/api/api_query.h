/*
 * api_query.h - the query of a URL. A plain route has its options there, because its body is data.
 *
 *      add.raw                 priority=P
 *      add.raw, append.raw     headers=A,B     stores {"headers":{"A":...,"B":...},"body":...} in place of the body
 */
#ifndef CMD_API_QUERY_H
#define CMD_API_QUERY_H

#include "core/wire/http_head.h"
#include "program/api/api_guard.h"

#define API_QUERY_HEADERS_MAX 32

bool api_query_refuse(struct api_error *error); /* for a query that no route takes. Returns false */
/* Applies the query to a request from api_request_read. The headers of the secrets in `tokens` count as credentials. */
bool api_query_read(const struct http_query *query, struct api_headers headers, const struct token_list *tokens,
	struct api_request *request, struct api_error *error);

#endif
