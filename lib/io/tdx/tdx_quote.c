/*
 * tdx_quote.c - see tdx_quote.h.
 */
#include "io/tdx/tdx_quote.h"

#define HEADER_SIZE 48
#define KEY_TYPE_P256 2
#define TEE_TYPE_TDX 0x81
#define BODY_TYPE_1_0 2
#define BODY_TYPE_1_5 3
#define BODY_SIZE_1_0 584
#define BODY_SIZE_1_5 648
#define DATA_TYPE_CHAIN 5
#define DATA_TYPE_QE_REPORT 6

/* After a read past the end, every further read is empty. */
struct quote_reader {
	struct bytes rest;
	bool is_short;
};

static struct bytes take(struct quote_reader *in, size_t size)
{
	struct bytes taken = {in->rest.data, size};

	in->is_short |= size > in->rest.size;
	if (in->is_short || size == 0)
		return (struct bytes){0};
	in->rest = bytes_of(in->rest.data + size, in->rest.size - size);
	return taken;
}

static uint32_t take_number(struct quote_reader *in, size_t size)
{
	struct bytes number = take(in, size);

	return tdx_quote_number(number.data, number.size);
}

static void take_copy(struct quote_reader *in, uint8_t *out, size_t size)
{
	struct bytes taken = take(in, size);

	if (taken.size > 0)
		memcpy(out, taken.data, taken.size);
}

/* Reads the type and length of certification data, which must fill the rest of its container. */
static bool enter(struct quote_reader *in, uint32_t wanted)
{
	uint32_t type = take_number(in, 2), size = take_number(in, 4);

	return !in->is_short && type == wanted && size == in->rest.size;
}

static bool parse_signature_data(struct bytes data, struct tdx_quote *out)
{
	struct quote_reader in = {data, false};

	take_copy(&in, out->signature.byte, sizeof out->signature.byte);
	take_copy(&in, out->attestation_key.byte, sizeof out->attestation_key.byte);
	if (!enter(&in, DATA_TYPE_QE_REPORT))
		return false;
	out->qe_report = take(&in, TDX_QE_REPORT_SIZE).data;
	take_copy(&in, out->qe_signature.byte, sizeof out->qe_signature.byte);
	out->authentication = take(&in, take_number(&in, 2));
	if (!enter(&in, DATA_TYPE_CHAIN))
		return false;
	out->chain = in.rest;
	return true;
}

const struct tdx_register *tdx_quote_register(size_t index)
{
	static const struct tdx_register registers[TDX_REGISTER_COUNT] = {
		{"mrtd", 136},
		{"rtmr0", 328},
		{"rtmr1", 376},
		{"rtmr2", 424},
		{"rtmr3", 472},
		{"mrconfigid", 184},
		{"mrowner", 232},
		{"mrownerconfig", 280},
	};

	ASSERT(index < TDX_REGISTER_COUNT);
	return &registers[index];
}

enum tdx_fault tdx_quote_parse(struct bytes input, struct tdx_quote *out)
{
	struct quote_reader in = {input, false};
	const uint8_t *header = take(&in, HEADER_SIZE).data;
	uint32_t body_type = BODY_TYPE_1_0, body_size = BODY_SIZE_1_0;
	struct bytes signature_data;

	if (!header)
		return TDX_TRUNCATED;
	*out = (struct tdx_quote){.version = tdx_quote_number(header, 2)};
	if ((out->version != 4 && out->version != 5) || tdx_quote_number(header + 2, 2) != KEY_TYPE_P256 ||
		tdx_quote_number(header + 4, 4) != TEE_TYPE_TDX)
		return TDX_NOT_TDX;
	if (out->version == 5) {
		body_type = take_number(&in, 2);
		body_size = take_number(&in, 4);
	}
	if (in.is_short)
		return TDX_TRUNCATED;
	if (!(body_type == BODY_TYPE_1_0 && body_size == BODY_SIZE_1_0) &&
		!(body_type == BODY_TYPE_1_5 && body_size == BODY_SIZE_1_5))
		return TDX_MALFORMED;
	out->body = take(&in, body_size).data;
	out->signed_part = bytes_of(input.data, input.size - in.rest.size);
	signature_data = take(&in, take_number(&in, 4));
	if (in.is_short)
		return TDX_TRUNCATED;
	out->attributes = tdx_quote_number(out->body + TDX_BODY_ATTRIBUTES, 4) |
		(uint64_t)tdx_quote_number(out->body + TDX_BODY_ATTRIBUTES + 4, 4) << 32;
	if (body_type == BODY_TYPE_1_5)
		memcpy(out->service_td, out->body + TDX_BODY_SERVICE_TD, sizeof out->service_td);
	out->whole = bytes_of(input.data, input.size - in.rest.size);
	return parse_signature_data(signature_data, out) ? TDX_OK : TDX_MALFORMED;
}

uint32_t tdx_quote_number(const uint8_t *at, size_t size)
{
	uint32_t number = 0;

	ASSERT(size <= sizeof number);
	while (size-- > 0)
		number = number << 8 | at[size];
	return number;
}
