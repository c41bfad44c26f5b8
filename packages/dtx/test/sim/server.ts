import { DaosError, Hlc, isDaosError } from '@daos/common';
import type { SimProcess, Simulation } from '@daos/simulation';
import { DtxHandle } from '@daos/vos';

import { Dtx, type DtxHost, type DtxParticipant, type DtxPeers } from '../../src/ds/index.js';
import { connect } from './connect.js';
import type { Layout } from './layout.js';
import type { Answer, Body, Op, Packet, Reply, SentDtx } from './messages.js';
import { SimShard } from './shard.js';

const PLACE = { pool: 'pool', container: 'container' };
const CALL_MS = 400;
const FLUSH_MS_MAX = 2;
/** Another thread knows the pool map. */
const MAP_MS_MAX = 0.5;
/** Chance that a step of a transaction waits for the device. */
const DEVICE_CHANCE = 0.1;
/** Chance that an order to another server, other than to prepare, is given twice. */
const REPEAT_CHANCE = 0.05;
const REPEAT_MS_MAX = 100;
/** Clocks of hosts are so far apart at first. */
const SKEW_MS_MAX = 400;
/** As engines do whose clocks were set: they talk to others that are so far ahead. */
const CLOCK_EPSILON = 30n * 16_000_000_000n;

/** A server with one target. Its shard, its clock and what it knows of the pool map outlive crashes. */
export class SimServer {
  /** Set by the first boot. */
  process!: SimProcess<Packet>;
  /** Version of the pool map that it knows. */
  version = 1;
  isReadable = true;
  private dtx: Dtx | undefined;
  private readonly shard = new SimShard(() => this.process.sleep(this.process.random.next() * FLUSH_MS_MAX));
  private readonly hlc = new Hlc(() => this.process.clock.wallMs(), CLOCK_EPSILON);

  constructor(
    simulation: Simulation<Packet>,
    readonly rank: number,
    private readonly layout: Layout,
    private readonly servers: readonly SimServer[],
  ) {
    simulation.process(`s${rank}`, (process) => {
      if (process.incarnation === 1) process.clock.jump(Math.round((2 * process.random.next() - 1) * SKEW_MS_MAX));
      this.process = process;
      this.boot();
    });
  }

  get openCount(): number {
    return this.shard.openCount;
  }

  contents(): ReadonlyMap<string, readonly string[]> {
    return this.shard.contents();
  }

  learn(version: number): void {
    if (version <= this.version) return;
    this.version = version;
    if (this.process.isUp) this.dtx?.mapChanged(PLACE.pool);
  }

  private boot(): void {
    const { process, hlc, shard, layout, rank } = this;
    shard.recover(hlc.get());
    const call = async (to: DtxParticipant, body: Body): Promise<Reply> => {
      const server = this.servers[to.rank] as SimServer;
      const reply = await rpc.call(server.process, { hlc: hlc.get(), version: this.version, body }, process.clock.monotonicMs() + CALL_MS);
      hlc.receive(reply.hlc);
      return reply;
    };
    const tell = (to: DtxParticipant, body: Body): Promise<Reply> => {
      if (process.random.next() < REPEAT_CHANCE) {
        process.clock.setTimer(process.random.next() * REPEAT_MS_MAX, () => {
          call(to, body).catch((error: unknown) => {
            if (!isDaosError(error)) throw error;
          });
        });
      }
      return call(to, body);
    };
    const peers: DtxPeers = {
      commit: async (to, _place, ids) => void (await tell(to, { kind: 'commit', ids })),
      abort: async (to, _place, tried) => void (await tell(to, { kind: 'abort', tried })),
      check: async (to, _place, tries) => (await tell(to, { kind: 'check', tries })).standings ?? [],
    };
    const host: DtxHost = {
      clock: process.clock,
      peers,
      now: () => hlc.get(),
      isHere: (participant) => participant.rank === rank,
      mapVersion: () => this.version,
      isUnclean: () => Promise.resolve(false),
      inService: async (_place, participants) => {
        await process.sleep(process.random.next() * MAP_MS_MAX);
        return participants.filter((one) => layout.serves(one.rank, this.version));
      },
      withShard: async (_place, work) => work(shard),
    };
    const dtx = new Dtx(host);
    this.dtx = dtx;
    const rpc = connect(process, async (_from, { hlc: theirs, version, body }) => {
      hlc.receive(theirs);
      const answer = await this.serve(dtx, body, version, async (to, order) => void (await call(to, order))).catch((error: unknown) => {
        if (isDaosError(error, 'INPROGRESS') && (body.kind === 'read' || body.kind === 'fetch')) dtx.requestCommits(PLACE);
        throw error;
      });
      return { ...answer, hlc: hlc.get() };
    });
    dtx.opened(PLACE);
  }

