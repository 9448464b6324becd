/*
 * beat_wire.c - see beat_wire.h.
 */
#include "consensus/service/beat_wire.h"

#include "consensus/service/bond_wire.h"

struct blob *beat_wire_remember(const struct beat_remember *remember)
{
	struct buffer out = {0};

	cbor_put_array(&out, 4);
	cbor_put_uint(&out, BOND_REMEMBER);
	cbor_put_uint(&out, remember->topic);
	cbor_put_uint(&out, remember->alias);
	cbor_put_bytes(&out, remember->message);
	return blob_from_buffer(&out);
}

enum error beat_wire_decode_remember(struct bytes encoded, struct beat_remember *out)
{
	struct cbor in;

	cbor_init_array(&in, encoded, 4);
	if (cbor_uint(&in) != BOND_REMEMBER)
		cbor_fail(&in);
	out->topic = (enum group_topic)cbor_uint_up_to(&in, GROUP_TOPICS - 1);
	out->alias = cbor_uint(&in);
	out->message = cbor_bytes(&in);
	if (out->topic == TOPIC_NONE || (out->alias != 0 && out->message.size > BEAT_MESSAGE_MAX))
		cbor_fail(&in);
	return cbor_end(&in);
}

void beat_wire_add(struct beat_writer *writer, const struct beat_repeat *repeat)
{
	uint64_t difference = repeat->alias - writer->alias;

	if (repeat->patch.size > 0)
		cbor_put_array(&writer->repeats, 3);
	cbor_put_uint(&writer->repeats, difference >> 63 ? ~(difference << 1) : difference << 1);
	if (repeat->patch.size > 0) {
		cbor_put_uint(&writer->repeats, repeat->offset);
		cbor_put_bytes(&writer->repeats, repeat->patch);
	}
	writer->alias = repeat->alias;
	writer->count++;
}

struct blob *beat_wire_finish(struct beat_writer *writer, uint64_t number)
{
	struct buffer out = {0};

	cbor_put_array(&out, 3);
	cbor_put_uint(&out, BOND_BEAT);
	cbor_put_uint(&out, number);
	cbor_put_array(&out, writer->count);
	buffer_append(&out, buffer_bytes(&writer->repeats));
	buffer_fini(&writer->repeats);
	*writer = (struct beat_writer){0};
	return blob_from_buffer(&out);
}

void beat_wire_open(struct beat_reader *reader, struct bytes encoded)
{
	cbor_init_array(&reader->in, encoded, 3);
	if (cbor_uint(&reader->in) != BOND_BEAT)
		cbor_fail(&reader->in);
	reader->number = cbor_uint(&reader->in);
	reader->left = cbor_array(&reader->in, BEAT_REPEATS_MAX);
	reader->alias = 0;
}

bool beat_wire_next(struct beat_reader *reader, struct beat_repeat *out)
{
	struct cbor *in = &reader->in;

	if (reader->left == 0)
		return false;
	bool has_patch = cbor_peek(in) == CBOR_ARRAY;

	if (has_patch)
		cbor_array_of(in, 3);
	uint64_t step = cbor_uint(in);

	reader->left--;
	reader->alias += step & 1 ? ~(step >> 1) : step >> 1;
	*out = (struct beat_repeat){.alias = reader->alias};
	if (has_patch) {
		out->offset = (size_t)cbor_uint_up_to(in, BEAT_MESSAGE_MAX);
		out->patch = cbor_bytes(in);
	}
	return !in->failed;
}
