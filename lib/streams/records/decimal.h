/* decimal.h - compares decimal numbers exactly, whatever their number of digits. */
#ifndef STREAMS_DECIMAL_H
#define STREAMS_DECIMAL_H

#include "core/base/bytes.h"

/* The value is sign * 0.DIGITS * 10^exponent. */
struct decimal {
	int sign; /* -1, 0 or 1 */
	struct bytes digits; /* borrowed; they start with 1 to 9, and may include the decimal point */
	int64_t exponent;
};

/* Accepts the numbers of JSON, and also such as +1, 007, .5 and 5. Returns false for any other text. */
bool decimal_parse(struct bytes text, struct decimal *out);
int decimal_compare(const struct decimal *a, const struct decimal *b); /* as memcmp */

#endif
