import { DaosError } from '@daos/common';

import type { Container } from '../container_state.js';
import type { DtxHandle } from '../dtx/handle.js';
import { TsLevel } from '../ts/ts_level.js';
import { checkReadEpoch } from './arguments.js';
import { ReadScope } from './read_scope.js';
import type { VosDtxRead } from '../contract/requests.js';

const CHECKED = Promise.resolve();

/** Finds out at the end of a transaction whether what it has read is as it was. */
export class CheckRead {
  private readonly scope: ReadScope;

  constructor(private readonly container: Container) {
    this.scope = new ReadScope(container);
  }

  /** See `VosObjects.dtxCheckRead`. */
  run(read: VosDtxRead, handle: DtxHandle): Promise<void> {
    checkReadEpoch(read.since);
    const {
      dtx,
      store: { umem },
    } = this.container;
    if (handle.modificationCount === 0) {
      this.check(read, handle);
      // a crash must not take back what somebody was told
      return umem.durable();
    }
    dtx.enter(handle);
    try {
      this.check(read, handle);
      umem.touch();
      if (handle.unheld) handle.unheld.push({ oid: read.oid, dkey: read.dkey });
      else dtx.ownerFor(handle, read.oid, read.dkey);
      dtx.finish(handle);
    } catch (error) {
      dtx.cleanup(handle);
      throw error;
    }
    // it has left nothing that could become durable
    return handle.unheld && !handle.isComplete ? CHECKED : umem.durable();
  }

  private check(read: VosDtxRead, handle: DtxHandle): void {
    const { container, scope } = this;
    scope.begin(handle.epoch, handle);
    try {
      if (read.since < container.unchangedFrom) {
        throw new DaosError('TX_RESTART', `the data at epoch ${read.since} may have been aggregated`);
      }
      this.touch(read);
      // an older one, too: it may be refused where this was read, and count all the same when that server is excluded
      container.newer.check(read, read.since, scope.view, { oldest: container.dtx.oldestUndecided(handle, read.since + 1n) });
      scope.succeed();
    } catch (error) {
      throw scope.fail(error);
    }
  }

  /** Notes the read, so that no older write comes after it. */
  private touch({ oid, flavours, dkey, iods }: VosDtxRead): void {
    const {
      container: { heads, no },
      scope,
    } = this;
    const object = heads.findObject(no, oid);
    scope.touchObject(object, oid);
    scope.reads(iods.length > 0 ? TsLevel.AKEY : dkey ? TsLevel.DKEY : TsLevel.OBJECT);
    if (!dkey) return;
    const head = object && heads.findDkey(object.no, dkey, flavours.dkey);
    scope.touchKey(TsLevel.DKEY, head, dkey);
    for (const { akey } of iods) scope.touchKey(TsLevel.AKEY, head && heads.findAkey(head.no, akey, flavours.akey), akey);
  }
}
