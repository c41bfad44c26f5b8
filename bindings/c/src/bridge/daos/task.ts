import { UUID_NIL, uuidFromBytes, uuidToBytes } from '@daos/common';

import type { TASK } from '../../api/functions/tasks.js';
import type { Handlers } from '../../api/table.js';
import { creationOf } from './container.js';

export const TASK_HANDLERS: Handlers<typeof TASK> = {
  async daos_cont_create_task({ poh, uuid, props, cuuid }) {
    const chosen = uuidFromBytes(uuid.bytes);
    const created = uuidToBytes(await poh.contCreate({ ...creationOf(props), ...(chosen !== UUID_NIL && { uuid: chosen }) }));
    uuid.write(created);
    cuuid.write(created);
  },
};
