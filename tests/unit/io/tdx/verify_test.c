/*
 * verify_test.c - quotes and collateral under a test root: each defect is refused with its own reason.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "tests/net/tdx_fake.h"

#define AT INT64_C(1700000000) /* in the past, so GnuTLS's own clock would reject everything */
#define FROM (AT - FAKE_DAY)
#define SIX(text) text text text text text text
#define REGISTER(byte) SIX(byte byte byte byte byte byte byte byte)
#define FIRMWARE "mrtd " REGISTER("11") "\n"
#define SET FIRMWARE "rtmr0 " REGISTER("20") "\nrtmr1 " REGISTER("21") "\nrtmr2 " REGISTER("22") "\n"
#define POLICY "collateral c\n" SET
#define assert_fault(actual, expected) assert_string_equal(tdx_fault_word(actual), tdx_fault_word(expected))

enum { ROOT_CRL, PCK_CRL, QE_IDENTITY, TCB_INFO, EXTRA, FILE_COUNT };

static const uint8_t report_data[TDX_REPORT_DATA_SIZE] = {1, 2, 3};
static struct fake_platform platform, stranger;
static struct buffer files[FILE_COUNT], quote;
static struct fake_quote parts;
static struct tdx_policy policy;
static struct tdx_verifier verifier;

static void use_policy(const char *text)
{
	struct tdx_policy_problem problem;

	tdx_policy_fini(&policy);
	assert_true(tdx_policy_parse(bytes_of_text(text), &policy, &problem));
}

static int setup(void **state)
{
	struct tdx_certificate *root;
	struct bytes pem;

	(void)state;
	fake_platform_init(&platform, AT);
	fake_platform_init(&stranger, AT);
	fake_pem(&platform.root, &quote);
	pem = buffer_bytes(&quote);
	root = tdx_certificate_next(&pem);
	verifier = (struct tdx_verifier){.policy = &policy, .root = tdx_certificate_fingerprint(root), .at = AT};
	tdx_certificate_free(root);
	use_policy(POLICY);
	fake_crl(&platform.root, FROM, NULL, &files[ROOT_CRL]);
	fake_crl(&platform.ca, FROM, NULL, &files[PCK_CRL]);
	fake_document(&platform.signer, FROM, TDX_QE_IDENTITY, &files[QE_IDENTITY]);
	fake_document(&platform.signer, FROM, TDX_TCB_INFO, &files[TCB_INFO]);
	parts = fake_quote_of(4, report_data);
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	for (size_t i = 0; i < FILE_COUNT; i++)
		buffer_fini(&files[i]);
	buffer_fini(&quote);
	tdx_policy_fini(&policy);
	fake_platform_fini(&platform);
	fake_platform_fini(&stranger);
	return 0;
}

/* Signs `parts` as this platform, and verifies the quote with `files` as the collateral. */
static struct tdx_result result_from(const struct fake_platform *signer)
{
	struct tdx_collateral *collateral = tdx_collateral_new();
	struct tdx_verifier full = verifier;
	struct tdx_result result;

	for (size_t i = 0; i < FILE_COUNT; i++)
		assert_true(files[i].size == 0 || tdx_collateral_add(collateral, buffer_bytes(&files[i])));
	full.collateral = collateral;
	fake_quote_sign(signer, &parts, &quote);
	result = tdx_verify_quote(&full, buffer_bytes(&quote), report_data);
	tdx_collateral_free(collateral);
	return result;
}

static enum tdx_fault fault(void)
{
	return result_from(&platform).fault;
}

static enum tdx_fault fault_with(uint8_t *byte, uint8_t value)
{
	uint8_t before = *byte;
	enum tdx_fault found;

	*byte = value;
	found = fault();
	*byte = before;
	return found;
}

static void accepts_both_versions_and_padding(void **state)
{
	(void)state;
	for (parts.version = 4; parts.version <= 5; parts.version++) {
		struct tdx_result result = result_from(&platform);

		assert_fault(result.fault, TDX_OK);
		assert_int_equal(result.status, TDX_UP_TO_DATE);
		assert_int_equal(result.collateral_expires, FROM + 30 * FAKE_DAY);
		fake_text(&quote, "text after the quote");
		assert_fault(tdx_verify_quote(&verifier, buffer_bytes(&quote), report_data).fault, TDX_OK);
	}
}

static void refuses_every_truncation(void **state)
{
	(void)state;
	for (parts.version = 4; parts.version <= 5; parts.version++) {
		fake_quote_sign(&platform, &parts, &quote);
		for (size_t size = 0; size < quote.size; size++)
			assert_fault(tdx_verify_quote(&verifier, bytes_of(quote.data, size), report_data).fault, TDX_TRUNCATED);
	}
}