  /** What is read is durable when it is told: a crash cannot take it back. */
  private async serve(dtx: Dtx, body: Body, version: number, order: (to: DtxParticipant, body: Body) => Promise<void>): Promise<Answer> {
    const { shard, hlc } = this;
    const isRead = body.kind === 'read' || body.kind === 'fetch';
    if (isRead && !this.isReadable) throw new DaosError('UNREACH', 'it was excluded');
    const admitted = 'dtx' in body ? body.dtx.version : isRead ? version : Infinity;
    if (admitted < this.version) throw new DaosError('STALE', `version ${admitted}`);
    switch (body.kind) {
      case 'read': {
        const value = shard.read(body.key);
        await shard.flush();
        return { value };
      }
      case 'fetch': {
        const epochBound = hlc.get();
        const { id, key, epoch = epochBound } = body;
        const value = shard.readAt(new DtxHandle({ id, epoch, epochBound, modificationCount: 0, isLeader: false }), key);
        await shard.flush();
        return { value, epoch };
      }
      case 'lead': {
        const { isResent, dtx: sent } = body;
        const epoch = await dtx.lead({
          ...this.partOf(sent),
          isResent,
          isConditional: sent.isWide,
          send: (to, { epoch: at, isResent: again }) => order(to, { kind: 'prepare', dtx: sent, isResent: again, epoch: at }),
        });
        return { epoch };
      }
      case 'prepare':
        await dtx.prepare({ ...this.partOf(body.dtx), isResent: body.isResent, epoch: body.epoch });
        return {};
      case 'commit':
        await dtx.commit(PLACE, body.ids);
        return {};
      case 'abort':
        await dtx.abort(PLACE, body.tried, version);
        return {};
      case 'check':
        return { standings: await dtx.check(PLACE, body.tries, version) };
    }
  }

  /** What this server has to do for a transaction. */
  private partOf({ id, ops, isWide, version }: SentDtx) {
    const { layout, rank } = this;
    const own = ops.filter(({ key }) => layout.ranksOf(key, version).includes(rank));
    // what was read is looked at before the transaction itself changes it
    const steps = [...own.filter((op) => 'since' in op), ...own.filter((op) => 'value' in op)];
    return {
      id,
      isWide,
      version,
      place: PLACE,
      participants: layout.participantsOf(
        ops.map(({ key }) => key),
        version,
      ),
      modificationCount: ops.some((op) => 'value' in op) ? steps.length : 0,
      make: (handle: DtxHandle) => this.make(handle, steps),
    };
  }

  private async make(handle: DtxHandle, steps: readonly Op[]): Promise<void> {
    const { shard, process } = this;
    for (const [i, op] of steps.entries()) {
      // the only one is begun at once
      if (i > 0 && process.random.next() < DEVICE_CHANCE) await process.sleep(process.random.next() * FLUSH_MS_MAX);
      await ('value' in op ? shard.write(handle, op.key, op.value) : shard.checkRead(handle, op.key, op.since));
    }
  }
}
