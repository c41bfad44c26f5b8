import type { Container } from '@daos/client';
import { ObjectType, hlcToUnixNs } from '@daos/common';
import { dfsMount, isDfsError, type Dfs, type DfsFile } from '@daos/dfs';
import type { Random } from '@daos/gurt';

/** Small, so that files have several chunks and whole stripes. */
export const CHUNK_BYTES = 16_384;

const pickFrom = <T>(random: Random, items: readonly T[]): T => items[random.below(items.length)]!;

async function pathsBelow(dfs: Dfs, directory: string, found = { files: [] as string[], directories: [''] }) {
  for await (const { name } of dfs.readdir(directory || '/')) {
    const [path, stat] = [`${directory}/${name}`, await dfs.lstat(`${directory}/${name}`)];
    if (stat.isFile()) found.files.push(path);
    if (stat.isDirectory() && found.directories.push(path)) await pathsBelow(dfs, path, found);
  }
  return { files: found.files.sort(), directories: found.directories.sort() };
}

export async function changeFiles(container: Container, random: Random, count: number): Promise<void> {
  await using dfs = await dfsMount(container, { posix: true });
  const { files, directories } = await pathsBelow(dfs, '');
  const size = () => random.below(pickFrom(random, [1, 100, 6 * CHUNK_BYTES]));
  const added = (to: string[]) => to[to.push(`${pickFrom(random, directories)}/${to === files ? 'f' : 'd'}${random.below(12)}`) - 1]!;
  const file = () => pickFrom(random, files) ?? '/missing';
  const directory = () => pickFrom(random, directories) || '/missing';
  const opened = (work: (one: DfsFile) => Promise<unknown>) => async () => {
    await using one = await dfs.open(file(), { access: 'rw' });
    await work(one);
  };
  const create = () => dfs.writeFile(added(files), random.bytes(size()));
  const changes = [
    create,
    create,
    create,
    () => dfs.writeFile(file(), random.bytes(size())),
    () => dfs.mkdir(added(directories)),
    () => dfs.mkdir(added(directories)),
    () => dfs.symlink('somewhere', `${directory()}/link`),
    () => dfs.link(file(), added(files)),
    () => dfs.rename(file(), added(files)),
    () => dfs.rename(directory(), added(directories)),
    () => dfs.remove(file()),
    () => dfs.remove(directory(), { force: random.below(2) === 0 }),
    () => dfs.truncate(file(), BigInt(size())),
    () => dfs.chmod(file(), 0o600 + random.below(64)),
    () => dfs.utimes(random.below(2) === 0 ? file() : directory(), BigInt(random.below(1e9)) * 1_000_000_000n),
    () => dfs.setxattr(file(), `user.${random.below(2)}`, random.bytes(random.below(3))),
    () => dfs.removexattr(file(), `user.${random.below(2)}`),
    opened((one) => one.write(random.bytes(1 + size()), size())),
    opened((one) => one.append(random.bytes(1 + size()))),
    opened((one) => one.punch(size(), 1 + size())),
  ];
  const failures: [fromMs: number, toMs: number][] = [];
  for (let i = 0; i < count; i++) {
    const fromMs = Date.now();
    await pickFrom(random, changes)().catch((error: unknown) => {
      if (!isDfsError(error, 'ENOENT', 'EEXIST', 'ENOTEMPTY', 'EINVAL', 'ENODATA')) throw error;
      failures.push([fromMs - 1, Date.now() + 1]);
    });
  }
  await modifyAgain(dfs, (ms) => failures.some(([fromMs, toMs]) => ms >= fromMs && ms <= toMs));
}

/** An aborted commit can raise the time of an object, which a snapshot stops showing at the next change. Contents stay as they are. */
async function modifyAgain(dfs: Dfs, isDuringFailure: (ms: number) => boolean): Promise<void> {
  const { files, directories } = await pathsBelow(dfs, '');
  for (const path of [...files, ...directories]) {
    const stat = await dfs.stat(path || '/');
    if (!isDuringFailure(Number(hlcToUnixNs(stat.content.epoch ?? 0n) / 1_000_000n))) continue;
    if (stat.isFile()) for (const size of [stat.size + 1n, stat.size]) await dfs.truncate(path, size);
    else await dfs.mkdir(`${path}/again`).then(() => dfs.remove(`${path}/again`));
  }
}

export async function changeObjects(container: Container, random: Random, count: number, classes: readonly string[]): Promise<void> {
  for (let i = 0; i < count; i++) {
    const options = { class: pickFrom(random, classes) };
    const [name, key, idx, nr] = [
      `${options.class} ${random.below(2)}`,
      `key ${random.below(4)}`,
      random.below(9000),
      1 + random.below(20_000),
    ];
    const recx = { idx: BigInt(idx), nr: BigInt(nr) };
    const kv = () => container.kv(`kv ${name}`, options);
    const array = () => container.array(`array ${name}`, { ...options, cellSize: 2, chunkSize: CHUNK_BYTES });
    const raw = container.objOpen(container.generateOid({ hi: 7n, lo: BigInt(random.below(2)) }, ObjectType.MULTI_HASHED, options));
    await pickFrom(random, [
      async () => (await kv()).put(key, random.bytes(nr)),
      async () => (await kv()).remove(key),
      () => kv().then(() => container.destroyNamed(`kv ${name}`)),
      async () => (await array()).write(recx, random.bytes(2 * nr)),
      async () => (await array()).setSize(recx.nr),
      () => raw.update(undefined, key, [{ akey: 'single', type: 'single', value: random.bytes(nr) }]),
      () => raw.update(undefined, key, [{ akey: 'array', type: 'array', recxs: [recx], value: random.bytes(nr) }]),
      () => raw.punchAkeys(undefined, key, ['array']),
      () => raw.punchDkey(undefined, key),
      () => raw.punch(undefined),
    ])();
  }
}
