// Random operations of several users go to a local directory, and through any interface to a container. Mounts and S3 enforce permissions,
// so their refusals are compared too. The libraries and commands only answer `access`, and make the changes that the local one has allowed.
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

import { daosInit, type Daos } from '@daos/client';
import { dfsMount, dfsPromises, type Dfs } from '@daos/dfs';
import { Keyspace, type User } from '@daos/dfs/keyspace';
import { seededRandom, type Random } from '@daos/gurt';
import { byTier, seedsOf } from '@daos/gurt/testing';
import { fileXattr, setFileXattr } from '@daos/native';

import { CSdk } from '../../src/c_sdk.js';
import { TempSystem, WORKSPACE } from '../../src/index.js';
import { ended, mountAt, mountObstacle } from '../../src/mounts.js';
import { runDaos } from './daos_in_process.js';
import { isRoot } from './two_mounts.js';

const STEPS = byTier({ quick: 200, long: 500 });
const ROOT: User = { uid: 0, gid: 0, gids: [0] };
const USERS: User[] = [
  ROOT,
  { uid: 1001, gid: 2001, gids: [2001] },
  { uid: 1002, gid: 2002, gids: [2002, 2001] },
  { uid: 1003, gid: 2003, gids: [2003] },
];
const ACLS = ['system.posix_acl_access', 'system.posix_acl_default'] as const;
const VERBS = ['mkdir', 'create', 'create', 'access', 'access', 'unlink', 'rename', 'link', 'chmod', 'chgrp', 'acl'] as const;

interface Call {
  readonly verb: (typeof VERBS)[number];
  readonly user: User;
  readonly path: string;
  /** A free name. */
  readonly other: string;
  /** A mode, the mask of `access`, or a group. */
  readonly bits: number;
  readonly umask: number;
  readonly acl: readonly [string, Buffer];
}

/** Undefined when the interface has no such call. */
type Interface = (call: Call) => Promise<unknown> | undefined;

const pick = <T>(random: Random, items: readonly T[]): T => items[random.below(items.length)] as T;
const byte = (path: string): Buffer => Buffer.from(path);

function randomAcl(random: Random): Buffer {
  const entries = [
    [1, -1],
    [2, 1001 + random.below(3)],
    [4, -1],
    [8, 2001 + random.below(3)],
    [16, -1],
    [32, -1],
  ] as const;
  const acl = Buffer.alloc(4 + 8 * entries.length);
  acl.writeUInt32LE(2);
  entries.forEach(([tag, id], i) => {
    acl.writeUInt32LE(tag | ((random.below(8) | random.below(8)) << 16), 4 + 8 * i);
    acl.writeInt32LE(id, 8 + 8 * i);
  });
  return acl;
}

function pathsBelow(top: string, path: string): string[] {
  const isDirectory = fs.lstatSync(top + path).isDirectory();
  return [path, ...(isDirectory ? fs.readdirSync(top + path).sort() : []).flatMap((name) => pathsBelow(top, `${path}/${name}`))];
}

function described(top: string, path: string): string[] {
  return pathsBelow(top, path).map((one) => {
    const stat = fs.lstatSync(top + one);
    const acls = ACLS.map((name) => Buffer.from(fileXattr(byte(top + one), name) ?? []).toString('hex'));
    return [one, stat.mode.toString(8), stat.uid, stat.gid, stat.isFile() ? stat.nlink : '', ...acls].join(' ');
  });
}

function randomCall(random: Random, local: string, top: string, step: number): Call {
  const paths = pathsBelow(local, top);
  const directories = paths.filter((path) => fs.lstatSync(local + path).isDirectory());
  const files = paths.filter((path) => !directories.includes(path));
  const verb = files.length === 0 ? 'create' : pick(random, VERBS);
  const other = `${pick(random, directories)}/${step}`;
  const isAttribute = ['chmod', 'chgrp', 'acl'].includes(verb);
  const existing = pick(random, isAttribute ? [...directories, pick(random, files)] : verb === 'access' ? paths : files);
  const isUsual = random.below(2) === 0;
  const usual = verb === 'mkdir' ? 0o777 : 0o666;
  const modes = { access: 1 + random.below(7), chgrp: 2001 + random.below(3), chmod: random.below(0o4000) | random.below(0o1000) | 0o111 };
  return {
    verb,
    user: isAttribute ? ROOT : pick(random, USERS),
    path: verb === 'mkdir' || verb === 'create' ? other : existing,
    other,
    bits: (modes as Record<string, number>)[verb] ?? (isUsual ? usual : random.below(0o1000) | 0o300),
    umask: isUsual ? 0o022 : pick(random, [0, 0o077]),
    acl: [ACLS[directories.includes(existing) ? random.below(2) : 0] as string, randomAcl(random)],
  };
}

