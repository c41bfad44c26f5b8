import { rm } from 'node:fs/promises';
import { join } from 'node:path';

import { daosInit, type Daos } from '@daos/client';
import { isDaosError, type Uuid } from '@daos/common';
import {
  ControlClient,
  leaderQuery,
  loadControlConfig,
  poolExclude,
  poolQuery,
  poolReintegrate,
  storageFormat,
  systemGetAttr,
  systemQuery,
  systemSetAttr,
} from '@daos/control';
import { until } from '@daos/gurt/testing';
import { unaryMethod } from '@daos/proto';
import { DaosResp } from '@daos/proto/mgmt/svc';
import { SystemGetAttrReq, SystemGetAttrResp, SystemSetAttrReq } from '@daos/proto/mgmt/system';

import { TempSystem, TestNetwork } from '../../src/index.js';
import { Pace } from '../pace.js';

const SERVERS = 5;
const CLIENTS = 4;
/** Of all clients: each name is asked for by every one of them, at once. The second while nothing fails and the test only waits. */
const CONTAINERS_PER_SECOND = { dense: 40, waiting: 8 };
/** Enough for two elections, and time for a busy machine. */
const CALL_TIMEOUT_MS = 60_000;
const OBJECT_IDS = 3;
const SET_ATTR = unaryMethod('/mgmt.MgmtSvc/SystemSetAttr', SystemSetAttrReq, DaosResp);
const GET_ATTR = unaryMethod('/mgmt.MgmtSvc/SystemGetAttr', SystemGetAttrReq, SystemGetAttrResp);

/**
 * Clients that all create the same containers, in the same order, until they are stopped. Whoever is told that a container was
 * created by it won; all others have to be told that it exists. Between them they ask for ids of objects.
 */
class Race {
  readonly winners = new Map<string, Uuid[]>();
  /** First ids of the ranges that clients got. */
  readonly objectIds: bigint[] = [];
  private readonly pace = new Pace(CONTAINERS_PER_SECOND.dense, CLIENTS);
  private isStopped = false;
  private readonly running: Promise<unknown>;

  constructor(
    clients: readonly Daos[],
    readonly name: string,
  ) {
    this.running = Promise.all(clients.map((client) => this.run(client)));
    this.running.catch(() => undefined);
  }

  /** Waits until so many more containers are there. */
  async goesOn(count = 8): Promise<void> {
    const enough = this.winners.size + count;
    await Promise.race([this.running, until(() => this.winners.size >= enough, 100)]);
  }

  /** Nothing fails any more. */
  slowDown(): void {
    this.pace.perSecond = CONTAINERS_PER_SECOND.waiting;
  }

  /** Throws what a client was refused for. */
  async stop(): Promise<void> {
    this.isStopped = true;
    await this.running;
  }

  private async run(client: Daos): Promise<void> {
    const pool = await client.poolConnect('tank');
    const home = await pool.contOpen('home', { mode: 'rw' });
    for (let number = 0; !this.isStopped; number++) {
      await this.pace.step();
      const label = `${this.name}-${number}`;
      try {
        const uuid = await pool.contCreate({ label, timeoutMs: CALL_TIMEOUT_MS });
        this.winners.set(label, [...(this.winners.get(label) ?? []), uuid]);
      } catch (error) {
        if (!isDaosError(error, 'EXIST')) throw error;
      }
      this.objectIds.push(await home.allocOids(OBJECT_IDS, { timeoutMs: CALL_TIMEOUT_MS }));
    }
    await home.close();
    await pool.close();
  }
}

