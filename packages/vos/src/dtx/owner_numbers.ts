/** Numbers below this have a meaning of their own. */
const OWNER_FIRST = 2;
const OWNER_MAX = 0xffff_ffff;

/** Hands out the local numbers of a container's open transactions: what these write carries them, and their rows are found by them. */
export class OwnerNumbers {
  private next = OWNER_FIRST;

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
}

function after(owner: number): number {
  return owner === OWNER_MAX ? OWNER_FIRST : owner + 1;
}
