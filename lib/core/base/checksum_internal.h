/*
 * checksum_internal.h - the checksum as an inline function, compiled with the options of the file that includes it:
 * checksum.c for every processor, checksum_avx2.c for those with AVX2. Both give the same result.
 */
#ifndef BASE_CHECKSUM_INTERNAL_H
#define BASE_CHECKSUM_INTERNAL_H

#include "core/base/checksum.h"

#include <string.h>

#define XXH_INLINE_ALL   /* no library to load at start; static, so the linker keeps both versions */
#include <xxhash.h>

_Static_assert(CHECKSUM_SIZE == sizeof(XXH128_canonical_t), "the canonical form of XXH3, 128 bits");

static inline struct checksum checksum_here(struct bytes data)
{
	XXH128_canonical_t canonical;
	struct checksum checksum;

	XXH128_canonicalFromHash(&canonical, XXH3_128bits(data.data, data.size));
	memcpy(checksum.byte, canonical.digest, sizeof checksum.byte);
	return checksum;
}

/* In checksum_avx2.c; call it only if the processor has AVX2. */
struct checksum checksum_avx2(struct bytes data);

#endif
