// Makes calls of libdfs in the container tank/ARGV[1], one per line of standard input: VERB OCTAL PATH. Prints the errno of each.
#include <daos.h>
#include <daos_fs_sys.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>

int main(int argc, char **argv) {
  dfs_sys_t *dfs;
  char verb[16], path[1024];
  unsigned bits;
  if (argc != 2 || dfs_init() != 0 || dfs_sys_connect("tank", NULL, argv[1], O_RDWR, DFS_SYS_NO_CACHE, NULL, &dfs) != 0) return 1;
  while (scanf("%15s %o %1023s", verb, &bits, path) == 3) {
    dfs_obj_t *file;
    int error;
    if (strcmp(verb, "access") == 0) error = dfs_sys_access(dfs, path, (int)bits, 0);
    else if (strcmp(verb, "mkdir") == 0) error = dfs_sys_mkdir(dfs, path, bits, 0);
    else if (strcmp(verb, "unlink") == 0) error = dfs_sys_remove(dfs, path, false, NULL);
    else error = dfs_sys_open(dfs, path, S_IFREG | bits, O_CREAT | O_EXCL | O_WRONLY, 0, 0, NULL, &file) ?: dfs_sys_close(file);
    printf("%d\n", error);
    fflush(stdout);
  }
  return dfs_sys_disconnect(dfs) || dfs_fini();
}
