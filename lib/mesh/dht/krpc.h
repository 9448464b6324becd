/*
 * krpc.h - encodes queries and decodes responses of the BitTorrent DHT (BEP 5, BEP 43, BEP 44), over IPv4.
 *
 * Every query has the read-only flag (`ro`), so other nodes do not list us. An item is a value of at most 1000 bytes, addressed
 * by a public key and a salt. The holder of the private key can replace it with one that has a higher sequence number.
 */
#ifndef DHT_KRPC_H
#define DHT_KRPC_H

#include "core/base/address.h"
#include "core/base/crypto.h"

#define KRPC_ID_SIZE SHA1_SIZE
#define KRPC_NODE_SIZE 26      /* an id, an IPv4 address and a port */
#define KRPC_VALUE_MAX 1000    /* bencoded */
#define KRPC_TOKEN_MAX 64      /* current implementations use 4 to 20 */
#define KRPC_SALT_MAX 64

/* A node id, or the target of an item. An item is stored by the nodes whose ids are nearest to its target by XOR distance. */
struct krpc_id {
	[[gnu::nonstring]] uint8_t byte[KRPC_ID_SIZE];
};

struct krpc_node {
	struct krpc_id id;
	struct address address;
};

struct krpc_item {
	struct id key;
	int64_t sequence;
	struct bytes value;   /* bencoded; size 0: there is no item. Borrowed */
	struct signature signature;
	int64_t cas;          /* for a put: the sequence number that a stored item must have; 0: no condition */
};

struct krpc_id krpc_target(const struct id *key, struct bytes salt);
void krpc_sign(const struct crypto *crypto, const struct keypair *pair, struct bytes salt, struct krpc_item *item);
bool krpc_is_signed(const struct crypto *crypto, const struct krpc_item *item, struct bytes salt);

/* Our node id, and the transaction id that matches the response to the query. */
struct krpc_sender {
	struct krpc_id id;
	uint32_t transaction;
};

/* Each appends one packet. */
void krpc_find_node(struct buffer *out, const struct krpc_sender *sender, const struct krpc_id *target);
void krpc_get_item(struct buffer *out, const struct krpc_sender *sender, const struct krpc_id *target); /* also returns nodes */
void krpc_put_item(struct buffer *out, const struct krpc_sender *sender, struct bytes token, struct bytes salt,
	const struct krpc_item *item);

struct krpc_response {
	uint32_t transaction;
	bool is_error; /* if set, the fields below are empty */
	struct krpc_id id;
	struct address seen; /* source address of our query; port 0: not reported */
	struct bytes token; /* for krpc_put_item; size 0: none. Borrowed, as are the nodes */
	struct bytes nodes; /* for krpc_next_node */
	struct krpc_item item; /* not verified */
};

bool krpc_read(struct bytes packet, struct krpc_response *out); /* false: not a valid response */
bool krpc_next_node(struct bytes *nodes, struct krpc_node *out);

#endif
