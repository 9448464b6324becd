/*
 * api_framing.h - turns the JSON lines of a response into one JSON value, for callers that request it.
 */
#ifndef CMD_API_FRAMING_H
#define CMD_API_FRAMING_H

#include "core/base/bytes.h"

#define API_JSON_TYPE "application/json"
#define API_LINES_TYPE "application/x-ndjson"
#define API_CHARSET "; charset=utf-8"
#define API_JSON_SUFFIX ".json" /* of a path. Many generated clients send no Accept header */

enum api_framing {
	API_AS_LINES,
	API_AS_OBJECT, /* the only line, or {} */
	API_AS_ARRAY,
	API_AS_FOUND /* {"found": ARRAY}, as in the error for a missing entry */
};

struct api_framer {
	enum api_framing framing;
	uint64_t lines; /* so far; not counted for API_AS_LINES */
};

struct bytes api_framing_stem(const char *path); /* without API_JSON_SUFFIX; borrowed */
/* accept: that header, or NULL. A list of types does not count, because Axios sends one by default. */
bool api_framing_wants_json(const char *path, const char *accept);
const char *api_framing_type(enum api_framing framing); /* for Content-Type */
void api_framing_convert(struct api_framer *framer, struct buffer *lines); /* the next whole lines, in place */
void api_framing_end(const struct api_framer *framer, struct buffer *out); /* appends the rest of the value */

#endif
