/*
 * checksum.c - XXH3 by libxxhash, compiled for AVX2 where the processor has it.
 */
#include "core/base/checksum.h"

#include "core/base/checksum_internal.h"

/*
 * The C library detected the processor when it was loaded. The compiler's builtin would query the processor again at
 * every start, which takes 0.1 ms in a virtual machine.
 */
#if defined(__x86_64__) && __has_include(<sys/platform/x86.h>)
#include <sys/platform/x86.h>
static bool has_avx2(void)
{
	return CPU_FEATURE_ACTIVE(AVX2);
}
#else
static bool has_avx2(void)
{
	return false;
}
#endif

struct checksum checksum_of(struct bytes data)
{
	return has_avx2() ? checksum_avx2(data) : checksum_here(data);
}
