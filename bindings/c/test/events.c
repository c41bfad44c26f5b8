/* Events, queues and threads. */
#include "check.h"

TEST(queue_returns_more_events_than_the_channel_holds_at_once)
{
	enum { EVENTS = 1100 };
	static daos_event_t events[EVENTS];
	static daos_size_t  sizes[EVENTS];
	static char         bytes[EVENTS];
	dfs_obj_t          *file = new_file("f");
	char               *data = pattern(EVENTS);
	daos_event_t       *done[64];
	daos_handle_t       eq;
	int                 count = 0;

	OK(dfs_write(dfs, file, SGL(data, EVENTS), 0, NULL));
	OK(daos_eq_create(&eq));
	EQUAL(daos_eq_poll(eq, 0, 1000, 1, done), 0);
	for (int i = 0; i < EVENTS; i++) {
		OK(daos_event_init(&events[i], eq, NULL));
		OK(dfs_read(dfs, file, SGL(&bytes[i], 1), i, &sizes[i], &events[i]));
	}
	EQUAL(daos_eq_query(eq, DAOS_EQR_ALL, 0, NULL), EVENTS);
	EQUAL(daos_eq_destroy(eq, 0), -DER_BUSY);
	EQUAL(daos_cont_query(coh, NULL, NULL, &events[0]), -DER_NO_PERM);
	for (int polled; (polled = daos_eq_poll(eq, 1, DAOS_EQ_WAIT, ARRAY_SIZE(done), done)) > 0; count += polled) {
		for (int i = 0; i < polled; i++)
			HOLDS(done[i]->ev_error == 0 && sizes[done[i] - events] == 1 && daos_event_fini(done[i]) == 0);
	}
	EQUAL(count, EVENTS);
	OK(memcmp(bytes, data, EVENTS));
	OK(daos_eq_destroy(eq, 0));
	EQUAL(daos_eq_poll(eq, 0, DAOS_EQ_NOWAIT, 1, done), -DER_NONEXIST);
	free(data);
}

static int
put_in_callback(void *kv, daos_event_t *ev, int rc)
{
	return daos_kv_put(*(daos_handle_t *)kv, DAOS_TX_NONE, 0, "callback", sizeof(rc), &rc, NULL);
}

TEST(parent_completes_with_the_error_of_a_child_and_its_callback_may_call)
{
	daos_handle_t kv = new_kv();
	daos_event_t  parent, children[2];
	bool          is_over;
	int           rc;

	OK(daos_event_init(&parent, DAOS_HDL_INVAL, NULL));
	OK(daos_event_init(&children[0], DAOS_HDL_INVAL, &parent));
	OK(daos_event_init(&children[1], DAOS_HDL_INVAL, &parent));
	OK(daos_event_register_comp_cb(&parent, put_in_callback, &kv));
	OK(daos_kv_put(kv, DAOS_TX_NONE, 0, "a", 1, "1", &children[0]));
	EQUAL(daos_event_parent_barrier(&parent), -DER_NO_PERM);
	OK(daos_kv_put(kv, DAOS_TX_NONE, DAOS_COND_KEY_UPDATE, "b", 1, "2", &children[1]));
	OK(daos_event_parent_barrier(&parent));
	EQUAL(daos_event_fini(&parent), -DER_BUSY);
	OK(daos_event_abort(&parent));
	HOLDS(daos_event_next(&parent, &children[0]) == &children[1] && daos_event_next(&parent, &children[1]) == NULL);
	OK(daos_event_test(&parent, DAOS_EQ_WAIT, &is_over));
	HOLDS(is_over && parent.ev_error == -DER_NONEXIST && children[0].ev_error == 0);
	OK(daos_kv_get(kv, DAOS_TX_NONE, 0, "callback", &(daos_size_t){sizeof(rc)}, &rc, NULL));
	EQUAL(rc, -DER_NONEXIST);
	EQUAL(daos_event_abort(&parent), -DER_NO_PERM);
	OK(daos_event_fini(&parent));
}

static void *
put_and_get(void *kv)
{
	char key[32], value[32];

	for (int i = 0; i < 40; i++) {
		snprintf(key, sizeof(key), "%d.%d", gettid(), i);
		OK(daos_kv_put(*(daos_handle_t *)kv, DAOS_TX_NONE, 0, key, strlen(key) + 1, key, NULL));
		OK(daos_kv_get(*(daos_handle_t *)kv, DAOS_TX_NONE, 0, key, &(daos_size_t){sizeof(value)}, value, NULL));
		OK(strcmp(key, value));
	}
	return NULL;
}

TEST(threads_get_their_own_replies)
{
	daos_handle_t kv = new_kv();
	pthread_t     threads[8];

	for (size_t i = 0; i < ARRAY_SIZE(threads); i++)
		OK(pthread_create(&threads[i], NULL, put_and_get, &kv));
	for (size_t i = 0; i < ARRAY_SIZE(threads); i++)
		OK(pthread_join(threads[i], NULL));
}
