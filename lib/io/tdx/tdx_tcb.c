/*
 * tdx_tcb.c - see tdx_tcb.h. Values are looked up in the signed text itself, which is never modified.
 */
#include "io/tdx/tdx_tcb.h"

#include <stdio.h>
#include <time.h>

#include "core/wire/json_scan.h"
#include "io/tdx/tdx_json.h"

#define QE_ATTRIBUTES_SIZE 16
#define QE_SIGNER_SIZE 32

const char *tdx_status_name(enum tdx_status status)
{
	static const char *const names[] = {"UpToDate", "SWHardeningNeeded", "ConfigurationNeeded",
		"ConfigurationAndSWHardeningNeeded", "OutOfDate", "OutOfDateConfigurationNeeded", "Revoked", "Unknown"};

	ASSERT(status <= TDX_STATUS_UNKNOWN);
	return names[status];
}

enum tdx_status tdx_status_of(struct bytes name)
{
	enum tdx_status status = TDX_UP_TO_DATE;

	while (status < TDX_STATUS_UNKNOWN && !bytes_equal(name, bytes_of_text(tdx_status_name(status))))
		status++;
	return status;
}

static bool is_document(struct bytes json, const char *id, uint32_t version)
{
	uint32_t found;

	return bytes_equal(tdx_json_text(json, "id"), bytes_of_text(id)) && tdx_json_number(json, "version", &found) &&
		found == version;
}

bool tdx_document_parse(struct bytes json, struct tdx_document *out)
{
	*out = (struct tdx_document){.kind = TDX_OTHER_DOCUMENT};
	if (!tdx_time_parse(tdx_json_text(json, "issueDate"), &out->validity.from) ||
		!tdx_time_parse(tdx_json_text(json, "nextUpdate"), &out->validity.until))
		return false;
	if (is_document(json, "TD_QE", 2))
		out->kind = TDX_QE_IDENTITY;
	if (!is_document(json, "TDX", 3))
		return true;
	out->kind = TDX_TCB_INFO;
	return tdx_json_hex(json, "fmspc", out->fmspc, sizeof out->fmspc) &&
		tdx_json_hex(json, "pceId", out->pce_id, sizeof out->pce_id);
}

/* Compares `actual`, under the member NAMEMask, with the member NAME. */
static bool matches_masked(struct bytes object, const char *name, const uint8_t *actual, size_t size)
{
	uint8_t wanted[QE_ATTRIBUTES_SIZE], mask[QE_ATTRIBUTES_SIZE];
	char mask_name[32];

	ASSERT(size <= sizeof wanted);
	(void)snprintf(mask_name, sizeof mask_name, "%sMask", name);
	if (!tdx_json_hex(object, name, wanted, size) || !tdx_json_hex(object, mask_name, mask, size))
		return false;
	for (size_t i = 0; i < size; i++)
		if ((actual[i] & mask[i]) != (wanted[i] & mask[i]))
			return false;
	return true;
}

static bool has_signer(struct bytes object, const uint8_t *actual, size_t size)
{
	uint8_t wanted[TDX_MEASUREMENT_SIZE];

	ASSERT(size <= sizeof wanted);
	return tdx_json_hex(object, "mrsigner", wanted, size) && memcmp(wanted, actual, size) == 0;
}

static enum tdx_fault add_status(struct bytes level, unsigned *statuses)
{
	*statuses |= 1u << tdx_status_of(tdx_json_text(level, "tcbStatus"));
	return TDX_OK;
}

/* For the QE and the TDX module, whose levels have one SVN. */
static enum tdx_fault rate_svn(struct bytes identity, uint32_t svn, unsigned *statuses)
{
	struct bytes levels = tdx_json_member(identity, "tcbLevels"), level;
	uint32_t needed;

	while (json_next_element(&levels, &level) && tdx_json_number(tdx_json_member(level, "tcb"), "isvsvn", &needed))
		if (svn >= needed)
			return add_status(level, statuses);
	return TDX_NO_TCB_LEVEL;
}

