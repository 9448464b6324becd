/*
 * ca_records.h - a CA's list of its certificates, and the choice of the next serial number.
 *
 * The text has one line for each record, and a checksum of these lines. Comments, blank lines, CRLF and a byte order mark are
 * accepted.
 *
 *     certificate BASE64   # web1, serial 1
 *     awaited 1 web1
 *     reported 5 laptop
 *     unconfirmed 5 laptop
 *     end CHECKSUM
 *
 * A CA that was restored from a backup has forgotten its latest certificates. A `reported` record holds the serial number and
 * name of such a certificate as a node reported them. Nothing proves that it is true.
 */
#ifndef ACCESS_CA_RECORDS_H
#define ACCESS_CA_RECORDS_H

#include "mesh/access/access_policy.h"

#define CA_RECORDS_SIZE_MAX ((size_t)128 << 20) /* bytes of text */

struct ca_record {
	uint32_t serial; /* from 1 */
	char name[HOST_NAME_LENGTH_MAX + 1];
	struct buffer certificate; /* encoded; empty for a reported record */
	bool is_awaited; /* a replica with this certificate has not confirmed a policy */
	bool is_unconfirmed; /* the same for a node that ran no replica */
};

/* Ordered by serial number, which a restored CA may have used twice. A zero-initialised one is empty and valid. */
struct ca_records {
	struct ca_record *record;
	size_t count, capacity;
};

void ca_records_fini(struct ca_records *records);

/* Adds a well-formed certificate, replacing a reported record of the same number and name. False: nothing changed. */
bool ca_records_add(struct ca_records *records, struct bytes certificate);
/* The name must be valid. False: a record with this serial number and name exists. */
bool ca_records_add_reported(struct ca_records *records, uint32_t serial, const char *name);
/* Returns the first record with this serial number, and with this name unless it is NULL; NULL: none. Valid until a change. */
const struct ca_record *ca_records_find(const struct ca_records *records, uint32_t serial, const char *name);
/* Returns the first number above all certificates that is neither revoked nor reported; 0: none is left. */
uint32_t ca_records_next_serial(const struct ca_records *records, const struct access_policy *policy);
/* Whether `now` revokes a certificate with this name that `before` did not. */
bool ca_records_revoked_since(const struct ca_records *records, const char *name, const struct access_policy *before,
	const struct access_policy *now);

void ca_records_put(const struct ca_records *records, struct buffer *out);
/*
 * Adds the records of `text` to an empty list. ERROR_BAD_TEXT: *line, counted from 1, is damaged or has a certificate of
 * another CA; the caller still calls ca_records_fini.
 */
MUST_CHECK enum error ca_records_parse(struct bytes text, const struct id *ca, struct ca_records *records, size_t *line);

#endif