static void refuses_a_changed_bit_in_each_part(void **state)
{
	static const struct {
		size_t end;
		enum tdx_fault fault;
	} spans[] = {{8, TDX_NOT_TDX}, {632, TDX_BAD_SIGNATURE}, {633, TDX_OK}, {636, TDX_OK}, {700, TDX_BAD_SIGNATURE},
		{764, TDX_UNBOUND_KEY}, {770, TDX_MALFORMED}, {1218, TDX_BAD_QE_SIGNATURE}, {1220, TDX_MALFORMED},
		{1252, TDX_UNBOUND_KEY}, {1258, TDX_MALFORMED}};
	size_t at = 0;

	(void)state;
	fake_quote_sign(&platform, &parts, &quote);
	for (size_t i = 0; i < sizeof spans / sizeof spans[0]; at = spans[i++].end) {
		/* The last byte of the span, and every 16th before it. A changed length (TDX_OK above) has several reasons. */
		for (at += (spans[i].end - 1 - at) % 16; at < spans[i].end; at += 16) {
			enum tdx_fault found;

			quote.data[at] ^= 2;
			found = tdx_verify_quote(&verifier, buffer_bytes(&quote), report_data).fault;
			quote.data[at] ^= 2;
			assert_int_not_equal(found, TDX_OK);
			if (spans[i].fault != TDX_OK)
				assert_fault(found, spans[i].fault);
		}
	}
}

static void refuses_foreign_certificates(void **state)
{
	struct fake_platform mixed = stranger;

	(void)state;
	assert_fault(result_from(&stranger).fault, TDX_FOREIGN_ROOT);
	mixed.root = platform.root;
	assert_fault(result_from(&mixed).fault, TDX_BAD_CHAIN);
	mixed.ca = platform.ca;
	assert_fault(result_from(&mixed).fault, TDX_BAD_CHAIN);
	mixed.ca = platform.signer; /* under the root, but not a CA */
	fake_party_init(&mixed.leaf, "Test PCK Certificate", &platform.signer, AT);
	assert_fault(result_from(&mixed).fault, TDX_BAD_CHAIN);
	fake_party_fini(&mixed.leaf);
	verifier.at = AT + 400 * FAKE_DAY;
	assert_fault(fault(), TDX_CERTIFICATE_TIME);
	verifier.root = tdx_verify_intel_root();
	assert_fault(fault(), TDX_FOREIGN_ROOT);
}

static enum tdx_fault fault_with_flipped_attribute(unsigned bit)
{
	uint8_t *byte = &parts.body[120 + bit / 8];

	return fault_with(byte, (uint8_t)(*byte ^ 1u << bit % 8));
}

static void every_attribute_is_required_allowed_or_refused(void **state)
{
	static const char *const invalid[] = {"attribute 0 allow", "attribute 64 allow", "attribute 28", "attribute allow",
		"attribute 9 allow\nattribute 9 refuse"};

	(void)state;
	for (unsigned bit = 0; bit < 8; bit++)
		assert_fault(fault_with_flipped_attribute(bit), TDX_DEBUG);
	for (unsigned bit = 8; bit < 64; bit++)
		assert_fault(fault_with_flipped_attribute(bit), bit == 27 || bit == 30 || bit == 31 ? TDX_OK : TDX_ATTRIBUTES);
	use_policy(POLICY "attribute 28 allow\nattribute 63 allow\nattribute 30 refuse\n");
	assert_fault(fault_with_flipped_attribute(28), TDX_OK);
	assert_fault(fault_with_flipped_attribute(63), TDX_OK);
	assert_fault(fault_with_flipped_attribute(30), TDX_ATTRIBUTES);
	use_policy(POLICY "attribute 29 require\n");
	assert_int_equal(result_from(&platform).wrong_attributes, 1u << 29);
	assert_fault(fault_with_flipped_attribute(29), TDX_OK);
	for (size_t i = 0; i < sizeof invalid / sizeof *invalid; i++) {
		struct tdx_policy_problem problem;

		tdx_policy_fini(&policy);
		assert_false(tdx_policy_parse(bytes_of_text(invalid[i]), &policy, &problem));
		assert_non_null(strstr(problem.text, "'attribute'"));
	}
}

static void a_service_td_needs_a_line_in_the_policy(void **state)
{
	(void)state;
	parts = fake_quote_of(5, report_data);
	assert_fault(fault_with(&parts.body[647], 1), TDX_SERVICE_TD);
	use_policy(POLICY "mrservicetd " REGISTER("44") "\nmrservicetd " REGISTER("55") "\n");
	assert_fault(fault(), TDX_OK);
	memset(parts.body + 600, 0x55, TDX_MEASUREMENT_SIZE);
	assert_fault(fault(), TDX_OK);
	assert_fault(fault_with(&parts.body[600], 0x44), TDX_SERVICE_TD);
}

