import { defineRpc, f } from '@daos/cart';
import { defineRelay } from '@daos/cart/internal';

/** RPCs of the transaction module, numbered as in DAOS. Only engines call them. */
const MODULE = 10;
const VERSION = 4;

/** Transactions of one message. */
export const DTX_IDS_MAX = 512;

/** Identity of a transaction: its client, and the clock reading with which that began it. */
export const DTX_ID = f.struct({ uuid: f.uuid, hlc: f.u64 });

const place = { pool: f.uuid, container: f.uuid };
/** Of the pool map that the sender knows. */
const version = f.u32;

/** All participants have prepared these: they count. */
export const DTX_COMMIT = defineRpc({
  name: 'DTX_COMMIT',
  module: MODULE,
  version: VERSION,
  index: 0,
  callers: 'servers',
  request: { ...place, ids: f.array(DTX_ID) },
  reply: {},
});

/**
 * Takes back what was written at this epoch; nothing to take back is success. DER_STALE from a sender that does not know the present map:
 * another one may lead by now.
 */
export const DTX_ABORT = defineRpc({
  name: 'DTX_ABORT',
  module: MODULE,
  version: VERSION,
  index: 1,
  callers: 'servers',
  request: { ...place, version, id: DTX_ID, epoch: f.u64 },
  reply: {},
});

/** What the target knows of transactions, of the try at an epoch: a `DtxStanding` for each. */
export const DTX_CHECK = defineRpc({
  name: 'DTX_CHECK',
  module: MODULE,
  version: VERSION,
  index: 2,
  callers: 'servers',
  request: { ...place, version, tries: f.array(f.struct({ id: DTX_ID, epoch: f.u64 })) },
  reply: { standings: f.array(f.u32) },
});

/** Not in DAOS: the commits for several targets of an engine. It also takes index 129. */
export const DTX_RELAY = defineRelay({ name: 'DTX_RELAY', module: MODULE, version: VERSION, index: 128, callers: 'servers' }, [DTX_COMMIT]);
