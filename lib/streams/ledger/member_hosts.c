/* member_hosts.c - see member_hosts.h. */
#include "streams/ledger/member_hosts.h"

#include <stdio.h>
#include <string.h>

#include "core/base/text.h"
#include "core/wire/limits.h"
#include "mesh/discovery/card.h"

#define HEAD_SIZE 9
#define SEPARATOR ", "
#define MORE "..."

static bool is_host(struct bytes name)
{
	return name.size <= ENTRY_HOST_MAX && card_is_name(name);
}

static bool take_item(struct bytes *rest, uint64_t *key, struct bytes *name)
{
	if (rest->size < HEAD_SIZE || rest->size - HEAD_SIZE < rest->data[HEAD_SIZE - 1])
		return false;
	*key = bytes_get_be64(rest->data);
	*name = bytes_of(rest->data + HEAD_SIZE, rest->data[HEAD_SIZE - 1]);
	*rest = bytes_of(name->data + name->size, rest->size - HEAD_SIZE - name->size);
	return true;
}

void member_hosts_put(struct buffer *hosts, uint64_t key, struct bytes name)
{
	if (!is_host(name) || hosts->size + HEAD_SIZE + name.size > MEMBER_HOSTS_MAX)
		return;
	bytes_put_be64(buffer_extend(hosts, sizeof key), key);
	*buffer_extend(hosts, 1) = (uint8_t)name.size;
	buffer_append(hosts, name);
}

struct bytes member_hosts_find(struct bytes hosts, uint64_t key)
{
	struct bytes name;

	for (uint64_t found; take_item(&hosts, &found, &name);)
		if (found == key)
			return name;
	return bytes_of(NULL, 0);
}

bool member_hosts_are_valid(struct bytes hosts)
{
	bool is_valid = hosts.size <= MEMBER_HOSTS_MAX;
	struct bytes name;

	for (uint64_t key; is_valid && take_item(&hosts, &key, &name);)
		is_valid = is_host(name);
	return is_valid && hosts.size == 0;
}

static bool is_listed(const char *list, struct bytes name)
{
	for (const char *end; (end = strstr(list, SEPARATOR)) != NULL; list = end + strlen(SEPARATOR))
		if (bytes_equal(bytes_of(list, (size_t)(end - list)), name))
			return true;
	return text_is(name, list);
}

void host_list_add(char list[HOST_LIST_SIZE], struct bytes name)
{
	size_t used = strlen(list);

	if (name.size == 0 || is_listed(list, name) || text_ends_with(bytes_of_text(list), SEPARATOR MORE))
		return;
	if (used + strlen(SEPARATOR) + name.size + sizeof SEPARATOR MORE > HOST_LIST_SIZE)
		name = bytes_of_text(MORE);
	(void)snprintf(list + used, HOST_LIST_SIZE - used, "%s%.*s", used > 0 ? SEPARATOR : "", (int)name.size, name.data);
}
