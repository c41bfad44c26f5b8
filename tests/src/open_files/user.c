// See program_user.ts.
#include <daos.h>
#include <daos_fs_sys.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static dfs_sys_t *sys;
static dfs_obj_t *file;

static int pass(const char *scratch, const char *mode, char *data, size_t length) {
  FILE *stream = fopen(scratch, mode);
  if (stream == NULL) return errno;
  const size_t done = *mode == 'r' ? fread(data, 1, length, stream) : fwrite(data, 1, length, stream);
  return fclose(stream) == 0 && done == length ? 0 : EPIPE;
}

static int write_to(const char *path, const char *data, daos_off_t offset, daos_size_t length) {
  dfs_obj_t *written;
  const int error = dfs_sys_open(sys, path, S_IFREG, O_WRONLY, 0, 0, NULL, &written);
  return error ?: dfs_sys_write(sys, written, data, offset, &length, NULL) ?: dfs_sys_close(written);
}

int main(int argc, char **argv) {
  dfs_t *dfs;
  char verb[16], path[256], other[256];
  unsigned long offset, length;
  int error = argc == 2 ? dfs_init() : EINVAL;
  error = error ?: dfs_sys_connect("tank", NULL, "home", O_RDWR, 0, NULL, &sys) ?: dfs_sys2base(sys, &dfs);
  if (error != 0) return 1;
  puts("0");
  fflush(stdout);
  while (scanf("%15s %255s %255s %lu %lu", verb, path, other, &offset, &length) == 5) {
    char *data = malloc(length + 1);
    daos_size_t result = length;
    if (strcmp(verb, "open") == 0) error = dfs_sys_open(sys, path, S_IFREG, O_RDONLY, 0, 0, NULL, &file);
    else if (strcmp(verb, "read") == 0) error = dfs_sys_read(sys, file, data, offset, &result, NULL) ?: pass(argv[1], "w", data, result);
    else if (strcmp(verb, "size") == 0) error = dfs_get_size(dfs, file, &result);
    else if (strcmp(verb, "close") == 0) error = dfs_sys_close(file);
    else if (strcmp(verb, "write") == 0) error = pass(argv[1], "r", data, length) ?: write_to(path, data, offset, length);
    else if (strcmp(verb, "truncate") == 0) error = dfs_sys_punch(sys, path, offset, DFS_MAX_FSIZE);
    else if (strcmp(verb, "rename") == 0) error = dfs_sys_rename(sys, path, other, false);
    else error = dfs_sys_remove(sys, path, false, NULL);
    free(data);
    printf("%ld\n", error != 0 ? -error : (long)result);
    fflush(stdout);
  }
  return dfs_sys_disconnect(sys) || dfs_fini();
}
