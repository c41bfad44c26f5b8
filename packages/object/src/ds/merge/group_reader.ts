import { DaosError, type Epoch, type EpochRange } from '@daos/common';
import { LruMap } from '@daos/gurt';
import { vosHistoryRows, type VosExported, type VosHistoryRow, type VosShardExport, type VosVersion } from '@daos/vos';

import type { CodedGroup } from '../ec/restore/cells.js';
import { historyOf } from '../ec/restore/dkey_reader.js';
import { cutPiece, inBoth } from '../ec/restore/pieces.js';
import { isDamaged, settle, type DkeyHistory, type SettledDkey } from '../ec/restore/settled.js';
import { storedRuns } from './filled_versions.js';
import { NO_BYTES, overlaps, type Claim } from './members.js';
import type { Content } from './sources.js';

/** `vosShardExport` of one shard of a group. */
export type ReadShard = (shard: number, request: Pick<VosShardExport, 'epr' | 'dkeys' | 'withoutBytes' | 'anchor'>) => Promise<VosExported>;

/** Reads one dkey from the shards of a group. It keeps the bytes of about one write of each shard in memory. */
export class GroupReader {
  private readonly writes: LruMap<string, Promise<SettledDkey>>;

  constructor(
    private readonly readShard: ReadShard,
    private readonly dkey: Uint8Array,
    private readonly coded: CodedGroup | undefined,
    shardCount: number,
  ) {
    this.writes = new LruMap(shardCount);
  }

  /** A shard's history without bytes and checksums. With `verifies`, values that do not match their checksums count as corrupt. */
  outline(shard: number, hi: Epoch, verifies: boolean): Promise<DkeyHistory> {
    return this.history(shard, { lo: 0n, hi }, !verifies, (version) => {
      const { epoch, minor, size, recx, wholeSize } = version;
      const isCorrupt = verifies ? isDamaged(version) : version.isDamaged === true;
      return {
        epoch,
        minor,
        size,
        data: NO_BYTES,
        isDamaged: isCorrupt,
        ...(recx && { recx }),
        ...(wholeSize !== undefined && { wholeSize }),
      };
    });
  }

  /** DER_AGAIN if the member does not have the claim intact any more. */
  readonly read = async (akey: string, claim: Claim): Promise<Content> => {
    const { member, epoch, size, nr } = claim;
    const { single, pieces = [] } = (await this.writeAt(member.shard, epoch)).akeys.get(akey)?.layers.get(epoch) ?? {};
    if (single && !single.isDamaged) return { bytes: single.data, form: single.checksums };
    const parts = storedRuns(claim, this.coded).flatMap((run) =>
      pieces
        .filter((piece) => !piece.isDamaged && overlaps(piece, run))
        .flatMap((piece) => inBoth([piece], [run]).map((both) => cutPiece(piece, both.idx, both.nr))),
    );
    const bytes = Buffer.concat(parts.map((part) => part.bytes));
    if (bytes.length === size * Number(nr)) return { bytes, form: parts[0]?.form };
    throw new DaosError('AGAIN', `a value of epoch ${epoch} in shard ${member.shard} changed while it was compared: try again`);
  };

  private writeAt(shard: number, epoch: Epoch): Promise<SettledDkey> {
    const name = `${shard} ${epoch}`;
    const write = this.writes.get(name) ?? this.history(shard, { lo: epoch, hi: epoch }, false, (version) => version).then(settle);
    this.writes.set(name, write);
    return write;
  }

  private async history(
    shard: number,
    epr: EpochRange,
    withoutBytes: boolean,
    keep: (version: VosVersion) => VosVersion,
  ): Promise<DkeyHistory> {
    const rows: VosHistoryRow[] = [];
    let anchor: Uint8Array | undefined;
    do {
      const part = await this.readShard(shard, { epr, dkeys: [this.dkey], withoutBytes, ...(anchor && { anchor }) });
      for (const row of vosHistoryRows(part)) {
        if (row.kind === 'value') rows.push({ kind: 'value', version: keep(row.version) });
        // A view would keep the whole part in memory.
        else rows.push(row.kind === 'object' ? row : { ...row, key: Uint8Array.from(row.key) });
      }
      anchor = part.next;
    } while (anchor);
    return historyOf(rows);
  }
}