static void refuses_signed_but_unwanted_content(void **state)
{
	(void)state;
	assert_fault(fault_with(&parts.body[120], 1), TDX_DEBUG);
	assert_fault(fault_with(&parts.qe_report[128], 0), TDX_FOREIGN_QE);
	assert_fault(fault_with(&parts.qe_report[256], 1), TDX_FOREIGN_QE);
	assert_fault(fault_with(&parts.qe_report[48], 0x17), TDX_FOREIGN_QE);
	assert_fault(fault_with(&parts.qe_report[16], 1), TDX_FOREIGN_QE);
	assert_fault(fault_with(&parts.body[583], 1), TDX_OTHER_REPORT_DATA);
	assert_fault(fault_with(&parts.body[136], 0), TDX_OTHER_MEASUREMENTS);
	for (size_t i = 0; i < 4; i++)
		assert_fault(fault_with(&parts.body[328 + 48 * i + 47], 0), i < 3 ? TDX_OTHER_MEASUREMENTS : TDX_OK);
	use_policy(POLICY "rtmr3 " REGISTER("00"));
	assert_fault(fault(), TDX_OTHER_MEASUREMENTS);
	use_policy(POLICY "rtmr3 " REGISTER("00") "\n" SET);
	assert_fault(fault(), TDX_OK);
}

static enum tdx_fault ticket_fault(int64_t issued, int64_t expires, const struct tdx_subject *presenter, int64_t extension)
{
	struct tdx_ticket ticket = {.issued = issued, .expires = expires};
	struct buffer encoded = {0};
	struct tdx_result result;

	tdx_ticket_report_data(&ticket, &(struct tdx_subject){{{1}}, {{2}}}, parts.body + 520);
	fake_quote_sign(&platform, &parts, &quote);
	ticket.quote = buffer_bytes(&quote);
	ticket.expires += extension;
	tdx_ticket_encode(&ticket, &encoded);
	result = tdx_verify_ticket(&verifier, buffer_bytes(&encoded), presenter);
	assert_int_equal(result.expires, ticket.expires);
	for (size_t size = 0; size < encoded.size; size++)
		assert_fault(tdx_verify_ticket(&verifier, bytes_of(encoded.data, size), presenter).fault, TDX_NOT_TICKET);
	buffer_fini(&encoded);
	return result.fault;
}

static void binds_a_ticket_to_its_peer_network_and_times(void **state)
{
	const struct tdx_subject owner = {{{1}}, {{2}}};

	(void)state;
	assert_fault(ticket_fault(AT + 60, AT + 60 + FAKE_DAY, &owner, 0), TDX_OK);
	assert_fault(ticket_fault(AT, AT + 60, &(struct tdx_subject){{{1}}, {{3}}}, 0), TDX_OTHER_REPORT_DATA);
	assert_fault(ticket_fault(AT, AT + 60, &(struct tdx_subject){{{3}}, {{2}}}, 0), TDX_OTHER_REPORT_DATA);
	assert_fault(ticket_fault(AT, AT + 60, &owner, 1), TDX_OTHER_REPORT_DATA);
	assert_fault(ticket_fault(AT, AT + FAKE_DAY + 1, &owner, 0), TDX_LIFETIME);
	assert_fault(ticket_fault(AT + 61, AT + 100, &owner, 0), TDX_EARLY);
	assert_fault(ticket_fault(AT - 60, AT, &owner, 0), TDX_EXPIRED);
}

static void refuses_revoked_certificates(void **state)
{
	(void)state;
	fake_crl(&platform.ca, FROM + 1, &platform.leaf, &files[EXTRA]);
	assert_fault(fault(), TDX_REVOKED);
	fake_crl(&platform.root, FROM + 1, &platform.ca, &files[EXTRA]);
	assert_fault(fault(), TDX_REVOKED);
	fake_crl(&platform.root, FROM + 1, &platform.signer, &files[EXTRA]);
	assert_fault(fault(), TDX_COLLATERAL_SIGNATURE);
}

static void make_file(size_t which, const struct fake_platform *author, int64_t from)
{
	if (which <= PCK_CRL)
		fake_crl(which == ROOT_CRL ? &author->root : &author->ca, from, NULL, &files[which]);
	else
		fake_document(&author->signer, from, which == TCB_INFO ? TDX_TCB_INFO : TDX_QE_IDENTITY, &files[which]);
}

