/* mapping.c - see mapping.h. */
#include "cmd/mosaik-backup/mapping.h"

#include <sys/mman.h>

static void release(struct bytes file)
{
	(void)madvise((void *)(uintptr_t)file.data, file.size, MADV_DONTNEED);
}

bool mapping_open(int fd, size_t size, struct backup_pager *out)
{
	void *data = mmap(NULL, size, PROT_READ, MAP_PRIVATE, fd, 0);

	if (data == MAP_FAILED)
		return false;
	*out = (struct backup_pager){.release = release, .file = bytes_of(data, size)};
	return true;
}

void mapping_close(struct backup_pager *pager)
{
	if (pager->file.size > 0)
		munmap((void *)(uintptr_t)pager->file.data, pager->file.size);
	*pager = (struct backup_pager){0};
}
