import { createHash } from 'node:crypto';

import type { Container, DaosObject, Tx } from '@daos/client';
import { objectIdToString } from '@daos/common';
import { dfsMount, type Dfs } from '@daos/dfs';

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');
const digest = (bytes: Uint8Array): string => createHash('sha1').update(bytes).digest('hex');

/** One sorted line per akey, with its merged extents and a digest of its value. */
export async function dumpObjects(container: Container, at?: Tx): Promise<string[]> {
  const lines: string[] = [];
  for await (const oid of container.objects(at && { tx: at })) {
    const object = container.objOpen(oid, { mode: 'ro', at });
    for await (const dkey of object.dkeys()) {
      for await (const akey of object.akeys(dkey)) {
        lines.push(`${objectIdToString(oid)} ${hex(dkey)} ${hex(akey)} ${await dumpValue(object, dkey, akey)}`);
      }
    }
  }
  return lines.sort();
}

async function dumpValue(object: DaosObject, dkey: Uint8Array, akey: Uint8Array): Promise<string> {
  const [single] = await object.fetch(undefined, dkey, [{ akey, type: 'single' }]);
  if (single && single.size > 0) return `single ${digest(single.data)}`;
  const { items } = await object.listRecxs(undefined, dkey, akey, { limit: 4096 });
  const recxs: { idx: bigint; nr: bigint }[] = [];
  for (const { recx } of items) {
    const last = recxs.at(-1);
    if (last && last.idx + last.nr === recx.idx) last.nr += recx.nr;
    else recxs.push({ ...recx });
  }
  if (!items[0]) return 'empty';
  const { recordSize } = items[0];
  const [array] = await object.fetch(undefined, dkey, [{ akey, type: 'array', recordSize, recxs }]);
  return `${recordSize} x ${recxs.map(({ idx, nr }) => `${idx}+${nr}`).join()} ${digest(array?.data ?? Buffer.of())}`;
}

/** One sorted line per path, with what stat shows and a digest of the content. */
export async function dumpFiles(container: Container, snapshot?: string): Promise<string[]> {
  const dfs = await dfsMount(container, { mode: 'ro', ...(snapshot && { snapshot }) });
  const lines = await dumpTree(dfs, '/');
  await dfs.umount();
  return lines.sort();
}

async function dumpTree(dfs: Dfs, path: string): Promise<string[]> {
  const stat = await dfs.lstat(path);
  const content = stat.isFile() ? digest(await dfs.readFile(path)) : stat.isSymbolicLink() ? await dfs.readlink(path) : '';
  const names = stat.isFile() ? (await dfs.listxattr(path)).sort() : [];
  const stored = await Promise.all(names.map(async (name) => `${name}=${hex(await dfs.getxattr(path, name))}`));
  // An annotation has the epoch of the content, which is another in a copy.
  const xattrs = stored.map((text) => text.replace(/(?<=^user\.daos\.annotation=01).{16}/, ''));
  const lines = [[path, stat.mode, stat.uid, stat.gid, stat.nlink, stat.size, stat.mtimeNs, stat.ctimeNs, content, ...xattrs].join(' ')];
  if (!stat.isDirectory()) return lines;
  for await (const { name } of dfs.readdir(path)) lines.push(...(await dumpTree(dfs, `${path === '/' ? '' : path}/${name}`)));
  return lines;
}
