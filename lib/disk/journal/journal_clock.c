/* journal_clock.c - see journal_clock.h. */
#include "disk/journal/journal_clock.h"

#include <fcntl.h>
#include <string.h>
#include <sys/sysinfo.h>
#include <unistd.h>

#include "core/base/checksum.h"
#include "core/wire/cbor.h"
#include "io/os/file.h"

#define FILE_NAME "clock"
#define FORMAT 1
#define FILE_SIZE_MAX 4096
#define TIME_MAX (UINT64_MAX / 16) /* so that sums of a few cannot overflow */

struct id journal_clock_boot_id(void)
{
	int fd = open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC);
	uint8_t text[64];
	ssize_t size = fd < 0 ? -1 : read(fd, text, sizeof text);

	if (fd >= 0)
		close(fd);
	return size > 0 ? id_hash(bytes_of(text, (size_t)size)) : (struct id){{0}};
}

msec journal_clock_uptime(void)
{
	struct sysinfo system;

	return sysinfo(&system) == 0 ? (msec)system.uptime * 1000 : 0;
}

msec journal_clock_pause(const struct journal_clock *clock, const struct journal_boot *boot)
{
	if (id_is_zero(&boot->id) || !id_equal(&boot->id, &clock->boot.id))
		return 0;
	return msec_max(0, boot->uptime - clock->boot.uptime);
}

struct retention_clock journal_clock_resumed(const struct journal_clock *clock, msec wall)
{
	const struct journal_boot boot = {journal_clock_boot_id(), journal_clock_uptime()};
	struct retention_clock time = clock->time;

	(void)retention_clock_observe(&time, journal_clock_pause(clock, &boot), wall, MSEC_NEVER);
	return time;
}

/* ---- the file ---- */

void journal_clock_encode(const struct journal_clock *clock, struct buffer *out)
{
	const struct retention_clock *time = &clock->time;

	cbor_put_array(out, 8);
	cbor_put_uint(out, FORMAT);
	cbor_put_id(out, &clock->boot.id);
	cbor_put_int(out, clock->boot.uptime);
	cbor_put_int(out, time->wall);
	cbor_put_int(out, time->skew);
	cbor_put_int(out, time->grace);
	cbor_put_uint(out, time->history);
	cbor_put_array(out, time->sightings);
	for (size_t i = 0; i < time->sightings; i++) {
		cbor_put_array(out, 4);
		cbor_put_uint(out, time->sighting[i].end);
		cbor_put_int(out, time->sighting[i].elapsed);
		cbor_put_int(out, time->sighting[i].date);
		cbor_put_int(out, time->sighting[i].seen);
	}
	struct checksum sum = checksum_of(buffer_bytes(out));

	buffer_append(out, bytes_of(sum.byte, CHECKSUM_SIZE));
}

static void get_sightings(struct cbor *in, struct retention_clock *out)
{
	out->sightings = cbor_array(in, RETENTION_SIGHTINGS_MAX);
	for (size_t i = 0; i < out->sightings; i++) {
		struct record_sighting *sighting = &out->sighting[i];

		cbor_array_of(in, 4);
		sighting->end = cbor_uint(in);
		sighting->elapsed = (msec)cbor_uint_up_to(in, TIME_MAX);
		sighting->date = (msec)cbor_uint_up_to(in, TIME_MAX);
		sighting->seen = (msec)cbor_uint_up_to(in, TIME_MAX);
		if (i > 0 && sighting->end <= sighting[-1].end)
			cbor_fail(in);
	}
}

bool journal_clock_decode(struct bytes file, struct journal_clock *out)
{
	struct journal_clock read = {0};
	struct cbor in;

	if (file.size < CHECKSUM_SIZE)
		return false;
	struct bytes content = bytes_of(file.data, file.size - CHECKSUM_SIZE);
	struct checksum sum = checksum_of(content);

	cbor_init_array(&in, content, 8);
	if (cbor_uint(&in) != FORMAT || memcmp(sum.byte, file.data + content.size, CHECKSUM_SIZE) != 0)
		return false;
	read.boot.id = cbor_id(&in);
	read.boot.uptime = (msec)cbor_uint_up_to(&in, TIME_MAX);
	read.time.wall = (msec)cbor_uint_up_to(&in, TIME_MAX);
	read.time.skew = (msec)cbor_uint_up_to(&in, TIME_MAX);
	read.time.grace = (msec)cbor_uint_up_to(&in, RETENTION_CLOCK_GRACE);
	read.time.history = cbor_uint(&in);
	get_sightings(&in, &read.time);
	if (cbor_end(&in) != OK)
		return false;
	*out = read;
	return true;
}

void journal_clock_read(int directory, struct journal_clock *out)
{
	int fd = openat(directory, FILE_NAME, O_RDONLY | O_CLOEXEC);
	struct buffer file = {0};

	if (fd < 0)
		return;
	if (file_read(fd, FILE_SIZE_MAX, &file) == 0)
		(void)journal_clock_decode(buffer_bytes(&file), out);
	close(fd);
	buffer_fini(&file);
}

void journal_clock_write(int directory, const struct journal_clock *clock)
{
	struct buffer file = {0};

	if (clock->time.sightings == 0) {
		(void)unlinkat(directory, FILE_NAME, 0);
		return;
	}
	journal_clock_encode(clock, &file);
	(void)file_replace_at(directory,
		&(struct file_replacement){FILE_NAME, FILE_NAME ".new", 0600, .is_synced = true,
			.content = buffer_bytes(&file)});
	buffer_fini(&file);
}
