/*
 * host_file.h - the text of host files and policy files.
 *
 *     # mosaik host file of web1, serial 3. Keep it secret.
 *     key BASE64
 *     certificate BASE64
 *     policy BASE64
 *     end
 *
 * A host file has one such part for each CA that the host trusts. A policy file has only `policy` lines, and can be appended
 * to a host file. `#` starts a comment anywhere, and every file starts with one, so appending works even if a final newline is
 * missing. Blank lines, CRLF and byte order marks are accepted. Each value ends in a checksum.
 */
#ifndef ACCESS_HOST_FILE_H
#define ACCESS_HOST_FILE_H

#include "mesh/access/access_policy.h"

#define HOST_FILE_PARTS_MAX 2
#define HOST_FILE_SIZE_MAX ((size_t)4 << 20)   /* bytes; for those who read the file */

struct host_file_part {
	struct keypair key;          /* secret */
	struct buffer certificate;   /* encoded */
};

/* A zero-initialised one is empty and valid. */
struct host_file {
	struct host_file_part part[HOST_FILE_PARTS_MAX];
	size_t part_count;
	struct buffer *policy;       /* encoded, in the order of the file */
	size_t policy_count, policy_capacity;
};

struct host_file_problem {
	size_t line;                 /* from 1 */
	const char *text;            /* static */
};

/*
 * Adds the parts and policies of `text` to `file`, which has no part yet. It checks the checksums, and that each key belongs to
 * its certificate, but not the network.
 *
 * crypto: also checks every signature. NULL suits a host's own file, which is trusted because it names the CA.
 *
 * ERROR_BAD_TEXT fills *problem; the caller still calls host_file_fini.
 */
MUST_CHECK enum error host_file_parse(const struct crypto *crypto, struct bytes text, struct host_file *file,
	struct host_file_problem *problem);
void host_file_fini(struct host_file *file);   /* wipes the keys */

/* These append text. The objects must be well-formed. */
void host_file_put(struct buffer *out, const struct keypair *key, struct bytes certificate, struct bytes policy);
void host_file_put_policy(struct buffer *out, struct bytes policy);

#endif
