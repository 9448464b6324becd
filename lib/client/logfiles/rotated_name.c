/* rotated_name.c - see rotated_name.h. */
#include "client/logfiles/rotated_name.h"

#include <string.h>
#include <strings.h>

#include "core/base/memory.h"

#define DIGITS "0123456789"
#define SEPARATORS ".-_"
#define DATE_DIGITS_MIN 6 /* with fewer, as in worker-2.log, the name is that of another log */

const char *rotated_name_base(const char *path)
{
	const char *slash = strrchr(path, '/');

	return slash ? slash + 1 : path;
}

const char *rotated_name_extension(const char *path)
{
	const char *dot = strrchr(rotated_name_base(path), '.');

	return dot ? dot : path + strlen(path);
}

bool rotated_name_shares_directory(const char *a, const char *b)
{
	size_t size = (size_t)(rotated_name_base(a) - a);

	return strncmp(a, b, size) == 0 && !strchr(b + size, '/');
}

bool rotated_name_differs_in_digits(const char *a, const char *b)
{
	for (;; a++, b++) {
		size_t a_digits = strspn(a, DIGITS), b_digits = strspn(b, DIGITS);

		a += a_digits;
		b += b_digits;
		a += strcmp(a, ".gz") == 0 ? strlen(a) : 0;
		b += strcmp(b, ".gz") == 0 ? strlen(b) : 0;
		if ((a_digits == 0) != (b_digits == 0) || *a != *b)
			return false;
		if (*a == '\0')
			return true;
	}
}

bool rotated_name_shares_olddir(const char *a, const char *b)
{
	const char *year = strstr(a, "/20");

	return rotated_name_shares_directory(a, b) ||
		(year && strncmp(a, b, (size_t)(year - a) + strlen("/20")) == 0 && rotated_name_differs_in_digits(a, b));
}

struct bytes rotated_name_olddir_prefix(const char *path)
{
	const char *year = strstr(path, "/20");

	return bytes_of(path, (size_t)((year ? year + 1 : rotated_name_base(path)) - path));
}

static bool adds_backup_word(const char *text, const char *original)
{
	static const char *const word[] = {"~", "backup", "bak", "copy", "Copy", "old", "orig", "save"};

	for (size_t i = 0; i < sizeof word / sizeof word[0]; i++)
		if (strstr(text, word[i]) && !strstr(original, word[i]))
			return true;
	return false;
}

bool rotated_name_has_backup_word(const char *path)
{
	return adds_backup_word(rotated_name_base(path), "");
}

bool rotated_name_is_backup(const char *path, const char *origin)
{
	size_t stem = (size_t)(rotated_name_extension(origin) - origin);

	return strncmp(path, origin, stem) == 0 && strchr(SEPARATORS " ~", path[stem]) && !strchr(path + stem, '/') &&
		adds_backup_word(path + stem, origin + stem);
}

bool rotated_name_is_compressed(const char *path)
{
	static const char *const suffix[] = {".gz", ".bz2", ".xz", ".zst", ".lz4", ".zip", ".Z", ".lzma", ".lz", ".lzo", ".br",
		".7z", ".zstd"};

	for (size_t i = 0; i < sizeof suffix / sizeof suffix[0]; i++)
		if (strcmp(rotated_name_extension(path), suffix[i]) == 0)
			return true;
	return false;
}

bool rotated_name_is_gzip(const char *path)
{
	return strcmp(rotated_name_extension(path), ".gz") == 0;
}

/* Returns the size of the month's name at the start of `text`, or 0. */
static size_t month_size(const char *text)
{
	for (const char *month = "JanFebMarAprMayJunJulAugSepOctNovDec"; *month; month += 3)
		if (strncmp(text, month, 3) == 0)
			return 3;
	return 0;
}

static bool is_number_or_date(const char *text, size_t size)
{
	size_t digits = 0;

	if (size < 2 || !strchr(SEPARATORS, text[0]) || !(strchr(DIGITS, text[1]) || month_size(text + 1) > 0))
		return false;
	for (size_t i = 0; i < size; i++) {
		if (month_size(text + i) > 0)
			i += month_size(text + i) - 1;
		else if (!strchr(DIGITS SEPARATORS "TZ:+", text[i]))
			return false;
		digits += strchr(DIGITS, text[i]) != NULL;
	}
	return digits >= DATE_DIGITS_MIN || (text[0] == '.' && digits == size - 1);
}

char *rotated_name_origin(const char *path, size_t n)
{
	char *origin = memory_copy_text(path), *name = origin + (rotated_name_base(path) - path);

	if (rotated_name_is_compressed(name))
		*strrchr(name, '.') = '\0';
	char *end = name + strlen(name), *extension = strrchr(name, '.');
	if (extension && !strchr(DIGITS, end[-1]) && !(end[-1] == 'Z' && strchr(DIGITS, end[-2])))
		end = extension;
	if (strcmp(end, ".old") == 0 || strcmp(end, ".bak") == 0)
		*end = '\0';
	for (char *at = end; at > name; at--) {
		if (is_number_or_date(at, (size_t)(end - at)) && n-- == 0) {
			memmove(at, end, strlen(end) + 1);
			return origin;
		}
	}
	memory_free(origin);
	return NULL;
}