describe('five servers, all with replicas of the metadata', () => {
  let network: TestNetwork;
  let temp: TempSystem;
  let admin: ControlClient;
  let clients: Daos[];
  const races: Race[] = [];

  beforeAll(async () => {
    network = await TestNetwork.open();
    temp = await TempSystem.start({ servers: SERVERS, targets: 1, network, engineEnv: { RDB_ELECTION_TIMEOUT: '3000' } });
    await connect();
  });
  afterAll(async () => {
    await disconnect();
    await temp.remove();
    await network.close();
  });

  it('lose nothing when two hosts die at once, among them those of both leaders; the hosts come back', async () => {
    const race = begin('loss');
    await race.goesOn();
    const lost = new Set([await systemLeader(), await poolLeader()]);
    await Promise.all([...lost].map((server) => temp.system.killServer(server)));
    await systemSetAttr(admin, { after: 'the loss' });
    await race.goesOn();
    await opensAndMakesSnapshot(clients[0]!);
    await createsAndDestroys(clients[0]!);
    race.slowDown();
    for (const server of lost) temp.system.startServer(server);
    await until(async () => (await joined()) === SERVERS, 100);
    await race.stop();
    await expectOneWinnerEach(race);
  }, 180_000);

  it('follow one leader only while the old ones are cut off, and agree when the network heals', async () => {
    const race = begin('cut');
    await race.goesOn();
    const [oldLeader, oldPoolLeader] = [await systemLeader(), await poolLeader()];
    network.isolate(oldLeader, oldPoolLeader);
    const late = setAttrAt(oldLeader, 'made by', 'a leader that was cut off');
    await systemSetAttr(admin, { 'made by': 'the next leader' });
    expect(await late).toBe('refused');
    await race.goesOn();
    network.heal();
    await race.goesOn();
    await race.stop();
    await expectOneWinnerEach(race);
    await until(async () => (await joined()) === SERVERS, 100);
    await until(async () => (await attrEverywhere('made by')).every((value) => value === 'the next leader'), 100);
  }, 180_000);

  it('find everything again after all processes were killed at once', async () => {
    await disconnect();
    await temp.system.killAll();
    await temp.system.start();
    await connect();
    expect(await joined()).toBe(SERVERS);
    expect(await systemGetAttr(admin)).toMatchObject({ after: 'the loss', 'made by': 'the next leader' });
    for (const race of races) await expectOneWinnerEach(race);
  });

  it('give an engine whose disk was lost its rank back, empty, and pools take it in again', async () => {
    const server = SERVERS - 1;
    const { rank = -1, uuid } = (await systemQuery(admin)).members.find(({ addr }) => addr === address(server)) ?? {};
    await temp.system.killServer(server);
    await rm(join(temp.system.folder.dir, 'storage', `engine${server}`), { recursive: true });
    await poolExclude(admin, 'tank', { ranks: [rank], force: true });
    temp.system.startServer(server);
    await until(async () => (await storageFormat(admin, { hosts: [address(server)], replace: true })).answers.length === 1, 100);
    await until(async () => {
      const member = (await systemQuery(admin)).members.find((one) => one.rank === rank);
      return member?.state === 'joined' && member.uuid !== uuid;
    }, 100);
    await poolReintegrate(admin, 'tank', { ranks: [rank] });
    const { disabledTargets, serviceRanks } = await poolQuery(admin, 'tank', ['rebuild']);
    expect(disabledTargets).toBe(0);
    // what the rank lacks is copied to it, or stands elsewhere already
    await until(async () => (await poolQuery(admin, 'tank', ['rebuild'])).rebuild?.degraded === false, 100);
    expect(serviceRanks.length).toBeGreaterThanOrEqual(3);
    for (const race of races) await expectOneWinnerEach(race);
  });

  async function connect(): Promise<void> {
    admin = new ControlClient(await loadControlConfig(temp.system.controlConfig));
    clients = await Promise.all(Array.from({ length: CLIENTS }, () => daosInit({ agentDir: temp.system.agentDir })));
  }

  async function disconnect(): Promise<void> {
    admin.close();
    await Promise.allSettled(clients.map((client) => client.close()));
  }

  function begin(name: string): Race {
    const race = new Race(clients, name);
    races.push(race);
    return race;
  }

  async function expectOneWinnerEach(race: Race): Promise<void> {
    const pool = await clients[0]!.poolConnect('tank');
    const listed = (await pool.contList()).filter(({ label }) => label?.startsWith(`${race.name}-`));
    await pool.close();
    expect(listed).toHaveLength(race.winners.size);
    expect(new Map(listed.map(({ label, uuid }) => [label, [uuid]]))).toEqual(race.winners);
    const ids = race.objectIds.flatMap((first) => Array.from({ length: OBJECT_IDS }, (_, index) => first + BigInt(index)));
    expect(new Set(ids).size).toBe(ids.length);
  }

  function address(server: number): string {
    return `127.0.0.1:${temp.system.folder.readPlan()[server]?.port}`;
  }

  function serverAt(wanted: string): number {
    return Array.from({ length: SERVERS }, (_, server) => address(server)).indexOf(wanted);
  }

  async function systemLeader(): Promise<number> {
    return serverAt((await leaderQuery(admin)).leader);
  }

  async function poolLeader(): Promise<number> {
    const { serviceLeader } = await poolQuery(admin, 'tank', []);
    const { members } = await systemQuery(admin);
    return serverAt(members.find(({ rank }) => rank === serviceLeader)?.addr ?? '');
  }

  async function joined(): Promise<number> {
    const { members } = await systemQuery(admin);
    return members.filter(({ state }) => state === 'joined').length;
  }

  /** Asks this server alone, whoever leads. */
  async function setAttrAt(server: number, name: string, value: string): Promise<'made' | 'refused'> {
    const request = SystemSetAttrReq.fromPartial({ sys: admin.sys, attributes: { [name]: value } });
    return admin.transport.call(address(server), SET_ATTR, request, { timeoutMs: 20_000 }).then(
      () => 'made',
      () => 'refused',
    );
  }

  /** What the replica of each server holds. */
  async function attrEverywhere(name: string): Promise<(string | undefined)[]> {
    const request = SystemGetAttrReq.fromPartial({ sys: admin.sys, keys: [name] });
    const servers = Array.from({ length: SERVERS }, (_, server) => address(server));
    const answers = await Promise.all(servers.map((server) => admin.transport.call(server, GET_ATTR, request, { timeoutMs: 20_000 })));
    return answers.map(({ attributes }) => attributes[name]);
  }
});

/** What every engine of the pool is told of. */
async function opensAndMakesSnapshot(client: Daos): Promise<void> {
  await using pool = await client.poolConnect('tank');
  await using home = await pool.contOpen('home', { mode: 'rw' });
  expect(await home.createSnapshot()).toBeGreaterThan(0n);
}

/** Removes data from every engine of the pool. */
async function createsAndDestroys(client: Daos): Promise<void> {
  await using pool = await client.poolConnect('tank');
  await pool.contCreate({ label: 'brief' });
  await (await pool.contOpen('brief', { mode: 'rw' })).close();
  await pool.contDestroy('brief');
  expect((await pool.contList()).map(({ label }) => label)).not.toContain('brief');
}

/** The test's own limit ends it when the condition never comes. */
