import { DaosError, EPOCH_MAX, isDaosError, objectIdToString, type Uuid } from '@daos/common';
import { dsContShard } from '@daos/container/ds';
import { SCRUB_HOOKS } from '@daos/container/internal';
import { TlsTag, tlsKey, type TargetXstream, type Xstream } from '@daos/engine';
import { GroupState, OBJ_SUMMARIZE, OBJ_TARGET, OBJ_VERIFY, rangeOfDkey, severityOf, type GroupVerdict } from '@daos/object/internal';
import { POOL_CHILDREN, POOL_SYSTEM, checkServer } from '@daos/pool/ds';
import { SCRUB_DISABLED_VARIABLE, vosShardMaxWrite } from '@daos/vos';

import { SCRUB_HOLDS, SCRUB_POLL, SCRUB_RECHECK, type GroupDamage, type ScrubOrder, type ScrubProgress } from '../../../scrub_rpc.js';
import { Jobs } from '../../reconcile/jobs.js';
import { relayLeaderCalls } from './leader_calls.js';
import { PoolScrubber } from './pool_scrubber.js';
import { damageOf } from './pool_verifier.js';

/** That one target coordinates for clients at a time. */
const VERIFICATIONS_MAX = 32;
const SCRUBBERS = tlsKey<Map<Uuid, PoolScrubber>>('scrub.pools', TlsTag.TGT);

interface PollArgs {
  readonly pool: Uuid;
  readonly order: ScrubOrder | undefined;
}

/** DER_NVME_IO while the pool's device is faulty, DER_UNREACH while its shard is closed. */
export function scrubberOf(xs: TargetXstream, pool: Uuid): PoolScrubber {
  const scrubber = xs.tls(SCRUBBERS).get(pool);
  if (scrubber) return scrubber;
  throw new DaosError(xs.tls(POOL_CHILDREN).hasFaultyDevice ? 'NVME_IO' : 'UNREACH', `pool ${pool} is not open on target ${xs.target}`);
}

/** Starts a scrubber with each pool's shard, and serves verifications. */
export function startScrubTarget(xs: Xstream): void {
  const scrubbers = new Map<Uuid, PoolScrubber>();
  const isDisabled = !['', '0'].includes(process.env[SCRUB_DISABLED_VARIABLE] ?? '');
  const children = xs.tls(POOL_CHILDREN);
  xs.provide(SCRUBBERS, scrubbers);
  children.onStart((child) => {
    if (!child.isDetached)
      scrubbers
        .set(child.uuid, new PoolScrubber(xs, child, isDisabled))
        .get(child.uuid)
        ?.start();
  });
  children.onStop(async (pool) => {
    const scrubber = scrubbers.get(pool);
    scrubbers.delete(pool);
    await scrubber?.stop();
  }, true);
  xs.tls(SCRUB_HOOKS).suspect = ({ pool, container }, place) => scrubbers.get(pool)?.suspects.add(container, place);
  xs.operation(SCRUB_POLL.name, ({ pool, order }: PollArgs) => scrubberOf(xs, pool).poll(order));
  serveMembers(xs);
  serveClients(xs);
  serveRechecks(xs);
}

/** In the system xstream. A target whose shard is closed is left out of the reply. */
export function startScrubEngine(xs: Xstream): void {
  relayLeaderCalls(xs);
  xs.tls(POOL_SYSTEM).caller.handle(SCRUB_POLL, async (request) => {
    checkServer(SCRUB_POLL.name, request);
    const { pool, targets, order } = request.input;
    const polls = targets.map((target) => xs.onTarget<PollArgs, ScrubProgress>(target, SCRUB_POLL.name, { pool, order }));
    return { output: { targets: (await Promise.allSettled(polls)).flatMap((poll) => (poll.status === 'fulfilled' ? poll.value : [])) } };
  });
}

function serveMembers(xs: Xstream): void {
  xs.handle(OBJ_SUMMARIZE, async (request) => {
    checkServer(OBJ_SUMMARIZE.name, request);
    const { pool, mapVersion, oid, shard, layoutVersion, ...rest } = request.input;
    const { child, local } = scrubberOf(xs, pool);
    // A target that has left the group misses writes from then on.
    const checkMember = (): void => {
      child.lease.checkCurrent();
      if (child.mapVersion !== mapVersion) throw new DaosError('STALE', `this target has pool map version ${child.mapVersion}`);
    };
    checkMember();
    const output = await local.summarize({ ...rest, range: structuredClone(rest.range), unit: { oid, shard, layoutVersion } });
    checkMember();
    return { output };
  });
  xs.handle(SCRUB_HOLDS, async (request) => {
    checkServer(SCRUB_HOLDS.name, request);
    const { pool, container, units } = request.input;
    return { output: { isHeld: await dsContShard(xs, pool, container, (vos) => units.map((unit) => vosShardMaxWrite(vos, unit) > 0n)) } };
  });
}

