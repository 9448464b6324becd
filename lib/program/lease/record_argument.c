/*
 * record_argument.c - see record_argument.h.
 */
#include "program/lease/record_argument.h"

#include <string.h>

#include "core/base/memory.h"
#include "program/options/options.h"

#define UNREAD "'%s' did not read the record from its stdin; use --arg of work or consume, or let it run 'cat >/dev/null'"
#define NEED_NO_READ "true false sleep wc" /* wc -c uses fstat */
#define ARGUMENT_SIZE (128u * 1024)   /* with the NUL; MAX_ARG_STRLEN in execve(2) */

char **record_argument_append(char *const *argv, struct bytes record, const char **failure)
{
	static bool has_warned;
	size_t count = 0;
	char **all;

	if (record.size >= ARGUMENT_SIZE || (record.size > 0 && memchr(record.data, 0, record.size))) {
		*failure = record.size >= ARGUMENT_SIZE ? "--arg needs less than 128 KiB" : "--arg does not allow a NUL byte";
		return NULL;
	}
	if (!has_warned && record.size > 0 &&
		(record.data[record.size - 1] == '\r' || memmem(record.data, record.size, "\xef\xbb\xbf", 3))) {
		warn("--arg passes on a carriage return or byte-order mark; convert a list from Windows with dos2unix");
		has_warned = true;
	}
	while (argv[count])
		count++;
	all = memory_new((count + 2) * sizeof *all + record.size + 1);
	memcpy(all, argv, count * sizeof *all);
	all[count] = (char *)(all + count + 2);
	if (record.size > 0)
		memcpy(all[count], record.data, record.size);
	return all;
}

void record_argument_check_placeholder(char *const *argv, bool is_appended)
{
	if (is_appended && argv[0] && options_has_word("sh bash dash", basename(argv[0])) && argv[1] && argv[2] && !argv[3] &&
		strcmp(argv[1], "-c") == 0 && !strstr(argv[2], "$0") && !strstr(argv[2], "${0") && !strstr(argv[2], "MOSAIK_"))
		usage_error("--arg makes the record $0 of this script; for $1, add the word sh after the script");
}

void record_argument_check_read(char *const *argv, const struct guardian_end *end)
{
	static bool has_succeeded;

	if (has_succeeded || end->status != 0 || end->lease_was_over)
		return;
	has_succeeded = true;
	if (end->reading != CHILD_READ_NOTHING || options_has_word(NEED_NO_READ, basename(argv[0])))
		return;
	for (char *const *word = argv; *word; word++)
		if (strstr(*word, "MOSAIK_"))
			return;
	warn(UNREAD, argv[0]);
}
