/* Transfers that the library cuts into pieces, beside another thread. */
#include <pthread.h>
#include <unistd.h>

#include "check.h"

#define MIB (1ul << 20)

struct writer {
	dfs_obj_t *file;
	daos_off_t offset;
	useconds_t delay_us;
	bool       has_ended;
};

static void *
extend(void *argument)
{
	struct writer *writer = argument;

	usleep(writer->delay_us);
	OK(dfs_write(dfs, writer->file, SGL("x", 1), writer->offset, NULL));
	return NULL;
}

static void *
overwrite(void *argument)
{
	struct writer *writer = argument;
	char          *data   = malloc(9 * MIB);

	for (int round = 0; round < 12; round++)
		OK(dfs_write(dfs, writer->file, SGL(memset(data, 'a' + round, 9 * MIB), 9 * MIB), writer->offset, NULL));
	free(data);
	__atomic_store_n(&writer->has_ended, true, __ATOMIC_RELEASE);
	return NULL;
}

TEST(a_large_read_of_a_growing_file_counts_only_bytes_that_it_has_filled)
{
	const size_t  bytes  = 32 * MIB;
	char         *back   = malloc(bytes);
	struct writer writer = {.file = new_file("f")};
	pthread_t     thread;
	daos_size_t   size;

	for (size_t round = 0; round < 100; round++) {
		writer.offset   = (round + 1) * bytes - 1;
		writer.delay_us = round * 120;
		memset(back, '.', bytes);
		OK(pthread_create(&thread, NULL, extend, &writer));
		OK(dfs_read(dfs, writer.file, SGL(back, bytes), round * bytes, &size, NULL));
		OK(pthread_join(thread, NULL));
		HOLDS(memchr(back, '.', size) == NULL);
	}
	free(back);
}

TEST(a_large_unaligned_write_updates_each_chunk_at_once)
{
	struct writer writer = {.file = new_file("f"), .offset = MIB / 2};
	pthread_t     thread;
	daos_size_t   size;
	char          pair[2];

	OK(dfs_write(dfs, writer.file, SGL("x", 1), 10 * MIB, NULL));
	OK(pthread_create(&thread, NULL, overwrite, &writer));
	while (!__atomic_load_n(&writer.has_ended, __ATOMIC_ACQUIRE)) {
		OK(dfs_read(dfs, writer.file, SGL(pair, 2), writer.offset + 8 * MIB - 1, &size, NULL));
		EQUAL(pair[0], pair[1]);
	}
	OK(pthread_join(thread, NULL));
}
