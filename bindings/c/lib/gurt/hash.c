/*
 * A chained hash table of records that the caller owns and counts references of. The table holds one reference to each record, unless it
 * is D_HASH_FT_EPHEMERAL: then a record leaves it with its last reference. One mutex serves every kind of locking that can be asked for.
 */
#include <gurt/hash.h>

#define BITS_MAX 28

static void
lock(struct d_hash_table *table)
{
	if (!(table->ht_feats & D_HASH_FT_NOLOCK))
		pthread_mutex_lock(&table->ht_lock.mutex);
}

static void
unlock(struct d_hash_table *table)
{
	if (!(table->ht_feats & D_HASH_FT_NOLOCK))
		pthread_mutex_unlock(&table->ht_lock.mutex);
}

static d_list_t *
bucket_of(struct d_hash_table *table, const void *key, unsigned int ksize)
{
	uint32_t hash = table->ht_ops->hop_key_hash ? table->ht_ops->hop_key_hash(table, key, ksize) : d_hash_string_u32(key, ksize);

	return &table->ht_buckets[hash & ((1u << table->ht_bits) - 1)].hb_head;
}

static d_list_t *
search(struct d_hash_table *table, d_list_t *bucket, const void *key, unsigned int ksize)
{
	d_list_t *link;

	d_list_for_each(link, bucket) {
		if (!table->ht_ops->hop_key_cmp(table, link, key, ksize))
			continue;
		if (table->ht_feats & D_HASH_FT_LRU)
			d_list_move(link, bucket);
		return link;
	}
	return NULL;
}

static void
addref(struct d_hash_table *table, d_list_t *link)
{
	if (table->ht_ops->hop_rec_addref != NULL)
		table->ht_ops->hop_rec_addref(table, link);
}

/* True if that was the last reference. */
static bool
decref(struct d_hash_table *table, d_list_t *link)
{
	return table->ht_ops->hop_rec_decref != NULL && table->ht_ops->hop_rec_decref(table, link);
}

static void
insert(struct d_hash_table *table, d_list_t *bucket, d_list_t *link)
{
	d_list_add(link, bucket);
	if (!(table->ht_feats & D_HASH_FT_EPHEMERAL))
		addref(table, link);
}

/* The callback may use the table. */
static void
unlock_and_free(struct d_hash_table *table, d_list_t *link, bool is_unreferenced)
{
	unlock(table);
	if (is_unreferenced && table->ht_ops->hop_rec_free != NULL)
		table->ht_ops->hop_rec_free(table, link);
}

static bool
delete_and_unlock(struct d_hash_table *table, d_list_t *link)
{
	bool is_linked = link != NULL && !d_list_empty(link);

	if (is_linked)
		d_list_del_init(link);
	unlock_and_free(table, link, is_linked && !(table->ht_feats & D_HASH_FT_EPHEMERAL) && decref(table, link));
	return is_linked;
}

int
d_hash_table_create_inplace(uint32_t feats, uint32_t bits, void *priv, d_hash_table_ops_t *hops, struct d_hash_table *table)
{
	if (table == NULL || hops == NULL || hops->hop_key_cmp == NULL || bits > BITS_MAX)
		return -DER_INVAL;
	*table            = (struct d_hash_table){.ht_bits = bits, .ht_feats = feats, .ht_priv = priv, .ht_ops = hops};
	table->ht_buckets = calloc(1u << bits, sizeof(*table->ht_buckets));
	if (table->ht_buckets == NULL)
		return -DER_NOMEM;
	for (uint32_t i = 0; i < 1u << bits; i++)
		D_INIT_LIST_HEAD(&table->ht_buckets[i].hb_head);
	pthread_mutex_init(&table->ht_lock.mutex, NULL);
	return 0;
}

