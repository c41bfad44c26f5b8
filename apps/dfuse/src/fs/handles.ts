import { IntMap } from '@daos/gurt';

/** Things that the kernel has open, by the numbers that it got for them. */
export class Handles<T extends object> {
  private readonly open = new IntMap<T>();
  private last = 0;

  add(value: T): bigint {
    // a file may stay open while all other numbers are given out
    do this.last = (this.last + 1) >>> 0;
    while (this.last === 0 || this.open.get(this.last));
    this.open.set(this.last, value);
    return BigInt(this.last);
  }

  get(handle: bigint): T | undefined {
    return this.open.get(Number(handle));
  }

  take(handle: bigint): T | undefined {
    const value = this.get(handle);
    this.open.delete(Number(handle));
    return value;
  }

  get size(): number {
    return this.open.size;
  }

  values(): T[] {
    return this.open.values();
  }
}
