/* text_set.c - see text_set.h. */
#include "client/logfiles/text_set.h"

size_t text_set_find(const struct text_set *set, const char *text)
{
	uint64_t key = slot_index_text_key(text);
	size_t slot = slot_index_next(&set->index, key, 0);

	while (slot != SIZE_MAX && strcmp(set->text[slot], text) != 0)
		slot = slot_index_next(&set->index, key, slot + 1);
	return slot;
}

bool text_set_add(struct text_set *set, char *text)
{
	if (text_set_find(set, text) != SIZE_MAX) {
		memory_free(text);
		return false;
	}
	if (set->count == set->capacity) {
		set->text = memory_grow(set->text, &set->capacity, set->count + 1, sizeof *set->text);
		slot_index_reset(&set->index, set->capacity);
		for (size_t i = 0; i < set->count; i++)
			slot_index_add(&set->index, slot_index_text_key(set->text[i]), i);
	}
	slot_index_add(&set->index, slot_index_text_key(text), set->count);
	set->text[set->count++] = text;
	return true;
}

void text_set_fini(struct text_set *set)
{
	for (size_t i = 0; i < set->count; i++)
		memory_free(set->text[i]);
	memory_free(set->text);
	slot_index_fini(&set->index);
	*set = (struct text_set){0};
}
