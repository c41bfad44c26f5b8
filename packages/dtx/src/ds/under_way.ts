import { DaosError } from '@daos/common';
import { IntChains, assert, intKeyOf } from '@daos/gurt';
import { dtxIdEquals, dtxIdText, type DtxId } from '@daos/vos';

/** The name of a transaction while something goes on with it on this target. */
export class DtxWork {
  next: DtxWork | undefined;
  readonly key: number;

  constructor(readonly id: DtxId) {
    this.key = intKeyOf(id.hlc);
  }
}

/** Transactions that are led, prepared or decided on this target at this moment: nobody else does anything with them here. */
export class DtxUnderWay {
  private readonly works = new IntChains<DtxWork>();

  has(id: DtxId): boolean {
    for (let work = this.works.first(intKeyOf(id.hlc)); work; work = work.next) if (dtxIdEquals(work.id, id)) return true;
    return false;
  }

  /** Give the result to `end`. DER_INPROGRESS when it is under way already. */
  begin(id: DtxId): DtxWork {
    if (this.has(id)) throw new DaosError('INPROGRESS', `transaction ${dtxIdText(id)} is in progress`);
    const work = new DtxWork(id);
    this.works.add(work.key, work);
    return work;
  }

  end(work: DtxWork): void {
    const wasThere = this.works.remove(work.key, work);
    assert(wasThere, 'what ends was begun');
  }
}
