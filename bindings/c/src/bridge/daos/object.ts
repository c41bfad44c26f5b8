import type { Container, FetchedValue } from '@daos/client';
import { Cond, DaosError, EPOCH_MAX, QueryFlag, isDaosError, type ObjectId } from '@daos/common';

import type { OBJECT } from '../../api/functions/object.js';
import type { Handlers } from '../../api/table.js';
import { WIRE } from '../../api/types/wire.js';
import { structBytes } from '../../wire/struct.js';
import { oidBytes, oidsOf, recxBytes, wordBytes } from '../../wire/values.js';
import { fetchIodOf, returnFetched, updateIodOf } from './descriptors.js';
import { listKeys, nextPage, setAnchorOfPart, splitAnchors } from './listing.js';

const [OPEN_RO, OPEN_RW, OPEN_EXCLUSIVE] = [2, 4, 8];

/** Of the DAOS_OO flags. As in DAOS, a read-only container handle refuses the first write, not the open. */
export function modeOf(flags: number, { writable }: Container): 'ro' | 'rw' {
  if (flags & (OPEN_RW | OPEN_EXCLUSIVE)) return writable ? 'rw' : 'ro';
  if (flags & OPEN_RO || flags === 0) return 'ro';
  throw new DaosError('INVAL', `invalid object open mode ${flags}: specify DAOS_OO_RO or DAOS_OO_RW`);
}

export const OBJECT_HANDLERS: Handlers<typeof OBJECT> = {
  daos_obj_generate_oid2({ coh, oid, type, cid, hints }) {
    oid.write(oidBytes(oidsOf(oid.bytes).map((user) => coh.generateOid(user, type, { class: cid, hints }))));
  },

  daos_obj_open: ({ coh, oid, mode, oh }) => oh.set(coh.objOpen(oid, { mode: modeOf(mode, coh) })),
  daos_obj_close: ({ oh }, { session }) => session.close(oh),

  async daos_obj_punch({ oh, th, flags }, { session: { signal } }) {
    if (flags & Cond.PUNCH && (await oh.dkeys(th)[Symbol.asyncIterator]().next()).done)
      throw new DaosError('NONEXIST', 'the object has no keys');
    await oh.punch(th, { signal });
  },

  async daos_obj_punch_dkeys({ oh, th, flags, dkeys }, { session: { signal } }) {
    for (const dkey of dkeys) await oh.punchDkey(th, dkey, { flags, signal });
  },

  daos_obj_punch_akeys: ({ oh, th, flags, dkey, akeys }, { session: { signal } }) => oh.punchAkeys(th, dkey, akeys, { flags, signal }),

  async daos_obj_fetch({ oh, th, flags, dkey, iods }) {
    const fetch = (sizeOnly: boolean): Promise<FetchedValue[]> =>
      oh.fetch(
        th,
        dkey,
        iods.map((iod) => fetchIodOf(iod, flags, sizeOnly)),
        { flags, sizeOnly },
      );
    const found = await fetch(iods.every(({ data }) => data.capacity === 0)).catch(async (error: unknown) => {
      if (!isDaosError(error, 'REC2BIG')) throw error;
      // As in DAOS, a record size that is too small is corrected, and only the buffers must fit.
      (await fetch(true)).forEach(({ size }, i) => iods[i]?.size.set(size));
      return fetch(false);
    });
    const fits = iods.map((iod, i) => returnFetched(iod, found[i] as FetchedValue));
    if (fits.includes(false)) throw new DaosError('REC2BIG', 'a value does not fit its buffers');
  },

  daos_obj_update: ({ oh, th, flags, dkey, iods }, { session: { signal } }) =>
    oh.update(
      th,
      dkey,
      iods.map((iod) => updateIodOf(iod, flags)),
      { flags, signal },
    ),
  daos_obj_list_dkey: (args) => listKeys(args, (options) => args.oh.listDkeys(args.th, options)),
  daos_obj_list_akey: (args) => listKeys(args, (options) => args.oh.listAkeys(args.th, args.dkey, options)),

  async daos_obj_list_recx(args) {
    const { oh, th, dkey, akey, size, recxs, eprs, ascending } = args;
    const extents = await nextPage(args, (options) => oh.listRecxs(th, dkey, akey, { ...options, descending: !ascending }));
    size.set(extents[0]?.recordSize ?? 0);
    recxs.write(recxBytes(extents.map(({ recx }) => recx)));
    eprs.write(wordBytes(extents.flatMap(({ epoch }) => [epoch, EPOCH_MAX])));
  },

  async daos_obj_query_key({ oh, th, flags, dkey, akey, recx }) {
    const given = {
      ...(!(flags & QueryFlag.DKEY) && !dkey.isNull && { dkey: dkey.copy() }),
      ...(!(flags & QueryFlag.AKEY) && !akey.isNull && { akey: akey.copy() }),
    };
    const found = await oh.queryKey(th, flags, given);
    // As in DAOS, an object without such keys reports zeros.
    if (flags & QueryFlag.DKEY) dkey.write(found.dkey ?? wordBytes([0n]));
    if (flags & QueryFlag.AKEY) akey.write(found.akey ?? wordBytes([0n]));
    if (flags & QueryFlag.RECX) recx.write(recxBytes([found.recx ?? { idx: 0n, nr: 0n }]));
  },

  daos_obj_query_max_epoch: async ({ oh, th, epoch }) => epoch.set(await oh.queryMaxEpoch(th)),

  async daos_obj_verify({ coh, oid, epoch }) {
    await using object = coh.objOpen(oid, { mode: 'ro' });
    await object.verify(epoch === EPOCH_MAX ? undefined : coh.txOpenSnap(epoch));
  },

  daos_obj_anchor_split: (args) => splitAnchors(args.oh.layout().groups.length, args),
  daos_obj_anchor_set: (args) => setAnchorOfPart(args.oh.layout().groups.length, args),
  daos_obj_key2anchor: async ({ oh, dkey, akey, anchor }) =>
    anchor.resetTo(await oh.keyToAnchor(dkey, akey.isNull ? undefined : akey.copy())),

  daos_oit_open: async ({ coh, epoch, oh }) => oh.set(await coh.oitOpen(epoch)),
  daos_oit_close: ({ oh }, { session }) => session.close(oh),
  daos_oit_list: async (args) => args.oids.write(oidBytes(await nextPage(args, (options) => args.oh.list(options)))),
  daos_oit_list_unmarked: async (args) =>
    args.oids.write(oidBytes(await nextPage(args, (options) => args.oh.list({ ...options, only: 'unmarked' })))),

  async daos_oit_list_filter(args) {
    const records: Buffer[] = [];
    const only = (oid: ObjectId, marker: Uint8Array | undefined): boolean => {
      records.push(structBytes(WIRE.structs['struct daos_wire_marked'], { ...oid, marker, size: marker?.length }));
      return true;
    };
    await nextPage(args, (options) => args.oh.list({ ...options, only }));
    args.page.write(Buffer.concat(records));
  },

  daos_oit_mark: ({ oh, oid, marker }) => oh.mark(oid, marker.isNull ? undefined : marker.bytes),
};
