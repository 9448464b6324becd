/*
 * jwks_test.c - key sets. OpenSSL made the RSA key, and its signature of "message".
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "core/base/base64.h"
#include "io/keys/jwks.h"

#define MODULUS \
	"sge05ziyZmMxizkKpRd_L487jICDoglzJS2Gk6AZ2IL0UO-bPQfu9iJBBxV1GIF_-nIkKSDR4KGx8kMaTq4PDuuVkncnZFWD9gq-DMmAxgJI3kZ0b5" \
	"SXCzjyFOiA7vs8-W9jYnlmwR9e6QbTtKSWrkNbar-z0a6xK3TJ1-suMhBG_mW9U8zjCpuIXE7M1OhwLxGQaDH24BUgHdi0zPffk6T6rNAAVv4AtP6A" \
	"K39ibWAP7pS8ZAlD72jWYKvUj228GOQQh1DsBjiNlwrd8ot2D2qdUdEq5pmgImnQf39ITEjOBsDXArv4S1f1_sKmveGv1bKgY6grnnGyLj5_IdVToQ"
#define SIGNATURE \
	"eByyVnJeR-9QAhyN1WR1oqsCB8WK3IP0Rwys2e-NNdT_3OYtGfgcoEpfEUElirUkQHweYcqJO6q43a0czmvcsUMxedcKhWIpekXU1rffUl-BJPkFyV" \
	"FWhFPDl3LmKRYlg21LAuVzzgbdvXV1Gstq_8B5FI8RpXH0mZLf0nb1iK0khm9qJgai_jpxyUnefKEE_WvPk11X0rrdBXIJd4r8BLDb9aLCj3YJmYRz" \
	"CnKYFa_VZtBleDXNAGP5k4h7n3B53KjASkkm6ExKuK6Co0O_3ydP89D_8meaR3VAhzpAju9gEgl3rqrLn2HsBqJydapg581ueZsjGQReo16157X0rQ"
#define X "FHgFmGJ75N_DWT4qNQArT5nYxQtNqgSSgH8kqsg8_uI"
#define Y "GXbNr2eUIade-9s22FpqnjZM7bH1RgYzdqNwcM97Y1E"
#define RSA(more) "{\"kty\":\"RSA\",\"n\":\"" MODULUS "\",\"e\":\"AQAB\"" more "}"
#define P256(y) "{\"kty\":\"EC\",\"crv\":\"P-256\",\"x\":\"" X "\",\"y\":\"" y "\"}"
#define ED25519 "{\"kty\":\"OKP\",\"crv\":\"Ed25519\",\"x\":\"WgKV1lTKiHGiGrzsUpt4_IVxogy286P3Dqf_f3piYaw=\"}"
#define FOUR(key) key "," key "," key "," key
#define SET(keys) "{\"keys\": [\r\n" keys "\r\n]}"

static void expect_error(const char *text, enum error error, size_t line)
{
	struct key_list list;
	size_t at;

	assert_int_equal(key_list_parse(bytes_of_text(text), &list, &at), error);
	assert_int_equal(at, line);
}

static void every_type_of_key_is_read(void **state)
{
	static const char text[] = "\xef\xbb\xbf\r\n " SET(RSA(",\"use\":\"enc\"") "," P256(Y) "," ED25519 "," RSA(""));
	struct key_list list;
	size_t line;

	(void)state;
	assert_int_equal(key_list_parse(bytes_of_text(text), &list, &line), OK);
	assert_int_equal(list.count, 3);
	assert_int_equal(list.key[0].kind, PUBLIC_KEY_P256);
	assert_int_equal(list.key[1].kind, PUBLIC_KEY_ED25519);
	assert_int_equal(list.key[2].kind, PUBLIC_KEY_RSA);
}

static void an_rsa_key_verifies_only_the_exact_signature(void **state)
{
	const struct bytes message = bytes_of_text("message");
	uint8_t padded[RSA_SIZE_MAX] = {0}, *signature = padded + 1;
	struct key_list list = {.count = 0};
	const struct rsa_key *key = &list.key[0].rsa;
	size_t line, size;

	(void)state;
	assert_int_equal(jwks_parse(bytes_of_text(SET(RSA(",\"key_ops\":[\"verify\"]"))), &list, &line), OK);
	assert_true(base64url_decode(bytes_of_text(SIGNATURE), signature, &size));
	assert_true(rsa_key_verify(key, message, bytes_of(signature, size)));
	assert_false(rsa_key_verify(key, bytes_of_text("massage"), bytes_of(signature, size)));
	assert_false(rsa_key_verify(key, message, bytes_of(padded, size + 1)));
	assert_false(rsa_key_verify(key, message, bytes_of(signature, 0)));
	signature[size - 1] ^= 1;
	assert_false(rsa_key_verify(key, message, bytes_of(signature, size)));
}

static void weak_keys_and_keys_for_other_uses_are_skipped(void **state)
{
	(void)state;
	expect_error(SET(RSA(",\"alg\":\"PS256\"")), ERROR_BAD_TEXT, 0);
	expect_error(SET(RSA(",\"key_ops\":[\"encrypt\"]")), ERROR_BAD_TEXT, 0);
	expect_error(SET("{\"kty\":\"RSA\",\"n\":\"" MODULUS "\",\"e\":\"AQ\"}"), ERROR_BAD_TEXT, 0);
	expect_error(SET("{\"kty\":\"RSA\",\"n\":\"" Y "\",\"e\":\"AQAB\"}"), ERROR_BAD_TEXT, 0);
	expect_error(SET("{\"kty\":\"oct\",\"k\":\"" X "\"}"), ERROR_BAD_TEXT, 0);
	expect_error(SET(""), ERROR_BAD_TEXT, 0);
}

static void an_invalid_set_names_the_line(void **state)
{
	(void)state;
	expect_error("{\"keys\":[" ED25519, ERROR_BAD_TEXT, 1);
	expect_error("{\"error\":\"not found\"}", ERROR_BAD_TEXT, 1);
	expect_error(SET(RSA(",\"use\":\"enc\"") ",\n" P256(X)), ERROR_BAD_TEXT, 3);
	expect_error(SET("{\"kty\":\"RSA\",\"n\":1}"), ERROR_BAD_TEXT, 2);
	expect_error(SET(FOUR(FOUR(ED25519)) ",\n" ED25519), ERROR_FULL, 3);
}

static void an_invalid_key_does_not_refuse_the_others(void **state)
{
	static const char text[] = SET("{\"kty\":\"RSA\",\"x5c\":[\"MIIC\"]}," ED25519 ",{}," P256(X));
	struct key_list list;
	size_t line;

	(void)state;
	assert_int_equal(key_list_parse(bytes_of_text(text), &list, &line), OK);
	assert_int_equal(list.count, 1);
	assert_int_equal(list.key[0].kind, PUBLIC_KEY_ED25519);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_type_of_key_is_read),
		cmocka_unit_test(an_rsa_key_verifies_only_the_exact_signature),
		cmocka_unit_test(weak_keys_and_keys_for_other_uses_are_skipped),
		cmocka_unit_test(an_invalid_set_names_the_line),
		cmocka_unit_test(an_invalid_key_does_not_refuse_the_others),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
