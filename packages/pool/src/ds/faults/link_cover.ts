/** Requests from one rank to another fail. */
export interface BrokenLink {
  readonly from: number;
  readonly to: number;
}

/**
 * Few ranks without which no link is broken: a greedy vertex cover. Among ranks with equally many broken links, it prefers the one that
 * more peers cannot reach, and then one that is not `leader`.
 */
export function coverLinks(links: readonly BrokenLink[], leader: number): number[] {
  const cover: number[] = [];
  for (let left = links; left.length > 0;) {
    const peers = new Map<number, Set<number>>();
    const accusers = new Map<number, number>();
    for (const { from, to } of left) {
      peers.set(from, (peers.get(from) ?? new Set<number>()).add(to));
      peers.set(to, (peers.get(to) ?? new Set<number>()).add(from));
      accusers.set(to, (accusers.get(to) ?? 0) + 1);
    }
    const before = (a: number, b: number): number =>
      (peers.get(b)?.size ?? 0) - (peers.get(a)?.size ?? 0) ||
      (accusers.get(b) ?? 0) - (accusers.get(a) ?? 0) ||
      Number(a === leader) - Number(b === leader) ||
      b - a;
    const worst = [...peers.keys()].reduce((a, b) => (before(a, b) <= 0 ? a : b));
    cover.push(worst);
    left = left.filter(({ from, to }) => from !== worst && to !== worst);
  }
  return cover;
}
