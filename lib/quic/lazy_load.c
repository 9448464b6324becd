/*
 * lazy_load.c - see lazy_load.h.
 */
#include "quic/lazy_load.h"

#include <dlfcn.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/check.h"

void late_open(void)
{
	void *library = dlopen(late_library, RTLD_NOW | RTLD_LOCAL);
	size_t count = 0, page = (size_t)sysconf(_SC_PAGESIZE);

	for (const char *name = late_names; library && *name; name += strlen(name) + 1, count++)
		if (!(late_place[count] = dlsym(library, name)))
			library = NULL;
	if (!library) {
		fprintf(stderr, "%s: error[system]: cannot load a library: %s\n", program_invocation_short_name, dlerror());
		_exit(CHECK_REFUSED);
	}
	if (mprotect(late_place, (count * sizeof *late_place + page - 1) / page * page, PROT_READ) != 0)
		check_refused("load a library", errno);
}
