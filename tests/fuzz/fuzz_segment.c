/*
 * fuzz_segment.c - segments of a journal, and record files of an inbox. The corpus has stream id 0 and first offset 0.
 */
#include <fcntl.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "core/base/check.h"
#include "disk/journal/journal_scan.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Batches never overlap, go back or leave the file. */
static void check(struct journal_scan *scan)
{
	struct journal_head head;

	while (journal_scan_find(scan, &head)) {
		struct journal_cursor before = scan->at;

		ASSERT(head.position >= before.position && head.sequence >= before.sequence);
		ASSERT(stamp_origin_is_valid(bytes_of(head.origin, head.origin_size)));
		ASSERT(journal_scan_load(scan, &head, NULL) || scan->format >= 2);
		journal_scan_skip(scan, &head);
		ASSERT(scan->at.position <= scan->file.size && scan->at.sequence > before.sequence);
		ASSERT(scan->at.sequence <= scan->end && scan->error == 0);
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	int fd = memfd_create("segment", MFD_CLOEXEC);
	struct journal_scan scan;
	char path[64];

	ASSERT(fd >= 0 && write(fd, data, size) == (ssize_t)size);
	snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
	if (journal_scan_open(&scan, AT_FDCWD, path, &(struct id){{0}}, 0) == 0) {
		struct journal_cursor start = scan.at;

		check(&scan);
		scan.end = scan.at.sequence / 2;
		scan.at = start;
		check(&scan);
		journal_scan_close(&scan);
	}
	close(fd);
	return 0;
}
