import { Coverage } from '../../src/thrash/coverage.js';
import { generatePlan } from '../../src/thrash/generator.js';
import { Calls, hasEnoughSuccess, shareText, totalOf } from '../../src/thrash/model/calls.js';
import { Conditions, ROLLBACK, SERVER_FAULT } from '../../src/thrash/model/conditions.js';
import { Discards } from '../../src/thrash/model/discards.js';
import { Failures } from '../../src/thrash/model/failures.js';
import type { Configuration } from '../../src/thrash/plan.js';

const { configuration } = generatePlan(1, { coverage: new Coverage(), providers: ['ofi+tcp'] });
const DAMAGE = ['EIO', 'DER_RF', 'DER_CSUM', 'DER_DATA_LOSS'];

describe('after a fault of a server', () => {
  function systemWith(settings: Partial<Configuration>) {
    const conditions = new Conditions(() => 10);
    const own = { redundancy: 'replicas', hasTwoParities: false, hasSecondPool: false, ranks: 4, ...settings } as const;
    const failures = new Failures(conditions, { ...configuration, ...own });
    const excused = (who: string) => DAMAGE.filter((code) => conditions.explain(`${who}: Error: ${code}`, 20, 30));
    conditions.begin(SERVER_FAULT);
    return { conditions, failures, excused };
  }

  it('redundant data may be unavailable, but not damaged, however often one rank fails', () => {
    const { conditions, failures, excused } = systemWith({});
    failures.add(0);
    failures.addDevice(0);
    conditions.begin(ROLLBACK);
    expect(conditions.explain('mount read hot/1: ETIMEDOUT', 20, 30)).toBe(true);
    expect(['mount read hot/1', 'clone', 'rawObjects', 's3.out'].flatMap(excused)).toEqual([]);
    expect(excused('daos_server.log')).toEqual(['EIO', 'DER_CSUM']);
  });

  it('too many failures make a container unhealthy, and lose data only with a broken device', () => {
    const { failures, excused } = systemWith({});
    failures.addAll();
    expect(excused('mount read hot/1')).toEqual(['EIO', 'DER_RF']);
    failures.addDevice(1);
    expect(excused('mount read hot/1')).toEqual(DAMAGE);
  });

  it('each container has its own tolerance', () => {
    const { failures, excused } = systemWith({ redundancy: 'parity', hasTwoParities: true, hasSecondPool: true });
    const affected = () => ['tenant read plain/0', 'tenant read coded/0', 'mount read hot/0'].map((who) => excused(who).length > 0);
    failures.add(0);
    expect(affected()).toEqual([true, false, false]);
    failures.add(1);
    expect(affected()).toEqual([true, true, false]);
  });

  it('the failures of an earlier round do not count', () => {
    const { conditions, failures, excused } = systemWith({});
    failures.addDevice(0);
    conditions.healed();
    failures.healed();
    failures.add(1);
    expect(excused('mount read hot/1')).toEqual([]);
  });
});

it('a discard explains the failed changes of its mount until the system has healed, and no read', () => {
  const discards = new Discards((mount) => (mount === 'mount' ? 'ERR dfuse a buffered change in container home was discarded\n' : ''));
  const errors = ['mount replace hot/1: EIO, close', 'mount read hot/1: EIO, read', 'asyncMount replace hot/1: EIO, close'];
  expect(errors.map((error) => discards.explainRecent(error))).toEqual([true, false, false]);
  discards.healed('mount');
  expect(errors.map((error) => discards.explainRecent(error))).toEqual([false, false, false]);
});

describe('calls', () => {
  it('have to succeed four times in five, over all seeds', () => {
    const poor = { succeeded: 799, failed: 201 };
    expect([hasEnoughSuccess(poor), hasEnoughSuccess(totalOf([poor, { succeeded: 5, failed: 0 }]))]).toEqual([false, true]);
    expect(shareText(poor)).toBe('799 of 1000 calls succeeded (79 %)');
  });

  it('of a user follow a failure ever later, up to a limit, and a success at once', () => {
    const calls = new Calls();
    expect(Array.from({ length: 6 }, () => calls.pauseAfter('mount', false))).toEqual([500, 1000, 2000, 4000, 8000, 8000]);
    expect([calls.pauseAfter('s3', false), calls.pauseAfter('mount', true), calls.pauseAfter('mount', false)]).toEqual([500, 0, 500]);
  });
});
