/* journal_clock.c - see journal_clock.h. */
#include "disk/journal/journal_clock.h"

#include <fcntl.h>
#include <sys/sysinfo.h>
#include <unistd.h>

#define TOLERANCE 2000 /* msec: the clocks are not read at the same instant, and the uptime is rounded */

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

msec journal_clock_observe(struct journal_clock *clock, msec elapsed, msec wall, msec age)
{
	msec step = clock->wall == 0 ? 0 : wall - clock->wall - elapsed;

	clock->wall = wall;
	clock->grace = msec_max(0, clock->grace - elapsed);
	if (clock->grace == 0)
		clock->skew = 0;
	if (step > age && step > TOLERANCE) {
		clock->skew += step;
		clock->grace = JOURNAL_CLOCK_GRACE;
		return step;
	}
	if (clock->grace > 0)
		clock->skew = msec_max(0, clock->skew + step); /* the clock may have been set back again */
	if (clock->skew == 0)
		clock->grace = 0;
	return 0;
}
