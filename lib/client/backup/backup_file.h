/*
 * backup_file.h - the file that `mosaik-backup save` writes. It is a stored format: every later version must read it.
 *
 *      file      "mosaik backup 1\n"  section ...  0x40  BLAKE3 of everything before it
 *      section   header  content  0x40  BLAKE3 of the content
 *                header  content  0xf6                           abandoned: readers skip it
 *                header  settings  0xf6                          the settings of the next section, which 0.7 skips
 *      settings  an item: the text "settings", then consensus/state/store_settings.h. A stream may have
 *                a second one, which 0.8 ignores: the text "framing", then a span of streams/records/record_form.h
 *      header    a CBOR byte string that holds [kind, name, types, capacity, version, saved_at, id, key, history];
 *                `history` may be absent
 *      content   the output of `items` (state/state.h): CBOR byte strings, none of them empty
 *
 * Format 2 also allows replicated streams (backup_stream.h). A backup without them has format 1, which older versions read.
 *
 * No size is stored in front of a section, and a section can be abandoned, so the file can be written to a pipe even if a
 * replica fails midway.
 */
#ifndef BACKUP_BACKUP_FILE_H
#define BACKUP_BACKUP_FILE_H

#include "client/backup/backup_kind.h"
#include "client/backup/backup_pager.h"
#include "consensus/state/store_settings.h"
#include "streams/records/record_form.h"

#define BACKUP_NAME_MAX 255      /* bytes of a store's name */
#define BACKUP_STORES_MAX 65536

struct backup_store {
	struct collection_shape shape; /* with the founding capacity */
	struct store_settings settings; /* when it was saved; none is named in a backup of 0.7 */
	struct form_span forms; /* of the records of a stream; zero: unknown */
	char name[BACKUP_NAME_MAX + 1];
	uint64_t version;       /* of the store when it was read */
	uint64_t saved_at;      /* msec since 1970, by the clock of the client */
	struct id id;           /* of its group */
	struct id key;          /* backup_key_fingerprint of its key; zero: it has no key file */
	struct id history;      /* the lineage of its group; zero: unknown */
	bool is_rolled_back;    /* not stored: a node reports that it has lost writes (node/known_stores.h) */

	/* Set by the reader. */
	uint64_t entries;       /* without the items for leases and TTLs; 0 for a stream */
	uint64_t done_jobs;     /* of a queue; they are not among `entries` */
	struct bytes content;   /* borrowed from the file */
	struct backup_pager *pager;   /* of the file; may be NULL */
	struct id hash;         /* BLAKE3 of `content` */
};

/* Identifies a store key in any network, and does not reveal it. */
struct id backup_key_fingerprint(const struct id *group_key);

/* ---- reading ---- */

#define BACKUP_MAGIC "mosaik backup " /* the start of a backup of any version */

struct backup {
	struct backup_store *store;   /* in the order of the file. Names can repeat: a map and a set may share one */
	size_t count;
};

/*
 * Verifies all checksums and indexes the sections. `file` and `pager` must outlive *out.
 * ERROR_MALFORMED: not a backup. ERROR_NEWER_RELEASE: a later version wrote it. ERROR_BAD_SIGNATURE: truncated or damaged.
 */
MUST_CHECK enum error backup_open(struct bytes file, struct backup_pager *pager, struct backup *out);
void backup_fini(struct backup *backup);
/* Whether a backup of any version begins with this line, which has no line feed. */
bool backup_is_first_line(struct bytes line);
/* Returns the store that was saved with this id, or NULL. */
const struct backup_store *backup_find(const struct backup *backup, const struct id *id);

/* ---- writing ---- */

struct backup_writer {
	struct buffer output;    /* the next bytes of the file; the caller writes them, and clears the buffer */
	struct buffer partial;   /* content that does not form a whole item yet */
	struct hash file, content;
	bool is_in_section;
};

void backup_writer_init(struct backup_writer *writer);
void backup_writer_init_for_streams(struct backup_writer *writer);
void backup_writer_fini(struct backup_writer *writer);
/* Begins a section, and abandons an unfinished one. */
void backup_write_header(struct backup_writer *writer, const struct backup_store *store);
/* Appends a part of the content, which may end inside an item. ERROR_MALFORMED: it is not a sequence of items. */
MUST_CHECK enum error backup_write_content(struct backup_writer *writer, struct bytes part);
/* Completes the section. ERROR_MALFORMED: its last item is incomplete, and the section stays unfinished. */
MUST_CHECK enum error backup_write_section_end(struct backup_writer *writer);
/* Completes the file, and abandons an unfinished section. */
void backup_write_end(struct backup_writer *writer);

#endif
