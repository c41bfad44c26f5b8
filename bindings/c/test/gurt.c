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