bool rotated_name_derives(const char *path, const char *origin)
{
	const char *name = rotated_name_base(path), *base = rotated_name_base(origin), *extension = strrchr(base, '.');
	size_t size = strlen(name), base_size = strlen(base), stem = extension ? (size_t)(extension - base) : base_size;

	if (size <= base_size || strncmp(name, base, stem) != 0)
		return false;
	if (strncmp(name, base, base_size) == 0 && (name[base_size] == '.' || (extension && strchr("-_~", name[base_size]))))
		return true;
	if (rotated_name_is_gzip(name) && !rotated_name_is_gzip(base))
		size -= strlen(".gz");
	return size > base_size && is_number_or_date(name + stem, size - base_size) &&
		strncmp(name + stem + size - base_size, base + stem, base_size - stem) == 0;
}

static void add_source(struct buffer *out, struct bytes stem, struct bytes extension)
{
	buffer_append(out, stem);
	buffer_append(out, extension);
	buffer_append(out, bytes_of("", 1));
}

/* Each form of rotated_name_derives keeps the name up to a separator, and then nothing, or an extension. */
void rotated_name_list_sources(const char *path, struct buffer *out)
{
	const char *name = rotated_name_base(path), *last = rotated_name_extension(name);
	const char *inner = rotated_name_is_gzip(name) ? memrchr(name, '.', (size_t)(last - name)) : NULL;

	for (const char *at = name; *(at += strcspn(at, SEPARATORS "~")) != '\0'; at++) {
		struct bytes stem = bytes_of(name, (size_t)(at - name));

		add_source(out, stem, bytes_of_text(""));
		if (at < last && *last != '\0')
			add_source(out, stem, bytes_of_text(last));
		if (inner && at < inner)
			add_source(out, stem, bytes_of(inner, (size_t)(last - inner)));
	}
}

bool rotated_name_is_plain(const char *path, const char *origin)
{
	size_t size = strlen(origin);
	size_t end = rotated_name_is_compressed(path) ? (size_t)(rotated_name_extension(path) - path) : strlen(path);

	return end > size && strncmp(path, origin, size) == 0 && is_number_or_date(path + size, end - size);
}

bool rotated_name_is_ambiguous(const char *path, const char *origin)
{
	return strlen(path) - strlen(origin) - 1 < DATE_DIGITS_MIN &&
		strcmp(rotated_name_extension(path), rotated_name_extension(origin)) == 0;
}

bool rotated_name_has_port(const char *path, const char *origin)
{
	unsigned number = rotated_name_number(path, origin);

	return rotated_name_is_ambiguous(path, origin) &&
		(number == 80 || number == 443 || strlen(path) - strlen(origin) > strlen(".999"));
}

unsigned rotated_name_number(const char *path, const char *origin)
{
	const char *name = rotated_name_base(path), *base = rotated_name_base(origin);
	size_t stem = strncmp(name, base, strlen(base)) == 0 ? strlen(base) : (size_t)(rotated_name_extension(base) - base);
	unsigned number = 0;

	if (strncmp(name, base, stem) != 0 || name[stem] != '.')
		return 0;
	for (name += stem + 1; *name && strchr(DIGITS, *name) && number < 100; name++)
		number = number * 10 + (unsigned)(*name - '0');
	return !*name || (*name == '.' && !strchr(DIGITS, name[1])) ? number : 0;
}

unsigned rotated_name_day(const char *path, const char *origin)
{
	const char *name = rotated_name_base(path), *base = rotated_name_base(origin);
	unsigned date = 0;

	for (; *base && *name == *base; base++)
		name++;
	for (; *name && date < 10000000; name++)
		date = strchr(DIGITS, *name) ? date * 10 + (unsigned)(*name - '0') : date;
	unsigned month = date / 100 % 100, year = date / 10000 - (month < 3); /* from March on, so a leap day comes last */
	if (date / 1000000 != 20 || month < 1 || month > 12)
		return 0;
	return year * 365 + year / 4 + (153 * ((month + 9) % 12) + 2) / 5 + date % 100;
}

bool rotated_name_is_in_archive(const char *path)
{
	static const char *const word[] = {"old", "archiv", "backup", "bak", "hist", "rotat"};

	for (size_t at = (size_t)(rotated_name_base(path) - path); at > 2 && path[at - 2] != '/'; at--)
		for (size_t i = 0; i < sizeof word / sizeof word[0]; i++)
			if (strchr(SEPARATORS "/", path[at - 3]) && strncasecmp(path + at - 2, word[i], strlen(word[i])) == 0)
				return true;
	return false;
}

int rotated_name_compare(const char *a, const char *b)
{
	size_t at = 0;

	while (a[at] && a[at] == b[at])
		at++;
	while (at > 0 && strchr(DIGITS, a[at - 1]))
		at--;
	size_t a_digits = strspn(a + at, DIGITS), b_digits = strspn(b + at, DIGITS);
	if (at == 0 || a[at - 1] != '.' || a_digits > 3 || b_digits > 3)
		return strcmp(a, b);
	return a_digits == b_digits ? strcmp(b, a) : a_digits > b_digits ? -1 : 1;
}
