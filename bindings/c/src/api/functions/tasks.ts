import { props } from '../compound_parameters.js';
import { items, pool } from '../parameters.js';
import { withoutStub } from '../table.js';
import { newUuid } from './container.js';

/** What only a task can ask for. */
export const TASK = {
  daos_cont_create_task: withoutStub({ poh: pool, uuid: items('uuid_t *', 'INOUT'), props, cuuid: newUuid }),
};

/** As `LOCAL`: the functions of lib/daos/task. */
export const TASK_PROTOTYPES = {
  'daos/tse.h': {
    'int tse_sched_init(tse_sched_t *sched, tse_sched_comp_cb_t comp_cb, void *udata)':
      'Initializes a scheduler with one reference. `comp_cb` is optional: tse_sched_complete calls it with `udata`.',
    'void tse_sched_fini(tse_sched_t *sched)': 'Finalizes a scheduler. Tasks that are still scheduled are canceled.',
    'void tse_sched_addref(tse_sched_t *sched)': 'Takes a reference.',
    'void tse_sched_decref(tse_sched_t *sched)': 'Drops a reference. The last one finalizes the scheduler.',
    'int tse_sched_register_comp_cb(tse_sched_t *sched, tse_sched_comp_cb_t comp_cb, void *arg)':
      'Adds a callback for tse_sched_complete. The last one registered runs first.',
    'void tse_sched_complete(tse_sched_t *sched, int rc, bool cancel)':
      'Waits for all tasks, runs the callbacks with ds_result, and drops a reference. `cancel` waits only for operations in flight, and completes the other tasks with DER_CANCELED.',
    'void tse_sched_progress(tse_sched_t *sched)': 'Runs tasks until none is ready. Unlike daos_progress, it reads no replies.',
    'bool tse_sched_check_complete(tse_sched_t *sched)': 'Whether every scheduled task has completed.',
    'int tse_task_create(tse_task_func_t body, tse_sched_t *sched, void *priv, tse_task_t **task)':
      'A task with one reference, which its completion drops. The result of `body`, which is optional, is ignored.',
    'int tse_task_reset(tse_task_t *task, tse_task_func_t body, void *priv)':
      "Makes a completed task new; the caller's reference becomes the one that completion drops. DER_NO_PERM for any other task.",
    'int tse_task_schedule(tse_task_t *task, bool instant)':
      'Schedules a new task. With `instant`, one without dependencies and preparation callbacks runs at once.',
    'int tse_task_schedule_with_delay(tse_task_t *task, bool instant, uint64_t delay_us)': 'As tse_task_schedule, after a delay.',
    'int tse_task_reinit(tse_task_t *task)':
      'Clears the result of a running or completed task and schedules it again. Callbacks that have run are not repeated.',
    'int tse_task_reinit_with_delay(tse_task_t *task, uint64_t delay_us)': 'As tse_task_reinit, after a delay.',
    'void tse_task_complete(tse_task_t *task, int rc)':
      'Runs the completion callbacks and releases the dependents. If an operation of the task is in flight, that happens once it is over.',
    'int tse_task_register_deps(tse_task_t *task, int count, tse_task_t **dependencies)':
      'The task starts after these have completed. If it is running, it completes with the last of them.',
    'int tse_task_register_cbs(tse_task_t *task, tse_task_cb_t prep_cb, void *prep_data, size_t prep_size, tse_task_cb_t comp_cb, void *comp_data, size_t comp_size)':
      'Adds a preparation callback, a completion callback, or both. Each runs once, with a copy of its data. Completion callbacks run in reverse order.',
    'int tse_task_register_comp_cb(tse_task_t *task, tse_task_cb_t comp_cb, void *data, size_t size)':
      'As tse_task_register_cbs, for a completion callback.',
    'int tse_task_register_comp_cb_and_reinit(tse_task_t *task, tse_task_cb_t comp_cb, void *data, size_t size, uint64_t delay_us)':
      'Does both tse_task_register_comp_cb and tse_task_reinit_with_delay, or neither.',
    'void tse_task_addref(tse_task_t *task)': 'Takes a reference, which keeps the task after its completion.',
    'void tse_task_decref(tse_task_t *task)': 'Drops a reference. The last one frees the task.',
    'void tse_disable_propagate(tse_task_t *task)': 'The task does not inherit the errors of its dependencies.',
    'void *tse_task_buf_embedded(tse_task_t *task, int size)': "The task's one buffer; NULL for more than TSE_TASK_ARG_LEN bytes.",
    'void *tse_task2arg(tse_task_t *task)': "The task's buffer, where daos_task_create puts the arguments.",
    'void *tse_task_get_priv(tse_task_t *task)': "The caller's pointer.",
    'void *tse_task_set_priv(tse_task_t *task, void *priv)': "Replaces the caller's pointer, and returns the former one.",
    'tse_sched_t *tse_task2sched(tse_task_t *task)': 'The scheduler for which the task was created.',
    'int tse_task_list_add(tse_task_t *task, d_list_t *head)': 'Appends a task to a list of the caller. DER_INVAL if it is in one.',
    'void tse_task_list_del(tse_task_t *task)': 'Removes a task from its list.',
    'tse_task_t *tse_task_list_first(d_list_t *head)': 'The first task, or NULL.',
    'void tse_task_list_sched(d_list_t *head, bool instant)':
      'Removes and schedules each task. One that is refused completes with the error.',
    'void tse_task_list_abort(d_list_t *head, int rc)': 'Removes and completes each task.',
    'int tse_task_list_depend(d_list_t *head, tse_task_t *task)': 'Makes each task of the list depend on `task`.',
    'int tse_task_depend_list(tse_task_t *task, d_list_t *head)': 'Makes `task` depend on each task of the list.',
    'int tse_task_list_traverse(d_list_t *head, tse_task_cb_t cb, void *arg)':
      'Calls `cb`, which may remove its task, for each task. Returns the last result other than 0.',
    'int tse_task_list_traverse_adv(d_list_t *head, tse_task_cb_t cb, void *arg)':
      'As tse_task_list_traverse. The last call may free `head`.',
  },
  'daos_task.h': {
    'int daos_task_create(daos_opc_t opcode, tse_sched_t *sched, unsigned int count, tse_task_t **dependencies, tse_task_t **task)':
      'A task that runs an operation and completes with its result. DER_NOSYS for an unsupported opcode.',
    'int daos_task_reset(tse_task_t *task, daos_opc_t opcode)': 'As tse_task_reset, for an operation.',
    'void *daos_task_get_args(tse_task_t *task)':
      'The zeroed arguments, to be set at the latest by a preparation callback. What they point to must stay until the task completes.',
    'void *daos_task_get_priv(tse_task_t *task)': 'As tse_task_get_priv, for a second pointer.',
    'void *daos_task_set_priv(tse_task_t *task, void *priv)': 'As tse_task_set_priv, for a second pointer.',
    'int daos_progress(tse_sched_t *sched, int64_t timeout_us, bool *is_empty)':
      'Runs tasks and reads replies until all tasks have completed. DER_TIMEDOUT if the timeout, which may be DAOS_EQ_WAIT, expires first.',
  },
};
