import type { Epoch } from '@daos/common';
import type { VosVersion } from '@daos/vos';

import { over, type Piece } from '../ec/restore/pieces.js';
import type { Events, Layer } from '../ec/restore/settled.js';
import { firstNotBelow } from '../merge/members.js';

/** What a shard shows of a key at one of the epochs that are verified. */
export interface KeyState {
  /** Index of that epoch. */
  readonly view: number;
  readonly exists: boolean;
  /** The visible pieces of an array, holes included, each with its `version`. */
  readonly pieces: readonly Piece[];
  readonly single: VosVersion | undefined;
  /** What is newer than this was not visible in the view before. */
  readonly after: Epoch;
  /** The array's layers above `after`, oldest first, also those that others cover. */
  readonly layers: readonly (readonly Piece[])[];
}

const NO_LAYERS: ReadonlyMap<Epoch, Layer> = new Map();

/**
 * The states of a key in those `views` (ascending) in which it may differ from the one before, so the work follows the history and not the
 * number of snapshots. `levels`: the logs of the object and of the keys down to this one.
 */
export function* keyStates(levels: readonly Events[], views: readonly Epoch[], layers = NO_LAYERS): Generator<KeyState> {
  const epochs = [...new Set([...levels.flatMap((events) => [...events.keys()]), ...layers.keys()])].sort((a, b) => (a < b ? -1 : 1));
  const isMade = levels.map(() => false);
  let pieces: readonly Piece[] = [];
  let single: VosVersion | undefined;
  let unseen: (readonly Piece[])[] = [];
  let existed = false;
  for (let at = 0; at < epochs.length;) {
    const view = firstNotBelow(views, epochs[at] as Epoch);
    const last = views[view];
    if (last === undefined) return;
    for (let epoch; (epoch = epochs[at]) !== undefined && epoch <= last; at++) {
      for (const [level, events] of levels.entries()) {
        const event = events.get(epoch);
        if (event?.isPunched) {
          isMade.fill(false, level);
          [pieces, single, unseen] = [[], undefined, []];
        }
        if (event?.isMade) isMade[level] = true;
      }
      const layer = layers.get(epoch);
      if (layer?.single) single = layer.single.size > 0 ? layer.single : undefined;
      else if (layer) unseen.push(layer.pieces);
    }
    const exists = !isMade.includes(false);
    if (exists) {
      pieces = over(uppermost(unseen), pieces);
      yield { view, exists, pieces, single, after: existed ? (views[view - 1] as Epoch) : 0n, layers: unseen };
      unseen = [];
    } else yield { view, exists, pieces: [], single: undefined, after: 0n, layers: [] };
    existed = exists;
  }
}

/** What shows of layers, of which each covers those before it. */
export function uppermost(layers: readonly (readonly Piece[])[]): readonly Piece[] {
  if (layers.length <= 1) return layers[0] ?? [];
  const half = layers.length >> 1;
  return over(uppermost(layers.slice(half)), uppermost(layers.slice(0, half)));
}
