import type { Uuid } from '@daos/common';

import type { VosPath } from '../path/vos_path.js';
import type { DdbPool } from './ddb_pool.js';

export interface DdbDevice {
  readonly uuid: Uuid;
  readonly state: string;
  readonly targets: readonly number[];
}

export interface OpenMode {
  readonly write: boolean;
  /** As for `vosPoolOpen`. */
  readonly acceptsStaleData?: boolean;
}

/** What the commands ask of this host outside of an open shard. */
export interface DdbStore {
  /** DER_INVAL when there is no shard, DER_BUSY while another process has it open. */
  openPool(path: VosPath, mode: OpenMode): Promise<DdbPool>;
  removePool(path: VosPath): Promise<void>;
  /** Restores the table of devices; the result is what it has then. */
  smdSync(nvmeConf: string, dbPath: string): Promise<DdbDevice[]>;
  devices(dbPath: string): Promise<DdbDevice[]>;
  deviceReplace(dbPath: string, oldDevice: Uuid, newDevice: Uuid): Promise<void>;
}