int
d_hash_table_create(uint32_t feats, uint32_t bits, void *priv, d_hash_table_ops_t *hops, struct d_hash_table **table)
{
	int rc;

	if (table == NULL)
		return -DER_INVAL;
	*table = malloc(sizeof(**table));
	rc     = *table ? d_hash_table_create_inplace(feats, bits, priv, hops, *table) : -DER_NOMEM;
	if (rc != 0)
		D_FREE(*table);
	return rc;
}

int
d_hash_table_destroy_inplace(struct d_hash_table *table, bool force)
{
	if (table == NULL)
		return -DER_INVAL;
	if (!force && d_hash_rec_first(table) != NULL)
		return -DER_BUSY;
	for (uint32_t i = 0; i < 1u << table->ht_bits; i++) {
		while (!d_list_empty(&table->ht_buckets[i].hb_head))
			d_hash_rec_delete_at(table, table->ht_buckets[i].hb_head.next);
	}
	pthread_mutex_destroy(&table->ht_lock.mutex);
	D_FREE(table->ht_buckets);
	return 0;
}

int
d_hash_table_destroy(struct d_hash_table *table, bool force)
{
	int rc = d_hash_table_destroy_inplace(table, force);

	if (rc == 0)
		free(table);
	return rc;
}

int
d_hash_table_traverse(struct d_hash_table *table, d_hash_traverse_cb_t cb, void *arg)
{
	d_list_t *link, *next;
	int       rc = 0;

	if (table == NULL || cb == NULL)
		return -DER_INVAL;
	lock(table);
	for (uint32_t i = 0; i < 1u << table->ht_bits && rc == 0; i++) {
		d_list_for_each_safe(link, next, &table->ht_buckets[i].hb_head) {
			if ((rc = cb(link, arg)) != 0)
				break;
		}
	}
	unlock(table);
	return rc;
}

static int
take_first(d_list_t *link, void *first)
{
	*(d_list_t **)first = link;
	return 1;
}

d_list_t *
d_hash_rec_first(struct d_hash_table *table)
{
	d_list_t *first = NULL;

	d_hash_table_traverse(table, take_first, &first);
	return first;
}

d_list_t *
d_hash_rec_find_insert(struct d_hash_table *table, const void *key, unsigned int ksize, d_list_t *link)
{
	d_list_t *bucket = bucket_of(table, key, ksize);
	d_list_t *found;

	lock(table);
	found = search(table, bucket, key, ksize);
	if (found != NULL)
		addref(table, found);
	else if (link != NULL)
		insert(table, bucket, link);
	unlock(table);
	return found ? found : link;
}

d_list_t *
d_hash_rec_find(struct d_hash_table *table, const void *key, unsigned int ksize)
{
	return d_hash_rec_find_insert(table, key, ksize, NULL);
}

int
d_hash_rec_insert(struct d_hash_table *table, const void *key, unsigned int ksize, d_list_t *link, bool exclusive)
{
	d_list_t *bucket = bucket_of(table, key, ksize);
	int       rc     = 0;

	lock(table);
	if (exclusive && search(table, bucket, key, ksize) != NULL)
		rc = -DER_EXIST;
	else
		insert(table, bucket, link);
	unlock(table);
	return rc;
}

bool
d_hash_rec_delete(struct d_hash_table *table, const void *key, unsigned int ksize)
{
	d_list_t *bucket = bucket_of(table, key, ksize);

	lock(table);
	return delete_and_unlock(table, search(table, bucket, key, ksize));
}

bool
d_hash_rec_delete_at(struct d_hash_table *table, d_list_t *link)
{
	lock(table);
	return delete_and_unlock(table, link);
}

void
d_hash_rec_addref(struct d_hash_table *table, d_list_t *link)
{
	lock(table);
	addref(table, link);
	unlock(table);
}

void
d_hash_rec_decref(struct d_hash_table *table, d_list_t *link)
{
	bool is_last;

	lock(table);
	is_last = decref(table, link);
	if (is_last)
		d_list_del_init(link);
	unlock_and_free(table, link, is_last);
}

bool
d_hash_rec_unlinked(d_list_t *link)
{
	return d_list_empty(link);
}
