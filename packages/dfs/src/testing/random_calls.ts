import { isDaosError } from '@daos/common';

import type { Dfs } from '../dfs.js';
import type { DfsDirectory } from '../handles/directory.js';
import { DfsError, isDfsError, type ErrnoName } from '../error.js';
import type { DfsStat } from '../stat.js';
import type { FileAnswer, FileCall } from './file_model.js';

/** Refusals that say something about the names. After any other error nobody knows what became of the call. */
const REFUSALS: readonly ErrnoName[] = ['ENOENT', 'EEXIST', 'EINVAL', 'ENOTEMPTY', 'ENOTDIR', 'EISDIR', 'ELOOP', 'ENODATA', 'ESTALE'];

/** An integer from 0 below a limit. */
export type RandomBelow = (limit: number) => number;

/** Chances, and what they choose: few names, so that calls meet. Symlinks lead to folders or nowhere. */
const KINDS = [
  'read',
  'read',
  'list',
  'list',
  'stat',
  'tag',
  'create',
  'touch',
  'mkdir',
  'mkdir',
  'mkdirs',
  'mkdirs',
  'mkdirs',
  'write',
  'write',
  'write',
  'write',
  'setTag',
  'symlink',
  'remove',
  'removeAll',
  'rename',
  'rename',
  'rename',
  'renameNew',
  'exchange',
  'enter',
  'enter',
  'enter',
  'enter',
  'createIn',
  'createIn',
  'removeIn',
  'moveIn',
] as const;
const NAMES = ['a', 'b', 'c'] as const;

/** `serial` makes what is written different each time. */
export function randomCall(below: RandomBelow, client: string, serial: number): FileCall {
  const kind = KINDS[below(KINDS.length)] ?? 'list';
  const path = randomPath(below);
  switch (kind) {
    case 'write':
      return { kind, path, value: `${serial}${'.'.repeat(below(4))}` };
    case 'setTag':
    case 'mkdir':
    case 'mkdirs':
      return { kind, path, value: String(serial) };
    case 'symlink':
      return { kind, path, value: `/${NAMES[below(NAMES.length)]}` };
    case 'rename':
    case 'renameNew':
    case 'exchange':
      return { kind, path, to: randomPath(below) };
    case 'enter':
      return { kind, path, client };
    case 'createIn':
    case 'removeIn':
    case 'moveIn':
      return { kind, path: randomPath(below, 1), client };
    default:
      return { kind, path };
  }
}

function randomPath(below: RandomBelow, depthMax = 3): string {
  // Mostly short ones: there is something more often.
  return Array.from({ length: 1 + below(1 + below(depthMax)) }, () => `/${NAMES[below(NAMES.length)]}`).join('');
}

/** A client that makes such calls. */
export class FileClient {
  private entered: DfsDirectory | undefined;

  constructor(private readonly dfs: Dfs) {}

  /** Throws when the answer says nothing about the names. */
  async make(call: FileCall): Promise<FileAnswer> {
    try {
      return (await this.run(call)) ?? 'ok';
    } catch (error) {
      // What a server refuses is no answer of the file system.
      if (isDfsError(error, ...REFUSALS) && !isDaosError(error.cause)) return error.code;
      throw error;
    }
  }

  private async run(call: FileCall): Promise<FileAnswer | undefined> {
    const { dfs } = this;
    const { path } = call;
    switch (call.kind) {
      case 'read':
        return `=${(await dfs.readFile(path)).toString()}`;
      case 'list':
        return this.list(path);
      case 'tree':
        return (await this.tree(path)).sort().join('\n');
      case 'stat':
        return statText(await dfs.lstat(path));
      case 'tag':
        return `=${(await dfs.getxattr(path, 'tag')).toString()}`;
      case 'setTag':
        return void (await dfs.setxattr(path, 'tag', Buffer.from(call.value)));
      case 'create':
      case 'touch':
        return (await dfs.open(path, { create: true, exclusive: call.kind === 'create', access: 'rw' })).close().then(() => undefined);
      case 'mkdir':
      case 'mkdirs':
        return void (await dfs.mkdir(path, { recursive: call.kind === 'mkdirs' }));
      case 'write':
        return void (await dfs.writeFile(path, Buffer.from(call.value)));
      case 'symlink':
        return void (await dfs.symlink(call.value, path));
      case 'remove':
      case 'removeAll':
        return void (await dfs.remove(path, { force: call.kind === 'removeAll' }));
      case 'rename':
      case 'renameNew':
        return void (await dfs.rename(path, call.to, { noReplace: call.kind === 'renameNew' }));
      case 'exchange':
        return void (await dfs.exchange(path, call.to));
      case 'enter':
        this.entered = await dfs.directory(path);
        return undefined;
      default:
        return this.runIn(this.entered, call.kind, path.slice(1));
    }
  }

  private async list(path: string): Promise<FileAnswer> {
    const names: string[] = [];
    for await (const { name } of this.dfs.readdir(path)) names.push(name);
    return `:${names.sort().join()}`;
  }

  private async tree(path: string): Promise<string[]> {
    const found: string[] = [];
    for await (const { name } of this.dfs.readdir(path)) {
      const below = `${path === '/' ? '' : path}/${name}`;
      const stat = await this.dfs.lstat(below);
      if (stat.isDirectory()) found.push(`${below} folder `, ...(await this.tree(below)));
      else if (stat.isSymbolicLink()) found.push(`${below} symlink ${await this.dfs.readlink(below)}`);
      else found.push(`${below} file ${(await this.dfs.readFile(below)).toString()}`);
    }
    return found;
  }

  private async runIn(folder: DfsDirectory | undefined, kind: 'createIn' | 'removeIn' | 'moveIn', name: string): Promise<undefined> {
    if (!folder) throw new DfsError('ENOENT', kind, name, 'no folder was entered');
    if (kind === 'createIn') await (await folder.createFile(name, { exclusive: true }))?.close();
    else if (kind === 'removeIn') await folder.remove(name);
    else await this.dfs.root.rename(name, folder, name);
  }
}

function statText(stat: DfsStat): string {
  if (stat.isDirectory()) return 'folder ';
  return `${stat.isFile() ? 'file' : 'symlink'} ${stat.size}`;
}
