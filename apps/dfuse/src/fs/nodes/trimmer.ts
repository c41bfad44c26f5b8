import { getLogger } from '@daos/gurt';

import type { Surroundings } from '../mounted.js';
import type { NodeTable } from './node_table.js';

/** Files and folders that the kernel may refer to. Each takes some 2 KB here. */
export const NODES_MAX = 32_768;
/** So many are looked at in one go. */
const TRIMMED_AT_ONCE = 1024;

const log = getLogger('dfuse');

/**
 * Bounds the memory for what the kernel has ever looked at: beyond the bound it is made to forget files, those first that it has known for
 * longest. Folders stay, because programs may be in them, and so does what is open.
 */
export class Trimmer {
  private isTrimming = false;
  /** Older kernels can only be told of names, one by one, each of which waits for those who list its folder. */
  private canPrune = true;

  constructor(
    private readonly table: NodeTable,
    private readonly surroundings: Pick<Surroundings, 'forgetName' | 'prune'>,
  ) {}

  /** To be called when there is one more. */
  check(): void {
    if (this.isTrimming || this.table.size <= NODES_MAX) return;
    this.isTrimming = true;
    void this.trim()
      .catch((error: unknown) => log.warn(`failed to evict cached inodes: ${String(error)}`))
      .finally(() => (this.isTrimming = false));
  }

  private async trim(): Promise<void> {
    // until it is below the bound, but not for ever: what programs use stays
    for (let left = this.table.size; left > 0 && this.table.size > NODES_MAX; left -= TRIMMED_AT_ONCE) {
      const nodes = this.table.rotate(TRIMMED_AT_ONCE).filter((node) => !node.folder && node.openCount === 0 && !node.isRemoved);
      if (this.canPrune) {
        try {
          await this.surroundings.prune(nodes.map(({ id }) => id));
          continue;
        } catch {
          this.canPrune = false;
        }
      }
      for (const node of nodes)
        for (const { parent, name } of this.table.entrancesOf(node)) await this.surroundings.forgetName(parent, name);
    }
  }
}
