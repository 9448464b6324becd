/*
 * tdx_guest.c - see tdx_guest.h.
 */
#include "io/tdx/tdx_guest.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "io/os/file.h"

#define PROVIDER "tdx_guest"
#define LINE_SIZE 64

/* These three return false with errno set. */
static bool read_attribute(int entry, const char *name, size_t most, struct buffer *out)
{
	int fd = openat(entry, name, O_RDONLY | O_CLOEXEC), error;

	if (fd < 0)
		return false;
	error = file_read(fd, most, out);
	close(fd);
	errno = error;
	return error == 0;
}

static bool read_line(int entry, const char *name, char out[LINE_SIZE])
{
	struct buffer text = {0};
	bool is_read = read_attribute(entry, name, LINE_SIZE - 1, &text);

	memset(out, 0, LINE_SIZE);
	if (text.size > 0)
		memcpy(out, text.data, text.size);
	out[strcspn(out, "\n")] = '\0';
	buffer_fini(&text);
	return is_read;
}

static bool write_input(int entry, const uint8_t *report_data)
{
	int fd = openat(entry, "inblob", O_WRONLY | O_CLOEXEC), error;

	if (fd < 0)
		return false;
	error = file_write(fd, bytes_of(report_data, TDX_REPORT_DATA_SIZE));
	/* configfs passes the data on when the file is closed. */
	if (close(fd) != 0 && error == 0)
		error = errno;
	errno = error;
	return error == 0;
}

static enum tdx_guest_outcome use_entry(int entry, const uint8_t *report_data, struct buffer *out)
{
	char provider[LINE_SIZE], before[LINE_SIZE], after[LINE_SIZE];
	struct tdx_quote quote;

	if (!read_line(entry, "provider", provider))
		return TDX_GUEST_SYSTEM;
	if (strcmp(provider, PROVIDER) != 0)
		return TDX_GUEST_OTHER_PROVIDER;
	if (!read_line(entry, "generation", before) || !write_input(entry, report_data) ||
		!read_attribute(entry, "outblob", TDX_QUOTE_MAX, out) || !read_line(entry, "generation", after))
		return TDX_GUEST_SYSTEM;
	if (strtoull(after, NULL, 10) != strtoull(before, NULL, 10) + 1)
		return TDX_GUEST_RACED;
	if (tdx_quote_parse(buffer_bytes(out), &quote) != TDX_OK ||
		memcmp(quote.body + TDX_BODY_REPORT_DATA, report_data, TDX_REPORT_DATA_SIZE) != 0)
		return TDX_GUEST_BAD_QUOTE;
	out->size = quote.whole.size;
	return TDX_GUEST_OK;
}

static enum tdx_guest_outcome use_path(const char *path, const uint8_t *report_data, struct buffer *out)
{
	int entry = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC), error;
	enum tdx_guest_outcome outcome;

	if (entry < 0)
		return TDX_GUEST_SYSTEM;
	outcome = use_entry(entry, report_data, out);
	error = errno;
	close(entry);
	errno = error;
	return outcome;
}

enum tdx_guest_outcome tdx_guest_quote(const char *directory, const uint8_t report_data[TDX_REPORT_DATA_SIZE],
	struct buffer *out)
{
	enum tdx_guest_outcome outcome;
	char path[PATH_MAX];
	int error;

	ASSERT(out->size == 0);
	if (snprintf(path, sizeof path, "%s/inblob", directory) < (int)sizeof path && access(path, F_OK) == 0)
		return use_path(directory, report_data, out);
	if (snprintf(path, sizeof path, "%s/mosaik-XXXXXX", directory) >= (int)sizeof path) {
		errno = ENAMETOOLONG;
		return TDX_GUEST_SYSTEM;
	}
	if (!mkdtemp(path))
		return TDX_GUEST_SYSTEM;
	outcome = use_path(path, report_data, out);
	error = errno;
	(void)rmdir(path);
	errno = error;
	return outcome;
}
