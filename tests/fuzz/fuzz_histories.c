/*
 * fuzz_histories.c - the input is read as a list of histories, as an archive, and as an archive with a correct checksum.
 */
#include "core/base/check.h"
#include "consensus/state/log_state.h"
#include "consensus/state/replica.h"
#include "consensus/service/client.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_histories(struct bytes input)
{
	struct client_histories list;

	if (client_histories_decode(input, &list) != OK)
		return;
	for (size_t i = 1; i < list.count; i++) {
		const struct profile *a = &list.history[0], *b = &list.history[i];

		(void)profile_may_give_way(a, b);
		ASSERT(id_equal(&a->lineage, &b->lineage) || profile_takes_precedence(a, b) != profile_takes_precedence(b, a));
	}
}

static bool append(void *self, struct bytes part)
{
	buffer_append(self, part);
	return true;
}

static void read_archive(struct bytes file)
{
	struct state state = log_state_new();
	struct buffer again = {0};
	struct archive archive, reopened;
	struct replica replica;

	replica_init(&replica, &state);
	if (archive_open(file, &archive) == OK && archive_restore(&archive, &replica) == OK) {
		bool is_equal = archive_write(archive_writer_new(&replica), append, &again) &&
			archive_open(buffer_bytes(&again), &reopened) == OK && bytes_equal(reopened.snapshot, archive.snapshot);

		ASSERT(is_equal);
	}
	buffer_fini(&again);
	replica_fini(&replica);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buffer sealed = {0};
	struct id checksum;

	read_histories(bytes_of(data, size));
	read_archive(bytes_of(data, size));
	if (size > ID_SIZE) {
		buffer_append(&sealed, bytes_of(data, size - ID_SIZE));
		checksum = id_hash(buffer_bytes(&sealed));
		buffer_append(&sealed, bytes_of(checksum.byte, ID_SIZE));
		read_archive(buffer_bytes(&sealed));
	}
	buffer_fini(&sealed);
	return 0;
}
