// The verbs that read the files in archives, without a system.
import { mkdir, open, stat, type FileHandle } from 'node:fs/promises';

import { ArchivedTree, type ArchivedEntry } from '@daos/archive/internal';
import { formatBytes } from '@daos/control';
import { UsageError, type VerbContext, type VerbResult } from '@daos/control/cli';
import { isDirectory } from '@daos/dfs/internal';
import { decodeByteText, encodeByteText } from '@daos/gurt';

import { STANDARD_STREAM, readArchiveFile, type ReadProgress } from '../../archive/archive_file.js';
import { ArchivedFolder, archivedPath } from '../../archive/archived_folder.js';
import { Copier, type CopyStats } from '../../filesystem/copy/copier.js';
import { localEnd } from '../../filesystem/copy/tree_end.js';
import { modeText, shown, timeText, typeName } from '../../filesystem/entries.js';
import { wordsOf } from '../../filesystem/words.js';
import { withStatusLine } from '../../status_line.js';
import { failOrInterrupt, readText } from './report.js';

/** `daos container list-backup`. */
export async function list(context: VerbContext): Promise<VerbResult> {
  const tree = await readTree(context);
  const json: unknown[] = [];
  const show = (entry: ArchivedEntry): void => {
    const { mode, uid, gid, mtimeNs } = entry.inode;
    const [path, size, target] = [archivedPath(entry), entry.size, entry.target && decodeByteText(entry.target)];
    const details = `${modeText(mode)} ${`${uid}/${gid}`.padEnd(11)} ${String(size).padStart(12)} ${timeText(mtimeNs)}`;
    if (context.json)
      json.push({ path, type: typeName(mode), mode: mode & 0o7777, uid, gid, size, mtime_ns: mtimeNs, ...(target && { target }) });
    else
      context.io.print(
        context.options.long === true ? `${details} ${shown(path)}${target ? ` -> ${shown(target)}` : ''}\n` : `${shown(path)}\n`,
      );
    if (isDirectory(entry.inode)) for (const child of tree.children(entry)) show(child);
  };
  selected(context, tree).forEach(show);
  return { json };
}

/** `daos container extract-backup`. */
export async function extract(context: VerbContext): Promise<VerbResult> {
  const dst = String(context.options.dst);
  const archives: FileHandle[] = [];
  try {
    for (const path of context.options.file as string[]) archives.push(await openArchive(path));
    const tree = await readTree(context);
    const entries = selected(context, tree);
    const names = new Set(entries.map(({ name }) => decodeByteText(name)));
    if (names.size < entries.length) throw new UsageError(`two of the paths would have the same name in ${dst}; extract them separately`);
    const { directories, files, links, bytes } = await copyOut(context, new ArchivedFolder(tree, archives, tree.root()), entries).catch(
      failOrInterrupt(context, `failed to extract to ${dst}`, `interrupted; ${dst} is incomplete`),
    );
    context.io.print(`Successfully extracted ${files} ${files === 1 ? 'file' : 'files'} (${formatBytes(bytes)}) to ${dst}\n`);
    return { json: { num_dirs: directories, num_files: files, num_links: links, bytes } };
  } finally {
    await Promise.all(archives.map((archive) => archive.close()));
  }
}

async function copyOut(context: VerbContext, root: ArchivedFolder, entries: readonly ArchivedEntry[]): Promise<CopyStats> {
  const [dst, ignoresUnsupported] = [String(context.options.dst), context.options.ignoreUnsupported === true];
  const isNew = (await mkdir(encodeByteText(dst), { recursive: true })) !== undefined;
  const end = localEnd(dst);
  const to = await end.folder(await end.follow(end.path));
  let { io } = context;
  const copier = new Copier({
    signal: context.signal,
    preserved: 'all',
    copiesXattrs: false,
    onUnsupported: (path, what) => (ignoresUnsupported ? undefined : io.error(`${what} not supported on destination: '${path}'`)),
    onNotice: (path, what) => io.notice(`${what} not copied: '${path}'`),
    onFailure: ({ message }) => io.error(message),
  });
  const { stats } = copier;
  const copyAll = async (inner: VerbContext): Promise<void> => {
    ({ io } = inner);
    for (const entry of entries) {
      // An existing directory keeps its own attributes.
      if (!entry.parent && !isNew) await copier.copyContents(root, to);
      else await copier.copy(root.at(entry.parent ?? entry), root.nodeOf(entry), to, entry.name);
    }
  };
  await withStatusLine(context, () => `Extracting: ${stats.files} files, ${formatBytes(stats.bytes)}`, copyAll);
  if (stats.ownersLost > 0) context.io.notice(`not permitted to preserve the owner or group of ${stats.ownersLost} entries`);
  if (copier.failure) throw copier.failure.status;
  if (stats.unsupported > 0 && !ignoresUnsupported) throw new Error('not all was copied; --ignore-unsupported accepts that');
  return stats;
}

async function openArchive(path: string): Promise<FileHandle> {
  if (path !== STANDARD_STREAM && (await stat(encodeByteText(path))).isFile()) return open(encodeByteText(path));
  throw new UsageError(`${path} is not a regular file; an archive is verified before it is extracted, so save it first`);
}

/** Verifies all archives. */
async function readTree(context: VerbContext): Promise<ArchivedTree> {
  const tree = new ArchivedTree();
  for (const file of context.options.file as string[]) {
    const progress: ReadProgress = { bytes: 0, totalBytes: undefined };
    await withStatusLine(
      context,
      (seconds) => `Reading: ${readText(progress, seconds)}`,
      () => readArchiveFile(file, async (record, dataOffset) => tree.add(record, dataOffset), context.signal, progress),
    ).catch(failOrInterrupt(context, `failed to read ${file}`, 'interrupted'));
  }
  return tree;
}

/** The entries that the arguments name; without any, the root. Symlinks are not followed. */
function selected(context: VerbContext, tree: ArchivedTree): ArchivedEntry[] {
  const paths = wordsOf(context);
  return (paths.length > 0 ? paths : ['/']).map((path) => {
    let entry: ArchivedEntry | undefined = tree.root();
    for (const name of path.split('/'))
      if (name !== '' && name !== '.') entry &&= name === '..' ? entry.parent : tree.child(entry, encodeByteText(name));
    if (!entry) throw new Error(`${path}: no such file or directory in the archive; "daos container list-backup" lists them`);
    return entry;
  });
}