/** Real and effective IDs differ meanwhile, so `access` is asked of a process of its own. */
function inKernel(top: string, { verb, user, path, other, bits, umask, acl }: Call): void {
  const at = top + path;
  if (verb === 'access') {
    const flags = [4, 2, 1].filter((bit) => bits & bit).flatMap((bit) => [{ 4: '-r', 2: '-w', 1: '-x' }[bit] as string, at, '-a']);
    const ids = [`--reuid=${user.uid}`, `--regid=${user.gid}`, `--groups=${user.gids.join()}`];
    execFileSync('setpriv', [...ids, 'test', ...flags.slice(0, -1)]);
    return;
  }
  const [before, groups] = [process.umask(umask), process.getgroups!()];
  process.setgroups!([...user.gids]);
  process.setegid!(user.gid);
  process.seteuid!(user.uid);
  try {
    if (verb === 'mkdir') fs.mkdirSync(at, bits);
    else if (verb === 'create') fs.closeSync(fs.openSync(at, 'wx', bits));
    else if (verb === 'unlink') fs.unlinkSync(at);
    else if (verb === 'rename') fs.renameSync(at, top + other);
    else if (verb === 'link') fs.linkSync(at, top + other);
    else if (verb === 'chmod') fs.chmodSync(at, bits);
    else if (verb === 'chgrp') fs.chownSync(at, -1, bits);
    else setFileXattr(byte(at), ...acl);
  } finally {
    process.seteuid!(0);
    process.setegid!(0);
    process.setgroups!(groups);
    process.umask(before);
  }
}

/** The library sees the user's IDs, while its connection stays that of root. */
async function posingAs<T>({ user, umask }: Call, run: () => Promise<T>): Promise<T> {
  const real = { geteuid: process.geteuid, getegid: process.getegid, getgroups: process.getgroups };
  const before = process.umask(umask);
  Object.assign(process, { geteuid: () => user.uid, getegid: () => user.gid, getgroups: () => [...user.gids] });
  try {
    return await run();
  } finally {
    Object.assign(process, real);
    process.umask(before);
  }
}

const succeeds = (run: () => unknown): Promise<boolean> =>
  Promise.resolve()
    .then(run)
    .then(
      () => true,
      (error: { code?: unknown; status?: unknown }) => {
        if (error.code === 'EACCES' || error.code === 'EPERM' || error.status === 1) return false;
        throw error as Error;
      },
    );

const obstacle = mountObstacle() ?? (isRoot ? undefined : 'it needs root');

