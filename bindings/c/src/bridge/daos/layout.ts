import { objectIdClassId } from '@daos/common';

import type { LAYOUT } from '../../api/functions/object.js';
import type { Handlers } from '../../api/table.js';
import { DAOS_OBJ_LAYOUT } from '../../api/types/daos_obj.js';
import { structBytes } from '../../wire/struct.js';
import { wordBytes } from '../../wire/values.js';

const { 'struct daos_obj_layout': HEAD, 'struct daos_obj_shard': GROUP, 'struct daos_shard_loc': LOCATION } = DAOS_OBJ_LAYOUT.structs;
const POINTER_BYTES = 8;

export const LAYOUT_HANDLERS: Handlers<typeof LAYOUT> = {
  /** The structure, and then its groups. Its pointers are offsets, which lib/daos/layout.c relocates. */
  async daos_obj_layout_get({ coh, oid, layout }) {
    await using object = coh.objOpen(oid, { mode: 'ro' });
    const { version, groups } = object.layout();
    const records = groups.map((shards) =>
      Buffer.concat([
        structBytes(GROUP, { os_replica_nr: shards.length }),
        ...shards.map(({ rank, target }) => structBytes(LOCATION, { sd_rank: rank, sd_tgt_idx: target })),
      ]),
    );
    // All groups have the same size.
    const offsets = records.map(({ length }, i) => BigInt(HEAD.size + groups.length * POINTER_BYTES + i * length));
    const head = structBytes(HEAD, { ol_ver: version, ol_class: objectIdClassId(oid), ol_nr: groups.length });
    layout.write(Buffer.concat([head, wordBytes(offsets), ...records]));
  },
};
