/*
 * group_name.c - see group_name.h.
 */
#include "mesh/discovery/group_name.h"

#include <stdio.h>
#include <string.h>

struct group_name group_name_read(const char *listed)
{
	size_t kind = strcspn(listed, " "), name;

	if (listed[kind] == '\0')
		return (struct group_name){bytes_of_text("group"), bytes_of_text(listed), ""};
	name = strcspn(listed + kind + 1, " ");
	return (struct group_name){
		.kind = bytes_of(listed, kind),
		.name = bytes_of(listed + kind + 1, name),
		.types = listed[kind + 1 + name] == ' ' ? listed + kind + 1 + name + 1 : "",
	};
}

bool group_name_is_internal(const char *listed)
{
	struct bytes kind = group_name_read(listed).kind;

	return bytes_equal(kind, bytes_of_text("locks")) || bytes_equal(kind, bytes_of_text(REGISTRY_KIND));
}

const char *group_name_label(struct group_name name, char out[GROUP_LABEL_SIZE])
{
	if (bytes_equal(name.kind, bytes_of_text("locks")))
		snprintf(out, GROUP_LABEL_SIZE, "the lock group");
	else if (bytes_equal(name.kind, bytes_of_text(REGISTRY_KIND)))
		snprintf(out, GROUP_LABEL_SIZE, "the pool registry");
	else
		snprintf(out, GROUP_LABEL_SIZE, "%.*s '%.*s'", (int)name.kind.size, (const char *)name.kind.data,
			(int)name.name.size, (const char *)name.name.data);
	return out;
}

struct id group_name_key(const char *listed)
{
	struct group_name read = group_name_read(listed);
	struct id kind = id_hash(read.kind);

	return id_derive(&kind, read.name);
}

bool group_name_matches(const char *listed, const char *kind, const char *name, const char **types)
{
	struct group_name read = group_name_read(listed);

	*types = read.types;
	return bytes_equal(read.kind, bytes_of_text(kind)) && bytes_equal(read.name, bytes_of_text(name));
}

bool group_name_types_match(const char *types, const char *wanted)
{
	size_t size = strlen(wanted);

	return strncmp(types, wanted, size) == 0 && (types[size] == '\0' || types[size] == ' ');
}
