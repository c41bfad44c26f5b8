import { createHash } from 'node:crypto';

import { UUID_NIL, objectIdToString, type Uuid } from '@daos/common';
import { RasId, RasSeverity, RasType, raiseRas, type Xstream } from '@daos/engine';
import { Upkeep, errorMessage, getLogger } from '@daos/gurt';
import { dsPoolDrainSelf, type DsPoolChild } from '@daos/pool/ds';
import type { VosVersion } from '@daos/vos';
import { keyName, type AkeyPlace, type ScrubStatistics } from '@daos/vos/internal';

import { SCRUB_REPORT_ERRORS } from '../../../scrub_rpc.js';
import { callLeader } from './leader_calls.js';

/** Values that could not be repaired are found again and again. */
const KNOWN_MAX = 65_536;
const STORED_MAX = 4096;
const NAME_LENGTH = 11;
const REPORT_RETRY_MS = 5000;

const log = getLogger('csum');

/** Counts the errors of one pool on one target, each once: in the log, as events, for the device and for the pool's record. */
export class Corruptions {
  readonly reports: Upkeep;
  /** The oldest first. */
  private readonly known: Set<string>;
  private isChanged = false;
  private readonly unreported = { checksum: 0, io: 0, repaired: 0 };
  private ioErrors: number;
  private count = 0;

  constructor(
    private readonly xs: Xstream,
    private readonly child: DsPoolChild,
    private readonly statistics: ScrubStatistics,
    stored: readonly string[] = [],
  ) {
    this.known = new Set(stored);
    this.ioErrors = this.deviceIoErrors;
    this.reports = new Upkeep(() => this.report(), {
      retryMs: REPORT_RETRY_MS,
      onFailure: (error) => log.debug(`cannot report the errors of a device to pool ${child.uuid}: ${errorMessage(error)}`),
    });
  }

  get device(): Uuid {
    return this.child.device?.uuid ?? UUID_NIL;
  }

  /** `isCopied`: a rebuild has just brought it, so this device is not to blame. */
  found(container: Uuid, place: AkeyPlace, version: VosVersion, isCopied: boolean): void {
    const { xs, child } = this;
    const name = nameOf(container, place, version);
    if (this.known.has(name)) return;
    if (this.known.add(name).size > KNOWN_MAX) this.known.delete(this.known.values().next().value as string);
    this.isChanged = true;
    if (isCopied) return;
    const objId = `${objectIdToString(place.oid.oid)}.${place.oid.shard}`;
    const msg = `data corruption detected on target ${xs.target}: object ${objId}, epoch ${version.epoch}`;
    const subject = { poolUuid: child.uuid, contUuid: container, objId };
    raiseRas(xs, { id: RasId.POOL_CORRUPTION_DETECTED, type: RasType.INFO, severity: RasSeverity.ERROR, msg, ...subject });
    log.error('the scrubber found corrupted data', fieldsOf(container, place, version));
    child.device?.mediaError('checksum', `object ${objId} of pool ${child.uuid}`);
    this.statistics.corruption.add(1);
    this.unreported.checksum++;
    this.reports.request();
    const { threshold } = child.props.scrub;
    if (++this.count >= threshold && threshold > 0) this.drain(threshold);
  }

  repaired(container: Uuid, place: AkeyPlace, version: VosVersion, isCopied: boolean): void {
    log.info('a corrupted value was repaired', fieldsOf(container, place, version));
    if (!this.known.delete(nameOf(container, place, version))) return;
    this.isChanged = true;
    if (isCopied) return;
    this.statistics.repairs.add(1);
    this.unreported.repaired++;
    this.reports.request();
  }

  unrepaired(container: Uuid, place: AkeyPlace, version: VosVersion, error: unknown): void {
    log.warn('a corrupted value could not be repaired', { ...fieldsOf(container, place, version), error: errorMessage(error) });
  }

  /** See `ScrubState.corrupt`. Undefined: they are as at the last call. */
  takeChanged(): string[] | undefined {
    const { isChanged } = this;
    this.isChanged = false;
    return isChanged ? [...this.known].slice(-STORED_MAX) : undefined;
  }

  /** Takes over the I/O errors that the device has counted since the last call. */
  watchDevice(): void {
    const added = this.deviceIoErrors - this.ioErrors;
    this.ioErrors += added;
    if (added <= 0) return;
    this.unreported.io += added;
    this.reports.request();
  }

  private get deviceIoErrors(): number {
    const { read = 0, write = 0 } = this.child.device?.errorCounts ?? {};
    return read + write;
  }

  private async report(): Promise<void> {
    const { xs, unreported } = this;
    const counts = { ...unreported };
    if (counts.checksum + counts.io + counts.repaired === 0) return;
    await callLeader(xs, this.child.uuid, SCRUB_REPORT_ERRORS, { rank: xs.engine.rank, device: this.device, ...counts });
    for (const kind of ['checksum', 'io', 'repaired'] as const) unreported[kind] -= counts[kind];
  }

  private drain(threshold: number): void {
    this.count = 0;
    log.error('too many corrupted values: requesting a drain of this target', { threshold });
    dsPoolDrainSelf(this.xs, this.child.uuid).catch((error: unknown) =>
      log.error('the drain of this target could not be started', { error: errorMessage(error) }),
    );
  }
}

function nameOf(container: Uuid, { oid, dkey, akey }: AkeyPlace, { epoch, recx }: VosVersion): string {
  const keys = [dkey, akey].map((key) => keyName(key.subarray(0, 64)));
  const place = [container, objectIdToString(oid.oid), oid.shard, epoch, recx?.idx, ...keys].join();
  return createHash('sha256').update(place).digest('base64url').slice(0, NAME_LENGTH);
}

function fieldsOf(container: Uuid, { oid, dkey, akey }: AkeyPlace, { epoch, recx }: VosVersion): Record<string, string> {
  return {
    container,
    oid: `${objectIdToString(oid.oid)}.${oid.shard}`,
    dkey: Buffer.from(dkey).toString('hex'),
    akey: Buffer.from(akey).toString('hex'),
    epoch: String(epoch),
    ...(recx && { recx: `{${recx.idx},${recx.nr}}` }),
  };
}
