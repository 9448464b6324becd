/*
 * census_related.c - finds the other certificates of a host; see census.h.
 */
#include "mesh/access/census.h"

static bool is_named_for_users(const char *other, const char *name)
{
	size_t size = strlen(name);

	return strncmp(other, name, size) == 0 && (other[size] == '-' || other[size] == '.' || other[size] == '_') &&
		strncmp(other + size + 1, "user", strlen("user")) == 0;
}

static struct id key_of(const struct address *address)
{
	struct id key = {{0}};

	memcpy(key.byte, address->ip, sizeof address->ip);
	return key;
}

void census_related_serials(const struct census *census, const struct ca_records *records, const char *name,
	struct census_serials *out)
{
	struct id_table addresses = {0};

	memset(out, 0, sizeof *out);
	for (size_t i = 0; i < records->count; i++)
		out->has[records->record[i].serial] |= is_named_for_users(records->record[i].name, name);
	for (size_t i = 0; i < census->sightings.count; i++) {
		const struct census_sighting *seen = &census->sightings.item[i];
		struct id key = key_of(&seen->address);

		if (strcmp(seen->name, name) == 0 && !address_is_loopback(&seen->address) &&
			!address_is_wildcard(&seen->address))
			id_table_put(&addresses, &key, out);
	}
	for (size_t i = 0; i < census->sightings.count; i++) {
		const struct census_sighting *seen = &census->sightings.item[i];
		const struct host_certificate *reporter = seen->reporter->certificate;
		struct id key = key_of(&seen->address);
		bool is_inside = seen->is_client && address_is_loopback(&seen->address) && reporter &&
			strcmp(reporter->name, name) == 0;

		if (seen->serial <= HOST_SERIAL_MAX && (is_inside || id_table_get(&addresses, &key)))
			out->has[seen->serial] = true;
	}
	id_table_fini(&addresses);
}
