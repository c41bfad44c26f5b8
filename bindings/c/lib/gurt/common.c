/* Memory, the environment, rank lists, hash functions and clock values. */
#include <gurt/common.h>

/* Hybrid logical clocks count sixteenths of a nanosecond from 2021-01-01; the low bits are the logical part. */
#define HLC_TICKS_PER_NSEC 16
#define HLC_START_SEC      1609459200ULL
#define HLC_LOGICAL_MASK   0x3ffffULL

void *
d_malloc(size_t size)
{
	return malloc(size);
}

void *
d_calloc(size_t count, size_t size)
{
	return calloc(count, size);
}

void *
d_realloc(void *ptr, size_t size)
{
	return realloc(ptr, size);
}

char *
d_strndup(const char *s, size_t n)
{
	return strndup(s, n);
}

void
d_free(void *ptr)
{
	free(ptr);
}

int
d_setenv(const char *name, const char *value, int overwrite)
{
	return setenv(name, value, overwrite);
}

int
d_getenv_bool(const char *name, bool *value)
{
	const char *text;
	char       *end;

	if (name == NULL || value == NULL)
		return -DER_INVAL;
	text = getenv(name);
	if (text == NULL)
		return -DER_NONEXIST;
	*value = strtol(text, &end, 10) != 0 || end == text || *end != '\0';
	return 0;
}

d_rank_list_t *
d_rank_list_alloc(uint32_t size)
{
	d_rank_list_t *list = malloc(sizeof(*list));

	if (list == NULL)
		return NULL;
	*list = (d_rank_list_t){.rl_ranks = calloc(MAX(size, 1), sizeof(d_rank_t)), .rl_nr = size};
	if (list->rl_ranks == NULL) {
		free(list);
		return NULL;
	}
	for (uint32_t i = 0; i < size; i++)
		list->rl_ranks[i] = i;
	return list;
}

void
d_rank_list_free(d_rank_list_t *list)
{
	if (list != NULL)
		free(list->rl_ranks);
	free(list);
}

uint32_t
d_hash_string_u32(const char *string, unsigned int len)
{
	uint32_t hash = 5381;

	for (unsigned int i = 0; i < len; i++)
		hash = hash * 33 + (unsigned char)string[i];
	return hash;
}

uint64_t
d_hash_murmur64(const unsigned char *key, unsigned int key_len, unsigned int seed)
{
	const uint64_t multiplier = 0xc6a4a7935bd1e995ULL;
	const int      shift      = 47;
	uint64_t       hash       = seed ^ (key_len * multiplier);
	uint64_t       word;

	for (; key_len >= sizeof(word); key += sizeof(word), key_len -= sizeof(word)) {
		memcpy(&word, key, sizeof(word));
		word *= multiplier;
		hash = (hash ^ ((word ^ (word >> shift)) * multiplier)) * multiplier;
	}
	if (key_len > 0) {
		word = 0;
		memcpy(&word, key, key_len);
		hash = (hash ^ word) * multiplier;
	}
	hash = (hash ^ (hash >> shift)) * multiplier;
	return hash ^ (hash >> shift);
}

int
d_hlc2timespec(uint64_t hlc, struct timespec *ts)
{
	uint64_t nsec = (hlc & ~HLC_LOGICAL_MASK) / HLC_TICKS_PER_NSEC;

	if (ts == NULL)
		return -DER_INVAL;
	*ts = (struct timespec){.tv_sec = HLC_START_SEC + nsec / NSEC_PER_SEC, .tv_nsec = nsec % NSEC_PER_SEC};
	return 0;
}
