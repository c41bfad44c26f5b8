/* libgurt, and the names of classes. */
#include <gurt/hash.h>

#include "check.h"

struct record {
	d_list_t link;
	int      key;
	int      references;
	bool     is_freed;
};

#define RECORD(pointer) container_of(pointer, struct record, link)

static bool
has_key(struct d_hash_table *table, d_list_t *link, const void *key, unsigned int size)
{
	return memcmp(&RECORD(link)->key, key, size) == 0;
}

static void
addref(struct d_hash_table *table, d_list_t *link)
{
	RECORD(link)->references++;
}

static bool
decref(struct d_hash_table *table, d_list_t *link)
{
	return --RECORD(link)->references == 0;
}

static void
mark_freed(struct d_hash_table *table, d_list_t *link)
{
	RECORD(link)->is_freed = true;
}

TEST(hash_table_frees_a_record_with_its_last_reference)
{
	d_hash_table_ops_t   ops = {.hop_key_cmp = has_key, .hop_rec_addref = addref, .hop_rec_decref = decref, .hop_rec_free = mark_freed};
	struct record        record = {.key = 7, .references = 1};
	struct d_hash_table *table;
	char                 name[MAX_OBJ_CLASS_NAME_LEN];

	OK(d_hash_table_create(D_HASH_FT_EPHEMERAL | D_HASH_FT_LRU, 4, NULL, &ops, &table));
	OK(d_hash_rec_insert(table, &record.key, sizeof(int), &record.link, true));
	EQUAL(d_hash_rec_insert(table, &record.key, sizeof(int), &record.link, true), -DER_EXIST);
	HOLDS(d_hash_rec_find(table, &(int){7}, sizeof(int)) == &record.link && d_hash_rec_find(table, &(int){8}, sizeof(int)) == NULL);
	d_hash_rec_decref(table, &record.link);
	EQUAL(d_hash_table_destroy(table, false), -DER_BUSY);
	d_hash_rec_decref(table, d_hash_rec_first(table));
	HOLDS(record.is_freed && d_hash_rec_unlinked(&record.link));
	OK(d_hash_table_destroy(table, false));

	EQUAL(daos_oclass_name2id("EC_4P2GX"), OC_EC_4P2GX);
	OK(daos_oclass_id2name(OC_RP_2G1 + 4, name));
	OK(strcmp(name, "RP_2G5"));
}

static int
add_key(d_list_t *link, void *sum)
{
	*(int *)sum += RECORD(link)->key;
	return 0;
}

TEST(hash_table_holds_a_reference_to_each_record)
{
	d_hash_table_ops_t  ops = {.hop_key_cmp = has_key, .hop_rec_addref = addref, .hop_rec_decref = decref, .hop_rec_free = mark_freed};
	struct record       records[] = {{.key = 1}, {.key = 2}, {.key = 4}};
	struct d_hash_table table;
	int                 sum = 0;

	OK(d_hash_table_create_inplace(0, 1, NULL, &ops, &table));
	for (size_t i = 0; i < ARRAY_SIZE(records); i++)
		HOLDS(d_hash_rec_find_insert(&table, &records[i].key, sizeof(int), &records[i].link) == &records[i].link);
	OK(d_hash_table_traverse(&table, add_key, &sum));
	EQUAL(sum, 7);
	d_hash_rec_addref(&table, &records[0].link);
	HOLDS(d_hash_rec_delete_at(&table, &records[0].link) && !records[0].is_freed);
	HOLDS(d_hash_rec_delete(&table, &(int){2}, sizeof(int)) && records[1].is_freed && !d_hash_rec_delete(&table, &(int){2}, sizeof(int)));
	OK(d_hash_table_destroy_inplace(&table, true));
	HOLDS(records[2].is_freed);
}

static void
log_at(int priority, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	d_vlog(priority, format, arguments);
	va_end(arguments);
}

TEST(helpers_convert_allocate_and_log)
{
	d_rank_list_t  *ranks = daos_rank_list_parse("4:,17", ":,"), *first = d_rank_list_alloc(3);
	char           *zeros = d_calloc(2, 2), *grown = d_realloc(strcpy(d_malloc(2), "a"), 4), *cut = d_strndup("abc", 2);
	char            text[16] = {0};
	FILE           *saved = stderr;
	struct timespec start;
	bool            is_set = true;

	HOLDS(ranks->rl_nr == 2 && ranks->rl_ranks[1] == 17 && first->rl_ranks[2] == 2 && daos_rank_list_parse("1,x", ",") == NULL);
	HOLDS(zeros[3] == 0 && strcmp(grown, "a") == 0 && strcmp(cut, "ab") == 0);
	EQUAL(d_getenv_bool("SWITCH", &is_set), -DER_NONEXIST);
	HOLDS(d_setenv("SWITCH", "0", 1) == 0 && d_getenv_bool("SWITCH", &is_set) == 0 && !is_set);
	EQUAL(d_hash_string_u32("ab", 2), (5381 * 33 + 'a') * 33 + 'b');
	EQUAL(d_hash_murmur64((const unsigned char *)"123456789", 9, 7), 0xab798b09e7fcf5b3);
	HOLDS(d_hlc2timespec(0, &start) == 0 && start.tv_sec == 1609459200);
	HOLDS(daos_der2errno(-DER_NONEXIST) == ENOENT && d_errno2der(ENOENT) == -DER_NONEXIST && d_errno2der(EDOM) == -DER_MISC);
	HOLDS(strcmp(d_errdesc(0), "success") == 0 && !d_should_fail(NULL));
	HOLDS(daos_label_is_valid("a-1.b") && !daos_label_is_valid("a b") && !daos_label_is_valid("01234567-89ab-cdef-0123-456789abcdef"));
	HOLDS(daos_oclass_names_list(7, text) > 3 * daos_oclass_nr(0) && daos_oclass_nr(0) > 100 && strcmp(text, "S1, S2") == 0);
	stderr = fmemopen(text, sizeof(text), "w");
	log_at(DLOG_INFO, "hidden");
	log_at(DLOG_WARN, "shown %d", 1);
	d_log_sync();
	is_set = strcmp(text, "shown 1") == 0;
	fclose(stderr);
	stderr = saved;
	HOLDS(is_set);
	d_rank_list_free(ranks);
	d_rank_list_free(first);
	d_free(zeros);
	d_free(grown);
	d_free(cut);
}
