import { DATA_BYTES_MAX, type RpcReply, type RpcRequest } from '@daos/cart';
import { DaosError, type Iod } from '@daos/common';
import type { VosFetchedIod } from '@daos/vos';

import { pictureOf } from '../../ec/picture.js';
import { Stripes } from '../../ec/stripes.js';
import type { ObjAnswer, ObjHead, ObjIod } from '../../rpc.js';
import { iodsOf } from '../iods.js';
import { refuseIfPunched } from '../punched.js';
import { answerOf, type ObjTarget } from '../target.js';
import { Layers, withParity } from './layers.js';

interface PictureIn {
  readonly head: ObjHead;
  readonly dkey: Uint8Array;
  readonly dataCells: number;
  readonly cellRecords: number;
  readonly iods: readonly ObjIod[];
}

interface PictureOut extends ObjAnswer {
  readonly iods: readonly { readonly size: number; readonly pieces: readonly bigint[] }[];
}

/** Serves OBJ_EC_PICTURE in a shard of parity. */
export function servePicture(target: ObjTarget, request: RpcRequest<PictureIn>): RpcReply<PictureOut> | Promise<RpcReply<PictureOut>> {
  const { input } = request;
  return target.read(request, async (admitted) => {
    const stripes = stripesOf(input);
    const iods = iodsOf(input, admitted);
    const { flavours, unit: oid, epoch, handle } = admitted;
    const wanted = iods.map((iod) => withParity(stripes, iod));
    const found = await handle.container.fetch(
      { oid, flavours, epoch, flags: 0, dkey: input.dkey, iods: wanted, sizeOnly: true, withHoles: true, bytesMax: DATA_BYTES_MAX },
      admitted.dtx,
    );
    refuseIfPunched(admitted, input.head);
    return { output: { ...answerOf(admitted, epoch), iods: iods.map((iod, i) => iodOut(stripes, iod, found[i])) } };
  });
}

function stripesOf({ dataCells, cellRecords }: PictureIn): Stripes {
  if (dataCells < 2 || cellRecords < 1)
    throw new DaosError('INVAL', `invalid stripe geometry: ${dataCells} cells of ${cellRecords} records`);
  return new Stripes({ dataCells, parityCells: 1, cellRecords });
}

function iodOut(stripes: Stripes, { recxs }: Iod, found: VosFetchedIod | undefined): PictureOut['iods'][number] {
  const layers = new Layers(found?.pieces ?? []);
  const seen = recxs.flatMap((recx) =>
    pictureOf(stripes, recx, layers.nextCopies(recx), layers.parityIn(stripes.parityOf(stripes.stripesOf(recx)))),
  );
  return {
    size: seen.length > 0 ? (found?.size ?? 0) : 0,
    pieces: seen.flatMap(({ recx, epoch, isParity }) => [recx.idx, recx.nr, epoch, isParity ? 1n : 0n]),
  };
}
