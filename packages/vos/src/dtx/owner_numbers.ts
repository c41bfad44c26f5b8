/** Numbers below this have a meaning of their own. */
const OWNER_FIRST = 2;
const OWNER_MAX = 0xffff_ffff;
/** More than are staged between two commits. */
const SPARE_MAX = 4096;

/** Hands out the local numbers of a container's open transactions: what these write carries them, and their rows are found by them. */
export class OwnerNumbers {
  private next = OWNER_FIRST;
  private readonly spare: number[] = [];

  constructor(private readonly isInUse: (owner: number) => boolean) {}

  /** An earlier run has given this one out. */
  skip(owner: number): void {
    if (owner >= this.next) this.next = after(owner);
  }

  /** One that nobody has had for as long as can be. */
  take(): number {
    while (this.isInUse(this.next)) this.next = after(this.next);
    const owner = this.next;
    this.next = after(owner);
    return owner;
  }

  /**
   * The number of a staged update is nowhere but in its row, so the next one can have it at once. Then the index sees the same few rows come and
   * go, instead of a new key for each update that a checkpoint has to sort and remove.
   */
  takeForStaged(): number {
    for (let owner = this.spare.pop(); owner !== undefined; owner = this.spare.pop()) if (!this.isInUse(owner)) return owner;
    return this.take();
  }

  giveBackStaged(owner: number): void {
    if (this.spare.length < SPARE_MAX) this.spare.push(owner);
  }
}

function after(owner: number): number {
  return owner === OWNER_MAX ? OWNER_FIRST : owner + 1;
}
