/*
 * api_openapi.h - the OpenAPI 3.0 document of the gateway.
 */
#ifndef CMD_API_OPENAPI_H
#define CMD_API_OPENAPI_H

#include "core/base/bytes.h"

void api_openapi_put(struct buffer *out); /* fills an empty buffer */

#endif
