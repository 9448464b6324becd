/*
 * fuzz_hello.c - what decodes as a hello keeps its bounds, says the same when it is encoded again, and opens only if it was
 * sealed for us. The first byte chooses the versions that we speak.
 */
#include "base/check.h"
#include "links/hello.h"
#include "wire/limits.h"

#define SPOKEN_MAX 4

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void say_again(const struct hello *hello, struct hello_range ours, size_t size)
{
	struct blob *again = hello_encode(hello);
	struct hello back;
	enum error error = hello_decode(blob_bytes(again), ours, &back);

	ASSERT(error == OK && blob_size(again) <= size);   /* less by what a later release said more */
	ASSERT(back.speaks.lowest == hello->speaks.lowest && back.speaks.highest == hello->speaks.highest);
	ASSERT(id_equal(&back.proof, &hello->proof) && bytes_equal(back.sealed, hello->sealed));
	blob_drop(again);
}

static void open(const struct hello *hello)
{
	struct id network = id_hash(bytes_of_text("net"));
	struct hello_keys keys = hello_keys(&network);
	struct hello_speaker speaker = {.role = HELLO_DIALER};
	struct buffer entry = {0};

	if (hello_open(&keys, &speaker, hello->sealed, &entry) == OK)
		ASSERT(entry.size < hello->sealed.size);
	buffer_fini(&entry);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct hello_range ours;
	struct hello hello;

	if (size == 0 || size > FRAME_HELLO_MAX)
		return 0;
	ours.lowest = (uint16_t)(HELLO_LOWEST + data[0] % SPOKEN_MAX);
	ours.highest = (uint16_t)(ours.lowest + data[0] / SPOKEN_MAX % SPOKEN_MAX);
	data++;
	size--;
	if (hello_decode(bytes_of(data, size), ours, &hello) != OK)
		return 0;
	ASSERT(hello.speaks.lowest <= ours.highest && hello.speaks.highest >= ours.lowest);
	unsigned version = hello_version(ours, hello.speaks);
	ASSERT(version >= ours.lowest && version >= hello.speaks.lowest && version <= ours.highest && version <= hello.speaks.highest);
	ASSERT(hello.sealed.size < size);
	ASSERT(hello.sealed.size == 0 || (hello.sealed.data >= data && hello.sealed.data + hello.sealed.size <= data + size));
	say_again(&hello, ours, size);
	open(&hello);
	return 0;
}
