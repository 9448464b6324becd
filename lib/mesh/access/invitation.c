/*
 * invitation.c - encodes and decodes invitations and their messages, and decides who may use one.
 */
#include "mesh/access/invitation.h"

#include "core/base/base64.h"
#include "core/base/check.h"
#include "core/base/encoding.h"
#include "core/base/memory.h"
#include "core/base/text.h"
#include "core/wire/cbor.h"

#define CHECKSUM_SIZE 5
#define TOKEN_SIZE (2 * ID_SIZE + CHECKSUM_SIZE)
#define TOKEN_TEXT_SIZE (TOKEN_SIZE / 3 * 4)
#define GRANT_ITEMS 5
#define USERS_MARK "users."

static_assert(TOKEN_SIZE % 3 == 0, "the token has no partial base64 group");

static void make_token(const struct invitation *invitation, uint8_t token[TOKEN_SIZE])
{
	memcpy(token, invitation->secret.byte, ID_SIZE);
	memcpy(token + ID_SIZE, invitation->inviter.byte, ID_SIZE);
	struct id checksum = id_hash(bytes_of(token, TOKEN_SIZE - CHECKSUM_SIZE));
	memcpy(token + TOKEN_SIZE - CHECKSUM_SIZE, checksum.byte, CHECKSUM_SIZE);
}

void invitation_format(const struct invitation *invitation, struct buffer *out)
{
	uint8_t token[TOKEN_SIZE];

	make_token(invitation, token);
	buffer_append(out, bytes_of_text(INVITATION_PREFIX));
	if (invitation->has_users)
		buffer_append(out, bytes_of_text(USERS_MARK));
	base64url_encode(out, bytes_of(token, sizeof token));
	buffer_append(out, bytes_of_text("@"));
	buffer_append(out, bytes_of_text(invitation->addresses));
	buffer_append(out, bytes_of_text("\n"));
}

bool invitation_accepts_peer(struct bytes peer)
{
	static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.:[],@";
	static const char command[] = "exec:";

	for (size_t i = 0; i < peer.size; i++) {
		bool starts_item = i == 0 || peer.data[i - 1] == ',';

		if (peer.data[i] == '\0' || !strchr(allowed, peer.data[i]) ||
			(starts_item && peer.size - i >= strlen(command) &&
				memcmp(peer.data + i, command, strlen(command)) == 0))
			return false;
	}
	return peer.size > 0 && peer.size <= INVITATION_PEER_MAX;
}

static const char *parse_word(struct bytes word, struct invitation *out)
{
	static const char marked[] = INVITATION_PREFIX USERS_MARK;
	const bool has_users = word.size >= sizeof marked - 1 && memcmp(word.data, marked, sizeof marked - 1) == 0;
	const size_t prefix = has_users ? sizeof marked - 1 : strlen(INVITATION_PREFIX), head = prefix + TOKEN_TEXT_SIZE + 1;
	uint8_t token[BASE64URL_DECODED_MAX(TOKEN_TEXT_SIZE)], expected[TOKEN_SIZE];
	size_t size;

	if (word.size == 0)
		return "the input is empty";
	if (word.size < prefix || memcmp(word.data, marked, prefix) != 0)
		return "the input does not start with " INVITATION_PREFIX;
	if (word.size <= head || word.data[head - 1] != '@' ||
		!base64url_decode(bytes_of(word.data + prefix, TOKEN_TEXT_SIZE), token, &size))
		return "it is incomplete or mistyped";
	memcpy(out->secret.byte, token, ID_SIZE);
	memcpy(out->inviter.byte, token + ID_SIZE, ID_SIZE);
	out->has_users = has_users;
	make_token(out, expected);
	if (memcmp(token, expected, TOKEN_SIZE) != 0)
		return "it is mistyped: the checksum does not match";
	struct bytes addresses = bytes_of(word.data + head, word.size - head);
	if (addresses.size >= INVITATION_ADDRESSES_SIZE || !invitation_accepts_peer(addresses))
		return "the address at its end is mistyped";
	memcpy(out->addresses, addresses.data, addresses.size);
	out->addresses[addresses.size] = '\0';
	return NULL;
}

const char *invitation_parse(struct bytes text, struct invitation *out)
{
	struct buffer word = {0};
	const char *problem;
	size_t size = 0;

	if (encoding_decode(text, &word, &problem) == OK) {
		for (size_t i = 0; i < word.size; i++)
			if (!memchr(TEXT_SPACE, word.data[i], strlen(TEXT_SPACE)))
				word.data[size++] = word.data[i];
		problem = parse_word(bytes_of(word.data, size), out);
	}
	buffer_fini_secret(&word);
	return problem;
}

