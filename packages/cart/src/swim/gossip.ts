import type { Members } from './members.js';
import type { SwimUpdate } from './message.js';
import { PIGGYBACK_SENDS_MAX } from './parameters.js';

/** There is a ring for each number of times that news goes out. */
const RINGS = PIGGYBACK_SENDS_MAX;
/** Of the news in the message that is being filled: how often each went out before. */
const sent: number[] = [];

/**
 * What is new of members. It goes out a limited number of times, and what went out least often goes first: in a network that loses
 * messages there is always more news than room, and the latest has to reach everybody in time.
 *
 * News that went out equally often is a ring of places, in its order. There is one place per rank, as only the latest of a member is
 * news, and one per ring, where it begins and ends.
 */
export class Gossip {
  /** The places before and after each place, which is its own neighbour while it is in no ring. Those of the rings come first. */
  private links: Uint16Array | Uint32Array = new Uint16Array();

  constructor(private readonly members: Members) {
    this.grow(2 * RINGS);
  }

  /** What is known of a member has changed. */
  add(rank: number): void {
    const place = RINGS + rank;
    if (2 * place >= this.links.length) this.grow(2 * place);
    this.move(place, 0);
  }

  /** There is nothing to say of a member any more. */
  remove(rank: number): void {
    if (2 * (RINGS + rank) < this.links.length) this.unlink(RINGS + rank);
  }

  /** Adds news to a message until it has `end` updates. A member that is in it already waits for another one. */
  fill(updates: SwimUpdate[], end: number): void {
    const { links } = this;
    const named = updates.length;
    for (let ring = 0; ring < RINGS && updates.length < end; ring++) {
      const last = links[2 * ring] as number;
      let next = links[2 * ring + 1] as number;
      for (let place = ring; place !== last && updates.length < end;) {
        place = next;
        next = links[2 * place + 1] as number;
        const update = this.members.update(place - RINGS) as SwimUpdate;
        if (isNamed(updates, named, update.rank)) this.move(place, ring);
        else sent[updates.push(update) - 1] = ring;
      }
    }
    for (let i = named; i < updates.length; i++) {
      const place = RINGS + (updates[i] as SwimUpdate).rank;
      const ring = (sent[i] as number) + 1;
      if (ring < RINGS) this.move(place, ring);
      else this.unlink(place);
    }
  }

  /** Puts a place at the end of a ring. */
  private move(place: number, ring: number): void {
    this.unlink(place);
    const { links } = this;
    const last = links[2 * ring] as number;
    links[2 * place] = last;
    links[2 * place + 1] = ring;
    links[2 * last + 1] = place;
    links[2 * ring] = place;
  }

  private unlink(place: number): void {
    const { links } = this;
    const before = links[2 * place] as number;
    const after = links[2 * place + 1] as number;
    links[2 * before + 1] = after;
    links[2 * after] = before;
    links[2 * place] = links[2 * place + 1] = place;
  }

  private grow(places: number): void {
    const old = this.links;
    this.links = new (places > 0x1_0000 ? Uint32Array : Uint16Array)(2 * places).map((_, i) => i >> 1);
    this.links.set(old);
  }
}

function isNamed(updates: readonly SwimUpdate[], named: number, rank: number): boolean {
  for (let i = 0; i < named; i++) if (updates[i]?.rank === rank) return true;
  return false;
}
