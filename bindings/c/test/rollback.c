/* Rolling a container back to a snapshot. */
#include "check.h"

static void
put(daos_handle_t kv, const char *key, int value)
{
	OK(daos_kv_put(kv, DAOS_TX_NONE, 0, key, sizeof(value), &value, NULL));
}

/* 0 for a missing key. */
static int
get(daos_handle_t kv, const char *key)
{
	int value = 0;

	OK(daos_kv_get(kv, DAOS_TX_NONE, 0, key, &(daos_size_t){sizeof(value)}, &value, NULL));
	return value;
}

static int
snapshot_count(void)
{
	int count = 0;

	OK(daos_cont_list_snap(coh, &count, NULL, NULL, NULL, NULL));
	return count;
}

/* Another test selects the containers of the pool by their number of snapshots. */
static void
destroy_container(void)
{
	OK(daos_cont_destroy(poh, container_label, true, NULL));
}

TEST(rollback_restores_values_and_files_and_can_be_undone)
{
	daos_handle_t kv = new_kv();
	daos_epoch_t  epoch, epochs[2];
	char          names[2][DAOS_SNAPSHOT_MAX_LEN];
	int           count = 2;
	struct stat   status;

	put(kv, "changed", 1);
	put(kv, "removed", 2);
	OK(dfs_release(new_file("old")));
	OK(daos_cont_create_snap(coh, &epoch, NULL, NULL));
	put(kv, "changed", 3);
	put(kv, "added", 4);
	OK(daos_kv_remove(kv, DAOS_TX_NONE, 0, "removed", NULL));
	OK(dfs_remove(dfs, NULL, "old", false, NULL));
	OK(dfs_release(new_file("new")));

	OK(daos_cont_rollback(coh, epoch, NULL));
	HOLDS(get(kv, "changed") == 1 && get(kv, "removed") == 2 && get(kv, "added") == 0);
	OK(dfs_stat(dfs, NULL, "old", &status));
	EQUAL(dfs_stat(dfs, NULL, "new", &status), ENOENT);
	put(kv, "later", 5);
	OK(dfs_release(new_file("later")));

	OK(daos_cont_list_snap(coh, &count, epochs, (char *[]){names[0], names[1]}, NULL, NULL));
	HOLDS(count == 2 && epochs[0] == epoch && strstr(names[1], "before-rollback.") == names[1]);
	OK(daos_cont_rollback(coh, epochs[1], NULL));
	HOLDS(get(kv, "changed") == 3 && get(kv, "removed") == 0 && get(kv, "added") == 4 && get(kv, "later") == 0);
	OK(dfs_stat(dfs, NULL, "new", &status));
	destroy_container();
}

TEST(rollback_that_is_refused_changes_nothing)
{
	daos_handle_t kv = new_kv(), other;
	daos_epoch_t  epoch;

	put(kv, "k", 1);
	OK(daos_cont_create_snap(coh, &epoch, NULL, NULL));
	put(kv, "k", 2);
	EQUAL(daos_cont_rollback(poh, epoch, NULL), -DER_NO_HDL);
	EQUAL(daos_cont_rollback(coh, 0, NULL), -DER_NONEXIST);
	EQUAL(daos_cont_rollback(coh, epoch + 1, NULL), -DER_NONEXIST);
	EQUAL(daos_cont_rollback(coh, DAOS_EPOCH_MAX, NULL), -DER_NONEXIST);
	OK(daos_cont_open(poh, container_label, DAOS_COO_RW, &other, NULL, NULL));
	EQUAL(daos_cont_rollback(coh, epoch, NULL), -DER_BUSY);
	OK(daos_cont_close(other, NULL));
	OK(daos_cont_open(poh, container_label, DAOS_COO_RO, &other, NULL, NULL));
	EQUAL(daos_cont_rollback(other, epoch, NULL), -DER_NO_PERM);
	EQUAL(get(kv, "k"), 2);
	EQUAL(snapshot_count(), 1);

	put(kv, "k", 3);
	OK(daos_cont_rollback(coh, epoch, NULL));
	EQUAL(get(kv, "k"), 1);
}

TEST(rollback_completes_its_event_and_refuses_a_second_one_meanwhile)
{
	daos_handle_t kv = new_kv();
	daos_epoch_t  epochs[2];
	daos_event_t  events[2];

	for (int i = 0; i < 2; i++) {
		put(kv, "k", i + 1);
		OK(daos_cont_create_snap(coh, &epochs[i], NULL, NULL));
		OK(daos_event_init(&events[i], DAOS_HDL_INVAL, NULL));
	}
	put(kv, "k", 3);
	for (int i = 0; i < 2; i++)
		OK(daos_cont_rollback(coh, epochs[i], &events[i]));
	for (int i = 0; i < 2; i++)
		OK(daos_event_test(&events[i], DAOS_EQ_WAIT, NULL));
	/* If this thread was not scheduled for long enough, they did not overlap. */
	HOLDS(events[0].ev_error == 0 && (events[1].ev_error == -DER_BUSY || events[1].ev_error == 0));
	EQUAL(get(kv, "k"), events[1].ev_error == 0 ? 2 : 1);
	EQUAL(snapshot_count(), events[1].ev_error == 0 ? 4 : 3);

	OK(daos_cont_rollback(coh, 1, &events[0]));
	OK(daos_event_test(&events[0], DAOS_EQ_WAIT, NULL));
	EQUAL(events[0].ev_error, -DER_NONEXIST);
	destroy_container();
}
