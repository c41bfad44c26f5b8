/*
 * The task scheduler. A task is created, given dependencies and callbacks, and scheduled. Once its dependencies have completed, progress
 * runs its preparation callbacks and its body. It then runs until tse_task_complete, and is freed unless a reference was taken.
 * dt_result is the first error of a dependency, a callback or the task itself. An error does not keep the body from running.
 */
#include <gurt/list.h>
#include <gurt/types.h>

/* @declarations */
