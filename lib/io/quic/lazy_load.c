/*
 * lazy_load.c - see lazy_load.h.
 */
#include "io/quic/lazy_load.h"

#include <dlfcn.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "core/base/check.h"

void lazy_load_open(void)
{
	void *library = dlopen(lazy_load_library, RTLD_NOW | RTLD_LOCAL);
	size_t count = 0, page = (size_t)sysconf(_SC_PAGESIZE);

	for (const char *name = lazy_load_names; library && *name; name += strlen(name) + 1, count++)
		if (!(lazy_load_table[count] = dlsym(library, name)))
			library = NULL;
	if (!library) {
		fprintf(stderr, "%s: error[system]: cannot load a library: %s\n", program_invocation_short_name, dlerror());
		_exit(CHECK_REFUSED);
	}
	if (mprotect(lazy_load_table, (count * sizeof *lazy_load_table + page - 1) / page * page, PROT_READ) != 0)
		check_refused("load a library", errno);
}
