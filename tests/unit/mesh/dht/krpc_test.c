/*
 * krpc_test.c - the exact bytes of DHT packets, and the test vectors of BEP 44.
 */
#include "mesh/dht/krpc.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

#define TWENTY "abcdefghij0123456789"
#define KEY "77ff84905a91936367c01360803104f92432fcd904a43511876df5cdf3e7e548"

static const struct krpc_sender sender = {{TWENTY}, 0x61616262};

static void from_hex(const char *text, uint8_t *out, size_t size)
{
	for (size_t i = 0; i < size; i++) {
		struct id byte;
		char digits[ID_TEXT_SIZE];

		memset(digits, '0', sizeof digits - 1);
		digits[sizeof digits - 1] = '\0';
		memcpy(digits, text + 2 * i, 2);
		assert_int_equal(id_from_hex(digits, &byte), OK);
		out[i] = byte.byte[0];
	}
}

/* The vectors "mutable" and "mutable with salt". */
static void targets_and_signatures_match_bep_44(void **state)
{
	static const struct {
		const char *salt, *target, *signature;
	} row[] = {
		{"", "4a533d47ec9c7d95b1ad75f576cffc641853b750",
			"305ac8aeb6c9c151fa120f120ea2cfb923564e11552d06a5d856091e5e853cff"
			"1260d3f39e4999684aa92eb73ffd136e6f4f3ecbfda0ce53a1608ecd7ae21f01"},
		{"foobar", "411eba73b6f087ca51a3795d9c8c938d365e32c1",
			"6834284b6b24c3204eb2fea824d82f88883a3d95e8b4a21b8c0ded553d17d17d"
			"df9a8a7104b1258f30bed3787e6cb896fca78c58f8e03b5f18f14951a87d9a08"},
	};
	struct krpc_item item = {.sequence = 1, .value = bytes_of_text("12:Hello World!")};

	(void)state;
	from_hex(KEY, item.key.byte, ID_SIZE);
	for (size_t i = 0; i < sizeof row / sizeof *row; i++) {
		struct bytes salt = bytes_of_text(row[i].salt);
		struct krpc_id target = krpc_target(&item.key, salt), expected;

		from_hex(row[i].target, expected.byte, KRPC_ID_SIZE);
		assert_memory_equal(&target, &expected, sizeof target);
		from_hex(row[i].signature, item.signature.byte, sizeof item.signature.byte);
		assert_true(krpc_is_signed(&crypto_ed25519, &item, salt));
		assert_false(krpc_is_signed(&crypto_ed25519, &item, bytes_of_text("other")));
		item.sequence++;
		assert_false(krpc_is_signed(&crypto_ed25519, &item, salt));
		item.sequence--;
	}
}

static void queries_are_encoded_exactly(void **state)
{
	struct keypair pair = {.seed = {5}};
	struct krpc_item item = {.sequence = 7, .value = bytes_of_text("2:hi"), .cas = 6};
	struct buffer out = {0};

	(void)state;
	krpc_find_node(&out, &sender, &(struct krpc_id){"zyxwvutsrqponmlkjihg"});
	assert_true(bytes_equal(buffer_bytes(&out),
		bytes_of_text("d1:ad2:id20:" TWENTY "6:target20:zyxwvutsrqponmlkjihge1:q9:find_node2:roi1e1:t4:aabb1:y1:qe")));
	buffer_clear(&out);
	krpc_get_item(&out, &sender, &(struct krpc_id){"zyxwvutsrqponmlkjihg"});
	assert_true(bytes_equal(buffer_bytes(&out),
		bytes_of_text("d1:ad2:id20:" TWENTY "6:target20:zyxwvutsrqponmlkjihge1:q3:get2:roi1e1:t4:aabb1:y1:qe")));
	buffer_clear(&out);
	crypto_ed25519.derive(&pair);
	krpc_sign(&crypto_ed25519, &pair, bytes_of_text("s"), &item);
	assert_true(krpc_is_signed(&crypto_ed25519, &item, bytes_of_text("s")));
	krpc_put_item(&out, &sender, bytes_of_text("tok"), bytes_of_text("s"), &item);
	assert_non_null(memmem(out.data, out.size, "d1:ad3:casi6e2:id20:" TWENTY "1:k32:", 46));
	assert_non_null(memmem(out.data, out.size, "4:salt1:s3:seqi7e3:sig64:", 25));
	assert_non_null(memmem(out.data, out.size, "5:token3:tok1:v2:hie1:q3:put2:roi1e1:t4:aabb1:y1:qe", 50));
	buffer_clear(&out);
	item.cas = 0;
	krpc_put_item(&out, &sender, bytes_of_text("tok"), bytes_of_text("s"), &item);
	assert_memory_equal(out.data, "d1:ad2:id20:", 12);
	buffer_fini(&out);
}

static void responses_are_decoded(void **state)
{
	static const char reply[] = "d2:ip6:\1\2\3\4\0\5"
				    "1:rd2:id20:" TWENTY "5:nodes26:" TWENTY "\12\0\0\1\x1a\xe1"
				    "5:token2:hee"
				    "1:t4:aabb1:y1:re";
	struct krpc_response response;
	struct krpc_node node;
	char text[ADDRESS_TEXT_SIZE];

	(void)state;
	assert_true(krpc_read(bytes_of(reply, sizeof reply - 1), &response));
	assert_int_equal(response.transaction, sender.transaction);
	assert_false(response.is_error);
	address_format(&response.seen, text);
	assert_string_equal(text, "1.2.3.4:5");
	assert_true(bytes_equal(response.token, bytes_of_text("he")));
	assert_int_equal(response.item.value.size, 0);
	assert_true(krpc_next_node(&response.nodes, &node));
	address_format(&node.address, text);
	assert_string_equal(text, "10.0.0.1:6881");
	assert_memory_equal(&node.id, TWENTY, KRPC_ID_SIZE);
	assert_false(krpc_next_node(&response.nodes, &node));
	assert_true(krpc_read(bytes_of_text("d1:eli201e3:whye1:t4:aabb1:y1:ee"), &response));
	assert_true(response.is_error);
}

static void invalid_responses_are_rejected(void **state)
{
	static const char longer[] = "d1:rd2:id20:" TWENTY "e1:t4:aabb1:y1:rex";
	static const char *const text[] = {"", "d1:t4:aabb1:y1:qe", "d1:t4:aabb1:y1:re", "d1:rde1:t4:aabb1:y1:re",
		"d1:t3:aab1:y1:ee", "i1e", "d1:rd2:id19:abcdefghij012345678e1:t4:aabb1:y1:re", longer};
	struct krpc_response response;

	(void)state;
	for (size_t i = 0; i < sizeof text / sizeof *text; i++)
		if (krpc_read(bytes_of_text(text[i]), &response))
			fail_msg("'%s' was taken", text[i]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(targets_and_signatures_match_bep_44),
		cmocka_unit_test(queries_are_encoded_exactly),
		cmocka_unit_test(responses_are_decoded),
		cmocka_unit_test(invalid_responses_are_rejected),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