/* Clears *is_reached if an SVN from index `first` on is too low. Returns false if the list is invalid. */
static bool compare_svns(struct bytes components, const uint8_t svn[TDX_SVN_COUNT], size_t first, bool *is_reached)
{
	struct bytes component;

	for (size_t i = 0; i < TDX_SVN_COUNT; i++) {
		uint32_t needed;

		if (!json_next_element(&components, &component) || !tdx_json_number(component, "svn", &needed))
			return false;
		if (i >= first && svn[i] < needed)
			*is_reached = false;
	}
	return !json_next_element(&components, &component);
}

static bool is_module(struct bytes identity, const struct tdx_quote *quote)
{
	return has_signer(identity, quote->body + TDX_BODY_MODULE_SIGNER, TDX_MEASUREMENT_SIZE) &&
		matches_masked(identity, "attributes", quote->body + TDX_BODY_MODULE_ATTRIBUTES, TDX_ATTRIBUTES_SIZE);
}

/* SVN 1 of the body is the module's major version, and SVN 0 its security version. */
static enum tdx_fault rate_module(struct bytes tcb_info, const struct tdx_quote *quote, unsigned *statuses)
{
	struct bytes identities = tdx_json_member(tcb_info, "tdxModuleIdentities"), identity;
	const uint8_t *svn = quote->body + TDX_BODY_SVNS;
	char id[8];

	if (svn[1] == 0)
		return is_module(tdx_json_member(tcb_info, "tdxModule"), quote) ? TDX_OK : TDX_FOREIGN_MODULE;
	(void)snprintf(id, sizeof id, "TDX_%02X", svn[1]);
	while (json_next_element(&identities, &identity))
		if (bytes_equal(tdx_json_text(identity, "id"), bytes_of_text(id)) && is_module(identity, quote))
			return rate_svn(identity, svn[0], statuses);
	return TDX_FOREIGN_MODULE;
}

enum tdx_fault tdx_tcb_rate_platform(struct bytes tcb_info, const struct tdx_quote *quote, const struct tdx_platform *platform,
	unsigned *statuses)
{
	struct bytes levels = tdx_json_member(tcb_info, "tcbLevels"), level;
	const uint8_t *svn = quote->body + TDX_BODY_SVNS;

	while (json_next_element(&levels, &level)) {
		struct bytes tcb = tdx_json_member(level, "tcb");
		bool is_reached = true;
		uint32_t pce_svn;

		if (!tdx_json_number(tcb, "pcesvn", &pce_svn) ||
			!compare_svns(tdx_json_member(tcb, "sgxtcbcomponents"), platform->svn, 0, &is_reached) ||
			!compare_svns(tdx_json_member(tcb, "tdxtcbcomponents"), svn, svn[1] == 0 ? 0 : 2, &is_reached))
			break;
		if (is_reached && platform->pce_svn >= pce_svn) {
			add_status(level, statuses);
			return rate_module(tcb_info, quote, statuses);
		}
	}
	return TDX_NO_TCB_LEVEL;
}

enum tdx_fault tdx_tcb_rate_qe(struct bytes qe_identity, const struct tdx_quote *quote, unsigned *statuses)
{
	const uint8_t *report = quote->qe_report;
	uint32_t product;

	if (!has_signer(qe_identity, report + TDX_QE_SIGNER, QE_SIGNER_SIZE) ||
		!tdx_json_number(qe_identity, "isvprodid", &product) ||
		product != tdx_quote_number(report + TDX_QE_PRODUCT, 2) ||
		!matches_masked(qe_identity, "miscselect", report + TDX_QE_MISCSELECT, 4) ||
		!matches_masked(qe_identity, "attributes", report + TDX_QE_ATTRIBUTES, QE_ATTRIBUTES_SIZE))
		return TDX_FOREIGN_QE;
	return rate_svn(qe_identity, tdx_quote_number(report + TDX_QE_SVN, 2), statuses);
}

bool tdx_time_parse(struct bytes text, int64_t *out)
{
	char copy[] = "0000-00-00T00:00:00Z", again[sizeof copy];
	struct tm parts = {0};

	if (text.size != strlen("0000-00-00") && text.size != strlen(copy))
		return false;
	memcpy(copy, text.data, text.size);
	if (!strptime(copy, TDX_TIME_FORMAT, &parts))
		return false;
	*out = timegm(&parts);
	/* timegm moves a day that does not exist into the next month. */
	return *out >= 0 && strftime(again, sizeof again, TDX_TIME_FORMAT, &parts) > 0 && strcmp(again, copy) == 0;
}
