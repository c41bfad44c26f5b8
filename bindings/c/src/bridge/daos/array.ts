import { ObjectType, objectIdType, type Recx } from '@daos/common';

import type { ARRAY, piece } from '../../api/functions/object.js';
import type { Arguments, Handlers } from '../../api/table.js';
import { DAOS_ARRAY } from '../../api/types/daos_array.js';
import { structBytes } from '../../wire/struct.js';
import { modeOf } from './object.js';
import { inTx, modifying } from './transaction.js';

export const ARRAY_HANDLERS: Handlers<typeof ARRAY> = {
  async daos_array_create({ coh, oid, th, cell_size: cellSize, chunk_size: chunkSize, oh }) {
    oh.set(await coh.arrayCreate({ oid, cellSize, chunkSize, ...inTx(th) }));
  },

  async daos_array_open({ coh, oid, th, mode, cell_size, chunk_size, oh }) {
    const array = await coh.arrayOpen(oid, { mode: modeOf(mode, coh), ...inTx(th) });
    cell_size.set(array.cellSize);
    chunk_size.set(array.chunkSize);
    oh.set(array);
  },

  daos_array_open_with_attr({ coh, oid, mode, cell_size: cellSize, chunk_size: chunkSize, oh }) {
    oh.set(coh.arrayOpenWithAttr(oid, { cellSize, chunkSize, mode: modeOf(mode, coh) }));
  },

  daos_array_local2global: ({ oh, glob }) => glob(oh.toGlobal()),
  daos_array_global2local: ({ coh, glob, mode, oh }) => oh.set(coh.arrayFromGlobal(glob, mode === 0 ? {} : { mode: modeOf(mode, coh) })),
  daos_array_close: ({ oh }, { session }) => session.close(oh),
  daos_array_destroy: ({ oh, th }, frame) => oh.destroy(modifying(th, frame)),

  async daos_array_read(args) {
    const { oh, th, cells, data } = args;
    const { bytesRead } = await oh.read(rangesOf(args), data.bytes, inTx(th));
    data.commit();
    // Only a byte array tells its end from a hole.
    const count = objectIdType(oh.oid) === ObjectType.ARRAY_BYTE ? BigInt(bytesRead / oh.cellSize) : cells;
    reportRead(args, count);
  },

  daos_array_write: (args, frame) => args.oh.write(rangesOf(args), args.data.bytes, modifying(args.th, frame)),
  daos_array_punch: ({ oh, th, iod }, frame) => oh.punch(iod, modifying(th, frame)),
  daos_array_get_size: async ({ oh, th, size }) => size.set(await oh.getSize(inTx(th))),
  daos_array_set_size: ({ oh, th, size }, frame) => oh.setSize(size, modifying(th, frame)),

  async daos_array_stat({ oh, th, stbuf }) {
    const { size, maxEpoch } = await oh.stat(inTx(th));
    stbuf.write(structBytes(DAOS_ARRAY.structs.daos_array_stbuf_t, { st_size: size, st_max_epoch: maxEpoch }));
  },

  daos_array_get_attr({ oh, chunk_size, cell_size }) {
    chunk_size.set(oh.chunkSize);
    cell_size.set(oh.cellSize);
  },
};

/** Sets the results of a piece that has read `count` cells. Those of a single range describe all of it, as far as this piece can tell. */
export function reportRead({ ranges, first, cells, cellsRead, cellsShort }: Arguments<typeof piece>, count: bigint): void {
  const whole = ranges.length === 1 ? ranges[0]?.nr : undefined;
  const read = whole === undefined ? count : count < cells ? first + count : whole;
  cellsRead.set(read);
  cellsShort.set((whole ?? cells) - read);
}

/** The parts of a transfer's ranges that one piece covers. */
export function rangesOf({ ranges, first, cells }: Arguments<typeof piece>): Recx[] {
  const covered: Recx[] = [];
  let [skip, left] = [first, cells];
  for (const { idx, nr } of ranges) {
    const skipped = skip < nr ? skip : nr;
    const taken = nr - skipped < left ? nr - skipped : left;
    if (taken > 0n) covered.push({ idx: idx + skipped, nr: taken });
    skip -= skipped;
    left -= taken;
  }
  return covered;
}