struct blob *invitation_encode(const struct invitation_message *message)
{
	enum invitation_kind kind = message->kind;
	bool has_key = kind == INVITATION_REQUEST && !id_is_zero(&message->users_key);
	bool has_certificate = kind == INVITATION_GRANT && message->users_certificate.size > 0;
	size_t items = kind == INVITATION_GRANT ? GRANT_ITEMS : 1 + (kind != INVITATION_STORED);
	struct buffer out = {0};

	cbor_put_array(&out, items + (has_key || has_certificate));
	cbor_put_uint(&out, kind);
	if (kind == INVITATION_REFUSAL)
		cbor_put_uint(&out, message->refusal);
	else if (kind == INVITATION_REQUEST && id_is_zero(&message->network))
		cbor_put_null(&out);
	else if (kind != INVITATION_STORED)
		cbor_put_id(&out, &message->network);
	if (kind == INVITATION_GRANT) {
		ASSERT(message->peer_count <= INVITATION_PEERS_MAX);
		cbor_put_array(&out, message->peer_count);
		for (size_t i = 0; i < message->peer_count; i++)
			cbor_put_text(&out, message->peer[i]);
		cbor_put_bytes(&out, message->certificate);
		cbor_put_bytes(&out, message->policy);
	}
	if (has_key)
		cbor_put_id(&out, &message->users_key);
	if (has_certificate)
		cbor_put_bytes(&out, message->users_certificate);
	return blob_from_buffer(&out);
}

static void read_grant(struct cbor *in, size_t items, struct invitation_message *out)
{
	struct host_certificate certificate;
	struct access_policy policy;

	out->network = cbor_id(in);
	out->peer_count = cbor_array(in, INVITATION_PEERS_MAX);
	for (size_t i = 0; i < out->peer_count; i++) {
		out->peer[i] = cbor_text(in);
		if (!invitation_accepts_peer(out->peer[i]))
			cbor_fail(in);
	}
	out->certificate = cbor_bytes(in);
	out->policy = cbor_bytes(in);
	if (host_certificate_decode(out->certificate, &certificate) != OK || access_policy_decode(out->policy, &policy) != OK)
		cbor_fail(in);
	if (items <= GRANT_ITEMS)
		return;
	out->users_certificate = cbor_bytes(in);
	if (host_certificate_decode(out->users_certificate, &certificate) != OK)
		cbor_fail(in);
}

enum error invitation_decode(struct bytes encoded, struct invitation_message *out)
{
	struct cbor in;

	size_t items = cbor_init_list(&in, encoded, GRANT_ITEMS + 1);
	*out = (struct invitation_message){.kind = (enum invitation_kind)cbor_uint_up_to(&in, INVITATION_STORED)};
	switch (out->kind) {
	case INVITATION_REQUEST:
		if (cbor_peek(&in) == CBOR_NULL)
			cbor_null(&in);
		else
			out->network = cbor_id(&in);
		if (items > 2)
			out->users_key = cbor_id(&in);
		if (items > 2 && id_is_zero(&out->users_key))
			cbor_fail(&in);
		break;
	case INVITATION_GRANT:
		read_grant(&in, items, out);
		break;
	case INVITATION_REFUSAL:
		out->refusal = (enum invitation_refusal)cbor_uint_up_to(&in, INVITATION_OTHER_NETWORK);
		break;
	case INVITATION_STORED:
		break;
	default:
		cbor_fail(&in);
	}
	return cbor_end(&in);
}

enum inviter_step inviter_receive(struct inviter *inviter, const struct id *key, const struct invitation_message *message)
{
	bool is_used = !id_is_zero(&inviter->guest), is_guest = is_used && id_equal(&inviter->guest, key);

	if (message->kind == INVITATION_STORED && is_guest)
		return INVITER_FINISH;
	if (message->kind != INVITATION_REQUEST || inviter->has_users == id_is_zero(&message->users_key))
		return INVITER_DISCONNECT;
	if (is_used && !is_guest)
		return INVITER_REFUSE_USED;
	if (!id_is_zero(&message->network) && !id_equal(&message->network, &inviter->network))
		return INVITER_REFUSE_NETWORK;
	inviter->guest = *key;
	return is_used ? INVITER_REPEAT : INVITER_ISSUE;
}
