import { forEachLimit } from '@daos/gurt';

import type { TreeFolder, TreeNode } from './folder.js';

/** Sizes asked for at once, where a listing has none: few, because the copy goes on meanwhile. */
const SIZES_IN_FLIGHT = 8;

/** Counts what there is to copy, while it is being copied. What cannot be read is left out: the copy tells of it. */
export class Census {
  files = 0;
  bytes = 0;
  isComplete = false;

  constructor(private readonly signal: AbortSignal) {}

  /** Counts everything in a folder. */
  async countFolder(folder: TreeFolder): Promise<void> {
    const folders = [folder];
    for (let at = folders.pop(); at !== undefined && !this.signal.aborted; at = folders.pop()) {
      const listed = at;
      await forEachLimit(listed.nodes(), SIZES_IN_FLIGHT, async (node) => {
        if (this.signal.aborted) return;
        const counted =
          node.kind === 'directory' ? listed.openFolder(node).then((found) => void folders.push(found)) : this.countNode(listed, node);
        await counted.catch(() => undefined);
      }).catch(() => undefined);
      if (listed !== folder) await listed.close();
    }
  }

  /** Counts one entry, with all it holds. */
  async count(from: TreeFolder, node: TreeNode): Promise<void> {
    if (node.kind !== 'directory') return this.countNode(from, node);
    const folder = await from.openFolder(node);
    try {
      await this.countFolder(folder);
    } finally {
      await folder.close();
    }
  }

  private async countNode(from: TreeFolder, node: TreeNode): Promise<void> {
    if (node.kind !== 'file') return;
    this.bytes += node.size ?? (await sizeOf(from, node));
    this.files++;
  }
}

async function sizeOf(from: TreeFolder, node: TreeNode): Promise<number> {
  const file = await from.openSource(node);
  try {
    return await file.size();
  } finally {
    await file.close();
  }
}
