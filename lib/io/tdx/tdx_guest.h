/*
 * tdx_guest.h - requests a quote inside a trust domain, through the configfs interface of Linux 6.7 (configfs-tsm).
 */
#ifndef TDX_TDX_GUEST_H
#define TDX_TDX_GUEST_H

#include "io/tdx/tdx_quote.h"

#define TDX_GUEST_DIRECTORY "/sys/kernel/config/tsm/report"

enum tdx_guest_outcome {
	TDX_GUEST_OK,
	TDX_GUEST_SYSTEM,         /* errno has the cause */
	TDX_GUEST_OTHER_PROVIDER, /* the guest is not a TDX guest */
	TDX_GUEST_RACED,          /* another process used the report entry at the same time */
	TDX_GUEST_BAD_QUOTE       /* the result is not a TDX quote for this report data */
};

/*
 * Appends the quote, without padding, to an empty buffer. `directory` is the parent of report entries, where a temporary one
 * is created, or else an existing entry. Blocks while the host makes the quote.
 */
enum tdx_guest_outcome tdx_guest_quote(const char *directory, const uint8_t report_data[TDX_REPORT_DATA_SIZE],
	struct buffer *out);

#endif
