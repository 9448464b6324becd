/*
 * tdx_json.h - looks up values in nested JSON without modifying it, because a signature covers its exact bytes. A value is
 * its text, and an empty one means that the value is missing. The functions are safe on any input, but do not validate it.
 */
#ifndef TDX_TDX_JSON_H
#define TDX_TDX_JSON_H

#include "core/base/bytes.h"

struct bytes tdx_json_member(struct bytes object, const char *name);

struct bytes tdx_json_text(struct bytes object, const char *name); /* without the quotes; escapes are not decoded */
bool tdx_json_number(struct bytes object, const char *name, uint32_t *out); /* a whole number of up to 9 digits */
bool tdx_json_hex(struct bytes object, const char *name, uint8_t *out, size_t size); /* a string of exactly 2 * size digits */

#endif
