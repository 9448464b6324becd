/*
 * ca_directory.h - the directory of a certificate authority. mosaik-access(1) describes its files.
 *
 * An open directory is locked, so open it for each step and close it before waiting for anything. Every change replaces one
 * file atomically, and is on disk when the function returns. On any failure these functions print an error and end the process.
 */
#ifndef ACCESS_CA_DIRECTORY_H
#define ACCESS_CA_DIRECTORY_H

#include "mesh/access/ca_records.h"
#include "program/options/options.h"

struct ca_directory {
	const char *path; /* borrowed */
	int fd;
	struct keypair key; /* secret */
	struct access_policy policy;
	struct buffer encoded_policy;
	struct ca_records records;
};

struct ca_request {
	const char *name;
	const struct texts *permissions;
	struct id key; /* the host's public key */
};

/* The directory must be missing or empty, or be left over from an interrupted call. */
void ca_directory_create(const char *path, const struct common *common, bool is_enforcing);
/* Waits for the lock. If `common` names a network, it must be the CA's. */
void ca_directory_open(struct ca_directory *ca, const char *path, const struct common *common);
/* The same for a caller that changes nothing: the lock is released before it returns. */
void ca_directory_read(struct ca_directory *ca, const char *path, const struct common *common);
void ca_directory_close(struct ca_directory *ca); /* wipes the key */

/* Exits with status 64 unless the name and the permissions fit into a certificate. The key is not used. */
void ca_request_check(const struct ca_request *request, const char *option); /* option: gave the permissions */
/* Returns the number that the next certificate gets; exits if none is left. */
uint32_t ca_directory_next_serial(const struct ca_directory *ca);
/* Signs and records a certificate for a checked request, and appends it to *certificate. Returns its serial number. */
uint32_t ca_directory_issue(struct ca_directory *ca, const struct ca_request *request, struct buffer *certificate);

/* These store what the caller has changed in ca->records and ca->policy. The second signs, and updates ca->encoded_policy. */
void ca_directory_save_records(const struct ca_directory *ca);
void ca_directory_save_policy(struct ca_directory *ca);

#endif
