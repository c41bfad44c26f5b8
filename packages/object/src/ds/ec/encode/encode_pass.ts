import { isDaosError, objectIdClass, objectIdIsErasureCoded, type DerName, type Epoch, type EpochRange, type UnitOid } from '@daos/common';
import { getLogger } from '@daos/gurt';
import { layoutGroup } from '@daos/placement';

import { isReadable } from '../../../dc/replicas.js';
import { Erasure } from '../../../dc/ec/erasure.js';
import { keyFlavours, objectIdClassBits } from '../../../key_flavours.js';
import type { ObjectRules } from '../pool_rules.js';
import { encodeStripes, type Encoding, type ServingGroup } from './encode_stripes.js';
import type { ArrayPlace } from './read_cells.js';
import type { EncoderHost } from './stripe_encoder.js';
import { arraysIn, codedDkeysIn, leadsIn, objectsIn, stripesIn, type Rest, type WrittenStripe } from './written_stripes.js';

/** What one transaction encodes at the most. */
const STRIPES_MAX = 32;
const BYTES_MAX = 4 * 1024 * 1024;
/** The work itself is to end. */
const ENDS: readonly DerName[] = ['OP_CANCELED', 'NO_HDL', 'SHUTDOWN'];

const log = getLogger('object');

/** One walk over what was written to a container since an epoch. */
export class EncodePass {
  /** What was written until then need not be looked at again. */
  doneTo: Epoch;
  /** A shard of some group is not in service. */
  isBlocked = false;
  private readonly epr: EpochRange;
  private rules: ObjectRules | undefined;

  constructor(
    private readonly encoding: Encoding & { readonly host: EncoderHost },
    since: Epoch,
    private readonly rest: Rest,
  ) {
    const { upTo } = encoding;
    this.doneTo = upTo;
    this.epr = { lo: since === 0n ? 0n : since + 1n, hi: upTo };
  }

  /** `isLogged`: the change log has all that is left to encode. */
  async run(isLogged: boolean): Promise<void> {
    const { encoding, epr, rest } = this;
    await this.orLater(epr.lo, async () => {
      if (isLogged) {
        for await (const { oid, dkey } of codedDkeysIn(encoding.container, epr, rest))
          await this.orLater(epr.lo, () => this.object(oid, dkey));
        return;
      }
      for await (const unit of objectsIn(encoding.container, epr, rest)) {
        if (objectIdIsErasureCoded(unit.oid)) await this.orLater(epr.lo, () => this.object(unit));
      }
    });
  }

  private async object(unit: UnitOid, dkey?: Uint8Array): Promise<void> {
    const { encoding, epr, rest } = this;
    const flavours = keyFlavours(unit.oid);
    if (!flavours) return;
    this.rules ??= await encoding.host.rulesOf(encoding.container.uuid);
    const objectClass = objectIdClass(unit.oid);
    const erasure = new Erasure(objectIdClassBits(unit.oid) >>> 24, objectClass, unit.layoutVersion, this.rules.cellRecords);
    const group = servingGroup(this.rules, unit, erasure);
    if (!group) {
      this.isBlocked = true;
      return;
    }
    const isOwn = leadsIn(erasure, unit.shard % objectClass.groupSize);
    for await (const array of arraysIn(encoding.container, { oid: unit, flavours, dkey }, epr, isOwn, rest)) await this.array(array, group);
  }

  private async array(array: ArrayPlace, group: ServingGroup): Promise<void> {
    const { encoding, epr, rest } = this;
    const { stripes } = group.erasure;
    let some: WrittenStripe[] = [];
    let bytes = 0;
    for await (const stripe of stripesIn(encoding.container, stripes, array, epr, rest)) {
      const more = stripe.recordSize * Number(stripes.stripeRecords);
      if (some.length === STRIPES_MAX || (some.length > 0 && bytes + more > BYTES_MAX)) {
        await this.encode(array, group, some);
        some = [];
        bytes = 0;
      }
      some.push(stripe);
      bytes += more;
    }
    if (some.length > 0) await this.encode(array, group, some);
  }

  private async encode(array: ArrayPlace, group: ServingGroup, some: readonly WrittenStripe[]): Promise<void> {
    const oldest = some.reduce((least, { epoch }) => (epoch < least ? epoch : least), this.epr.hi);
    await this.orLater(oldest, async () => {
      const { encoding } = this;
      const firsts = some.map(({ first }) => first);
      const count = await encodeStripes(encoding, array, group, firsts);
      if (count > 0) encoding.host.encoded(count);
    });
    await this.rest();
  }

  /** What fails now is tried again the next time, with all that was written from an epoch on; damaged data is for the scrubber. */
  private async orLater(epoch: Epoch, work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      if (!isDaosError(error) || isDaosError(error, ...ENDS)) throw error;
      const { host, container } = this.encoding;
      host.failed();
      log.debug(`cannot encode the stripes of container ${container.uuid}: ${String(error)}`);
      if (isDaosError(error, 'CSUM')) return;
      const before = epoch > 0n ? epoch - 1n : 0n;
      if (before < this.doneTo) this.doneTo = before;
    }
  }
}

/** The places of a shard's group by member; undefined unless all are in service, and no other is to take the place of one. */
function servingGroup({ placement, faultLevel }: ObjectRules, unit: UnitOid, erasure: Erasure): ServingGroup | undefined {
  const { oid, shard, layoutVersion } = unit;
  const layout = placement.placeObject(oid, { faultLevel, layoutVersion, forClients: true });
  const found = layoutGroup(layout, Math.trunc(shard / erasure.stripes.cellCount));
  const places = [...found].sort((a, b) => erasure.memberAt(a) - erasure.memberAt(b));
  const isWhole =
    places.length === erasure.stripes.cellCount && places.every((place, member) => isReadable(place) && erasure.memberAt(place) === member);
  return isWhole ? { erasure, version: layout.version, places } : undefined;
}
