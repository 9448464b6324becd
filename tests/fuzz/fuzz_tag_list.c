/*
 * fuzz_tag_list.c - any bytes as a tag file. A list that is accepted has only tags that a node can advertise.
 */
#include "program/options/tag_list.h"
#include "core/base/check.h"
#include "node/node.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char problem[TAG_LIST_PROBLEM_SIZE] = "";
	struct word_list tags = {0};
	bool is_valid = tag_list_parse(bytes_of(data, size), &tags, problem);
	struct id id;

	ASSERT(is_valid == (problem[0] == '\0'));
	ASSERT((size_t)tags.count < NODE_LISTED_MAX);
	for (int i = 0; is_valid && i < tags.count; i++)
		ASSERT(card_is_name(bytes_of_text(tags.word[i])) && id_from_text(tags.word[i], &id) == OK);
	words_fini(&tags);
	return 0;
}