function serveClients(xs: Xstream): void {
  const jobs = new Jobs<GroupVerdict>();
  xs.tls(OBJ_TARGET).serve(OBJ_VERIFY, async (target, request) => {
    const { head } = request.input;
    const { handle, unit, flavours } = (await target.read({ ...request, input: { head } }, (output) => ({ output }))).output;
    const dkey = request.input.dkey && Buffer.from(request.input.dkey);
    const epoch = head.epoch === 0n || head.epoch === EPOCH_MAX ? undefined : head.epoch;
    const name = [handle.handle, objectIdToString(unit.oid), unit.shard, epoch, dkey?.toString('hex')].join();
    const verdict = await jobs.poll(name, async () => {
      if (jobs.runningCount >= VERIFICATIONS_MAX) throw new DaosError('OVERLOAD_RETRY', `target ${xs.target} is verifying other objects`);
      const { verifier, signal } = scrubberOf(xs, handle.poolUuid);
      // The client retries a verification, within its own deadline. A read needs only those members that can be repaired now.
      const skips = (_: unknown, error: unknown): boolean => {
        if (isDaosError(error, 'STALE')) return false;
        if (dkey) return true;
        throw new Final(error);
      };
      const container = await verifier.container(handle.containerUuid);
      const job = { container, unit, epoch, isUrgent: true, signal, skips, ...(dkey && rangeOfDkey(dkey, flavours)) };
      const found = await verifier
        .verify(job)
        .catch((error: unknown) => Promise.reject(error instanceof Final ? (error.cause as Error) : (error as Error)));
      if (found.isPartial && !found.finding && !dkey) throw new DaosError('INPROGRESS', 'the object has undecided or changing data');
      return found;
    });
    const { state = GroupState.SOUND, detail = '' } = verdict?.finding ?? {};
    const answer = { mapVersion: handle.poolMapVersion, epoch: 0n, enqueueId: 0 };
    return { output: { ...answer, isDone: verdict !== undefined, state, detail, repaired: verdict?.repaired ?? 0 } };
  });
}

/** Carries an error past the verifier's retries. */
class Final extends Error {
  constructor(cause: unknown) {
    super('a member could not be verified', { cause });
  }
}

function serveRechecks(xs: Xstream): void {
  const jobs = new Jobs<{ readonly damage: GroupDamage | undefined }>();
  xs.handle(SCRUB_RECHECK, async (request) => {
    checkServer(SCRUB_RECHECK.name, request);
    const { pool, known } = structuredClone(request.input);
    const name = [pool, known.container, objectIdToString(known.unit.oid), known.unit.shard].join();
    const result = await jobs.poll(name, async () => ({ damage: await recheck(scrubberOf(xs, pool), known) }));
    return { output: { isDone: result !== undefined, damage: result?.damage } };
  });
}

/** Damage that lasts costs only the verification of one dkey. An entry stays as it is while some of its group cannot be verified. */
async function recheck({ verifier, signal }: PoolScrubber, known: GroupDamage): Promise<GroupDamage | undefined> {
  const { unit, witness } = known;
  try {
    const container = await verifier.container(known.container);
    const skips = (_: unknown, error: unknown): boolean => !isDaosError(error, 'STALE', 'CANCELED');
    const job = { container, unit, isUrgent: true, isUnreported: true, signal, skips };
    const akey = new Uint8Array(0);
    const there = await verifier.verify({
      ...job,
      from: { dkey: witness, akey },
      to: { dkey: Buffer.concat([witness, Buffer.of(0)]), akey },
    });
    const isAsBad = ({ finding }: GroupVerdict): boolean => finding !== undefined && severityOf(finding) >= severityOf(known);
    const verdict = isAsBad(there) || there.isPartial ? there : await verifier.verify(job);
    if (verdict.isPartial && !isAsBad(verdict)) return known;
    return verdict.finding && damageOf(known.container, unit, verdict.finding);
  } catch (error) {
    if (!isDaosError(error, 'NONEXIST') || signal.aborted) throw error;
    return undefined;
  }
}
