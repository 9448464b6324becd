/*
 * fuzz_cgroup.c - any list of cgroups is read safely, and gives no limit if none of its files exists.
 */
#include "core/base/check.h"
#include "io/os/memory_limit.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	ASSERT(memory_limit_of_list("/dev/null", bytes_of(data, size)) == UINT64_MAX);
	return 0;
}