(obstacle === undefined ? describe : describe.skip)(`all interfaces${obstacle ? `: not here, ${obstacle}` : ''}`, () => {
  let temp: TempSystem;
  let daos: Daos;
  let dfs: Dfs;
  let keyspace: Keyspace;
  let mount: ChildProcess;
  let program: ChildProcess;
  let replies: AsyncIterator<string>;

  beforeAll(async () => {
    temp = await TempSystem.shared();
    fs.chmodSync(temp.work, 0o755);
    fs.mkdirSync(join(temp.work, 'local'));
    await CSdk.PLAIN.compile(join(temp.work, 'calls'), [join(WORKSPACE, 'tests/src/dfs_calls.c')]);
    mount = await mountAt(temp, join(temp.work, 'mount'), ['tank', 'home', '-M']);
    const env = { ...process.env, NODE_OPTIONS: '', DAOS_AGENT_DRPC_DIR: temp.system.agentDir };
    program = spawn(join(temp.work, 'calls'), ['home'], { env, stdio: ['pipe', 'pipe', 'inherit'] });
    replies = createInterface(program.stdout!)[Symbol.asyncIterator]();
    daos = await daosInit({ agentDir: temp.system.agentDir });
    const pool = await daos.poolConnect('tank');
    dfs = await dfsMount(await pool.contOpen('home', { mode: 'rw' }));
    keyspace = await Keyspace.mount(await pool.contOpen('home', { mode: 'rw' }));
  });
  afterAll(async () => {
    program.stdin!.end();
    mount.kill('SIGINT');
    await Promise.all([once(program, 'exit'), ended(mount), keyspace.close()]);
    await daos.close();
    await temp.remove();
  });

  const ENFORCING: Record<string, Interface> = {
    mount: async (call) => inKernel(join(temp.work, 'mount'), call),
    s3({ verb, user, path, bits, umask }) {
      const empty = { size: 0, data: (async function* () {})(), annotation: () => Buffer.of(0) };
      const key = path.slice(1);
      if (verb === 'unlink') return keyspace.remove(key, user);
      if (verb === 'access' && bits === 4 && fs.statSync(join(temp.work, 'local', path)).isFile()) return keyspace.open(key, user);
      if (verb === 'create' && bits === 0o666 && umask === 0o022) return keyspace.put(key, user, empty);
      return verb === 'mkdir' && bits === 0o777 && umask === 0o022 ? keyspace.put(`${key}/`, user, empty) : undefined;
    },
  };
  const TRUSTING: Record<string, Interface> = {
    library: (call) =>
      posingAs(call, () => {
        const { verb, path, other, bits: mode, umask, acl } = call;
        return {
          mkdir: () => dfs.mkdir(path, { mode, umask }),
          create: () => dfs.writeFile(path, '', { mode, umask }),
          access: () => dfs.access(path, { read: (mode & 4) > 0, write: (mode & 2) > 0, execute: (mode & 1) > 0 }),
          unlink: () => dfs.remove(path),
          rename: () => dfs.rename(path, other),
          link: () => dfs.link(path, other),
          chmod: () => dfs.chmod(path, mode),
          chgrp: () => dfsPromises(dfs).chown(path, -1, mode),
          acl: () => dfs.setxattr(path, ...acl),
        }[verb]();
      }),
    promises(call) {
      const [files, { verb, path, bits }] = [dfsPromises(dfs), call];
      if (verb === 'create') return posingAs(call, async () => (await files.open(path, 'wx', bits)).close());
      return verb === 'mkdir' || verb === 'access' ? posingAs<unknown>(call, () => files[verb](path, bits)) : undefined;
    },
    command(call) {
      const { verb, path, bits, umask } = call;
      const words = verb === 'mkdir' && bits === 0o777 ? ['mkdir'] : verb === 'create' && bits === 0o666 ? ['put', '-'] : undefined;
      const run = async () =>
        expect(await runDaos(temp, ['fs', ...words!, `daos://tank/home${path}`], { umask })).toMatchObject({ err: '' });
      return words && posingAs(call, run);
    },
    // It has no umask, and its bridge runs as root.
    c({ verb, user, path, bits, umask }) {
      if (user !== ROOT || !(verb === 'access' || verb === 'unlink' || (umask === 0 && (verb === 'mkdir' || verb === 'create'))))
        return undefined;
      program.stdin!.write(`${verb} ${bits.toString(8)} ${path}\n`);
      return replies
        .next()
        .then(({ value }) => value === '0' || Promise.reject(Object.assign(new Error(value), { code: value === '13' && 'EACCES' })));
    },
  };

  it.each(seedsOf('interfaces', 1))('agree with a local file system on results, owners, modes and ACLs (seed %d)', async (seed) => {
    const random = seededRandom(seed);
    const [local, mounted, top] = [join(temp.work, 'local'), join(temp.work, 'mount'), `/interfaces-${seed}`];
    for (const root of [local, mounted]) {
      fs.mkdirSync(root + top);
      fs.chmodSync(root + top, 0o777);
    }
    const used = new Set<string>();
    for (let step = 0; step < STEPS; step++) {
      const call = randomCall(random, local, top, step);
      const isAllowed = await succeeds(() => inKernel(local, call));
      const parent = { ...call, path: join(call.path, '..'), bits: 1 };
      const mayTrust = isAllowed || (call.verb === 'access' && (await succeeds(() => inKernel(local, parent))));
      const candidates = Object.entries({ ...ENFORCING, ...(mayTrust && TRUSTING) });
      for (let result: Promise<unknown> | undefined; !result;) {
        const [name, run] = pick(random, candidates);
        if (!(result = run(call))) continue;
        used.add(name);
        expect({ name, call, isAllowed: await succeeds(() => result) }).toEqual({ name, call, isAllowed });
      }
      if (step % 100 === 99) expect(described(mounted, top)).toEqual(described(local, top));
    }
    expect([...used].sort()).toEqual(Object.keys({ ...ENFORCING, ...TRUSTING }).sort());
  });
});
