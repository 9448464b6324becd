/* api_placement.h - converts the body of `create` and `destroy` to a request for the registry of the pool. */
#ifndef CMD_GATEWAY_API_PLACEMENT_H
#define CMD_GATEWAY_API_PLACEMENT_H

#include "cmd/mosaik-gateway/api_request.h"
#include "stores/pool/pool_request.h"

/* Returns false for invalid options. */
bool api_placement_read(const struct api_request *request, struct pool_request *out, struct api_error *error);

#endif
