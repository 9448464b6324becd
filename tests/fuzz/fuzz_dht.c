/*
 * fuzz_dht.c - arbitrary responses to the queries of a DHT lookup. The lookup must end after a bounded number of queries.
 *
 * The input is a sequence of responses, each a size byte followed by that many bytes. With an odd size, they are the raw
 * response, with the transaction id corrected. With an even size, they are the node list of a well-formed response.
 */
#include <string.h>

#include "core/base/check.h"
#include "mesh/dht/bencode.h"
#include "mesh/dht/dht.h"
#include "mesh/dht/dht_lookup.h"

#define NOW 1000
#define ROUNDS (4 * DHT_QUERIES_MAX)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Returns the four-byte transaction id after "1:t4:" in a query or response, or NULL. */
static uint8_t *transaction_in(uint8_t *packet, size_t size)
{
	uint8_t *at = memmem(packet, size, "1:t4:", 5);

	return at && at + 9 <= packet + size ? at + 5 : NULL;
}

static void put_answer(struct buffer *out, struct bytes nodes)
{
	const uint8_t id[KRPC_ID_SIZE] = {nodes.size > 0 ? nodes.data[0] : 0};

	bencode_put_raw(out, "d1:rd2:id");
	bencode_put_string(out, bytes_of(id, sizeof id));
	bencode_put_text(out, "nodes");
	bencode_put_string(out, nodes);
	bencode_put_raw(out, "5:token2:hie1:t4:....1:y1:re");
}

static void answer(struct dht *dht, struct dht_packet *question, struct bytes reply)
{
	struct buffer text = {0};
	uint8_t *ours, *theirs;

	if (reply.size % 2 == 0)
		put_answer(&text, reply);
	else
		buffer_append(&text, reply);
	ours = transaction_in(question->data, question->size);
	theirs = transaction_in(text.data, text.size);
	ASSERT(ours != NULL);
	if (theirs)
		memcpy(theirs, ours, 4);
	dht_received(dht, NOW, &question->to, buffer_bytes(&text));
	buffer_fini(&text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct dht *dht = dht_new(&crypto_ed25519, NULL, 1);
	struct address router = {.port = 6881};
	struct dht_packet question;
	struct dht_fact fact;
	size_t queries = 0, ends = 0;
	msec now = NOW;

	address_set_ipv4(&router, (const uint8_t[4]){198, 18, 0, 1});
	dht_add_router(dht, &router);
	dht_get(dht, now, 0, &(struct id){{1}}, bytes_of_text("salt"));
	for (int round = 0; round < ROUNDS && ends == 0; round++) {
		while (dht_next_packet(dht, &question)) {
			size_t reply = size > 0 ? data[0] : 0;

			queries++;
			if (reply == 0 || reply >= size)
				continue;
			answer(dht, &question, bytes_of(data + 1, reply));
			data += reply + 1;
			size -= reply + 1;
		}
		while (dht_next_fact(dht, &fact))
			ends += fact.kind == DHT_LOOKUP_DONE;
		if (ends == 0) {
			now = dht_deadline(dht);
			ASSERT(now != MSEC_NEVER);
			dht_tick(dht, now);
		}
	}
	ASSERT(ends == 1 && queries <= DHT_QUERIES_MAX);
	dht_free(dht);
	return 0;
}
