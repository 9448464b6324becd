/*
 * krpc.c - see krpc.h. Packets are small and rare, so they are built by simple appends.
 */
#include "mesh/dht/krpc.h"

#include <string.h>

#include "core/base/check.h"
#include "mesh/dht/bencode.h"

#define TRANSACTION_SIZE 4
#define PEER_SIZE 6 /* an IPv4 address and a port */

struct krpc_id krpc_target(const struct id *key, struct bytes salt)
{
	uint8_t named[ID_SIZE + KRPC_SALT_MAX];
	struct krpc_id target;

	ASSERT(salt.size <= KRPC_SALT_MAX);
	memcpy(named, key->byte, ID_SIZE);
	if (salt.size > 0)
		memcpy(named + ID_SIZE, salt.data, salt.size);
	crypto_sha1(bytes_of(named, ID_SIZE + salt.size), target.byte);
	return target;
}

/* The signed bytes: the fields as encoded in a query, without the dictionary delimiters. */
static void put_signed(struct buffer *out, struct bytes salt, const struct krpc_item *item)
{
	if (salt.size > 0) {
		bencode_put_text(out, "salt");
		bencode_put_string(out, salt);
	}
	bencode_put_text(out, "seq");
	bencode_put_integer(out, item->sequence);
	bencode_put_text(out, "v");
	buffer_append(out, item->value);
}

void krpc_sign(const struct crypto *crypto, const struct keypair *pair, struct bytes salt, struct krpc_item *item)
{
	struct buffer text = {0};

	ASSERT(bencode_is_whole(item->value) && item->value.size <= KRPC_VALUE_MAX);
	item->key = pair->public_key;
	put_signed(&text, salt, item);
	crypto->sign(pair, buffer_bytes(&text), &item->signature);
	buffer_fini(&text);
}

bool krpc_is_signed(const struct crypto *crypto, const struct krpc_item *item, struct bytes salt)
{
	struct buffer text = {0};
	bool is_signed;

	put_signed(&text, salt, item);
	is_signed = crypto->verify(&item->key, buffer_bytes(&text), &item->signature);
	buffer_fini(&text);
	return is_signed;
}

/* ---- queries ---- */

static void put_sender(struct buffer *out, const struct krpc_sender *sender)
{
	bencode_put_text(out, "id");
	bencode_put_string(out, bytes_of(sender->id.byte, KRPC_ID_SIZE));
}

static void end_query(struct buffer *out, const struct krpc_sender *sender, const char *query)
{
	uint8_t transaction[TRANSACTION_SIZE];

	bytes_put_be32(transaction, sender->transaction);
	bencode_put_raw(out, "e1:q");
	bencode_put_text(out, query);
	bencode_put_raw(out, "2:roi1e1:t");
	bencode_put_string(out, bytes_of(transaction, sizeof transaction));
	bencode_put_raw(out, "1:y1:qe");
}

static void put_query(struct buffer *out, const struct krpc_sender *sender, const struct krpc_id *target, const char *query)
{
	bencode_put_raw(out, "d1:ad");
	put_sender(out, sender);
	bencode_put_text(out, "target");
	bencode_put_string(out, bytes_of(target->byte, KRPC_ID_SIZE));
	end_query(out, sender, query);
}

void krpc_find_node(struct buffer *out, const struct krpc_sender *sender, const struct krpc_id *target)
{
	put_query(out, sender, target, "find_node");
}

void krpc_get_item(struct buffer *out, const struct krpc_sender *sender, const struct krpc_id *target)
{
	put_query(out, sender, target, "get");
}

void krpc_put_item(struct buffer *out, const struct krpc_sender *sender, struct bytes token, struct bytes salt,
	const struct krpc_item *item)
{
	bencode_put_raw(out, "d1:ad");
	if (item->cas != 0) {
		bencode_put_text(out, "cas");
		bencode_put_integer(out, item->cas);
	}
	put_sender(out, sender);
	bencode_put_text(out, "k");
	bencode_put_string(out, bytes_of(item->key.byte, ID_SIZE));
	if (salt.size > 0) {
		bencode_put_text(out, "salt");
		bencode_put_string(out, salt);
	}
	bencode_put_text(out, "seq");
	bencode_put_integer(out, item->sequence);
	bencode_put_text(out, "sig");
	bencode_put_string(out, bytes_of(item->signature.byte, sizeof item->signature.byte));
	bencode_put_text(out, "token");
	bencode_put_string(out, token);
	bencode_put_text(out, "v");
	buffer_append(out, item->value);
	end_query(out, sender, "put");
}

/* ---- responses ---- */

static bool find_string(struct bytes dictionary, const char *key, struct bytes *out)
{
	struct bytes value;

	return bencode_find(dictionary, key, &value) && bencode_string(value, out);
}

/* Finds a string of exactly `size` bytes. */
static bool find_fixed(struct bytes dictionary, const char *key, void *out, size_t size)
{
	struct bytes text;

	if (!find_string(dictionary, key, &text) || text.size != size)
		return false;
	memcpy(out, text.data, size);
	return true;
}

static struct address read_peer(const uint8_t peer[PEER_SIZE])
{
	struct address address = {.port = bytes_get_be16(peer + 4)};

	address_set_ipv4(&address, peer);
	return address;
}

/* Sets item->value only if all fields are present. */
static void read_item(struct bytes reply, struct krpc_item *item)
{
	struct bytes value, sequence;

	if (bencode_find(reply, "v", &value) && value.size <= KRPC_VALUE_MAX && bencode_find(reply, "seq", &sequence) &&
		bencode_integer(sequence, &item->sequence) && find_fixed(reply, "k", item->key.byte, ID_SIZE) &&
		find_fixed(reply, "sig", item->signature.byte, sizeof item->signature.byte))
		item->value = value;
}

bool krpc_read(struct bytes packet, struct krpc_response *out)
{
	uint8_t transaction[TRANSACTION_SIZE], seen[PEER_SIZE];
	struct krpc_response response = {0};
	struct bytes kind, reply;

	if (!bencode_is_whole(packet) || !find_string(packet, "y", &kind) ||
		!find_fixed(packet, "t", transaction, sizeof transaction))
		return false;
	response.transaction = bytes_get_be32(transaction);
	response.is_error = bytes_equal(kind, bytes_of_text("e"));
	if (!response.is_error) {
		if (!bytes_equal(kind, bytes_of_text("r")) || !bencode_find(packet, "r", &reply) ||
			!find_fixed(reply, "id", response.id.byte, KRPC_ID_SIZE))
			return false;
		if (find_fixed(packet, "ip", seen, sizeof seen))
			response.seen = read_peer(seen);
		if (!find_string(reply, "token", &response.token) || response.token.size > KRPC_TOKEN_MAX)
			response.token = bytes_of(NULL, 0);
		if (!find_string(reply, "nodes", &response.nodes))
			response.nodes = bytes_of(NULL, 0);
		read_item(reply, &response.item);
	}
	*out = response;
	return true;
}

bool krpc_next_node(struct bytes *nodes, struct krpc_node *out)
{
	if (nodes->size < KRPC_NODE_SIZE)
		return false;
	memcpy(out->id.byte, nodes->data, KRPC_ID_SIZE);
	out->address = read_peer(nodes->data + KRPC_ID_SIZE);
	*nodes = bytes_of(nodes->data + KRPC_NODE_SIZE, nodes->size - KRPC_NODE_SIZE);
	return true;
}