static void needs_every_document_current_and_authentic(void **state)
{
	static const enum tdx_fault missing[] = {TDX_NO_CRL, TDX_NO_CRL, TDX_NO_QE_IDENTITY, TDX_NO_TCB_INFO};

	(void)state;
	for (size_t i = ROOT_CRL; i <= TCB_INFO; i++) {
		buffer_clear(&files[i]);
		assert_fault(fault(), missing[i]);
		make_file(i, &stranger, FROM);
		assert_fault(fault(), TDX_COLLATERAL_SIGNATURE);
		make_file(i, &platform, AT + 1);
		assert_fault(fault(), TDX_COLLATERAL_EARLY);
		make_file(i, &platform, AT - 30 * FAKE_DAY);
		assert_fault(fault(), TDX_COLLATERAL_EXPIRED);
		buffer_clear(&files[EXTRA]);
		buffer_append(&files[EXTRA], buffer_bytes(&files[i]));
		make_file(i, &platform, FROM);
		assert_fault(fault(), TDX_OK);
		buffer_clear(&files[EXTRA]);
	}
	assert_fault(fault_with(memmem(files[TCB_INFO].data, files[TCB_INFO].size, "Revoked", 7), 'r'),
		TDX_COLLATERAL_SIGNATURE);
	fake_document(&platform.leaf, FROM, TDX_TCB_INFO, &files[TCB_INFO]);
	assert_fault(fault(), TDX_COLLATERAL_SIGNATURE);
}

static void rates_the_platform_the_module_and_the_qe(void **state)
{
	(void)state;
	assert_fault(fault_with(&parts.body[15], 2), TDX_NO_TCB_LEVEL);
	assert_fault(fault_with(&parts.body[2], 4), TDX_TCB_STATUS);
	assert_fault(fault_with(&parts.body[0], 4), TDX_OK); /* only the module's identity rates SVN 0 */
	assert_fault(fault_with(&parts.body[0], 3), TDX_TCB_STATUS);
	assert_fault(fault_with(&parts.body[0], 1), TDX_NO_TCB_LEVEL);
	assert_fault(fault_with(&parts.body[1], 0), TDX_NO_TCB_LEVEL); /* the platform's levels now rate SVN 1 too */
	assert_fault(fault_with(&parts.body[1], 2), TDX_FOREIGN_MODULE);
	assert_fault(fault_with(&parts.body[64], 1), TDX_FOREIGN_MODULE);
	assert_fault(fault_with(&parts.qe_report[258], 3), TDX_TCB_STATUS);
	assert_fault(fault_with(&parts.qe_report[258], 1), TDX_NO_TCB_LEVEL);
	use_policy(POLICY "allow SWHardeningNeeded");
	parts.body[2] = 4;
	assert_fault(fault(), TDX_OK);
	assert_int_equal(result_from(&platform).status, TDX_SW_HARDENING_NEEDED);
	assert_fault(fault_with(&parts.body[0], 3), TDX_TCB_STATUS);
}

static void reads_policies_as_editors_save_them(void **state)
{
	static const struct {
		const char *text;
		size_t line;
	} invalid[] = {{"", 0}, {SET, 0}, {"\n\ncollateral none\n" FIRMWARE, 4}, {POLICY "rtmr2 " REGISTER("22"), 6},
		{POLICY "rtmr3 22", 6}, {POLICY "allow Revoked", 6}, {POLICY "lifetime 0", 6}, {POLICY "colateral x", 6},
		{"rtmr0 " REGISTER("20"), 1}};
	struct tdx_policy_problem problem;

	(void)state;
	use_policy("\xef\xbb\xbf# note\r  Collateral\t\"my files\" # note\r\nlifetime = 90m\r\n" SET);
	assert_string_equal(policy.collateral, "my files");
	assert_int_equal(policy.lifetime, 5400);
	for (size_t i = 0; i < sizeof invalid / sizeof invalid[0]; i++) {
		tdx_policy_fini(&policy);
		assert_false(tdx_policy_parse(bytes_of_text(invalid[i].text), &policy, &problem));
		assert_int_equal(problem.line, invalid[i].line);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(accepts_both_versions_and_padding, setup, teardown),
		cmocka_unit_test_setup_teardown(refuses_every_truncation, setup, teardown),
		cmocka_unit_test_setup_teardown(refuses_a_changed_bit_in_each_part, setup, teardown),
		cmocka_unit_test_setup_teardown(refuses_foreign_certificates, setup, teardown),
		cmocka_unit_test_setup_teardown(every_attribute_is_required_allowed_or_refused, setup, teardown),
		cmocka_unit_test_setup_teardown(a_service_td_needs_a_line_in_the_policy, setup, teardown),
		cmocka_unit_test_setup_teardown(refuses_signed_but_unwanted_content, setup, teardown),
		cmocka_unit_test_setup_teardown(binds_a_ticket_to_its_peer_network_and_times, setup, teardown),
		cmocka_unit_test_setup_teardown(refuses_revoked_certificates, setup, teardown),
		cmocka_unit_test_setup_teardown(needs_every_document_current_and_authentic, setup, teardown),
		cmocka_unit_test_setup_teardown(rates_the_platform_the_module_and_the_qe, setup, teardown),
		cmocka_unit_test_setup_teardown(reads_policies_as_editors_save_them, setup, teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
