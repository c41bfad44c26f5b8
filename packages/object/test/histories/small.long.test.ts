import { byTier, itLong } from '@daos/gurt/testing';

import { Explorer, subsetsOf, type Event } from './explorer.js';
import { Op, historiesOf } from './operations.js';
import { AFTER_SNAPSHOTS, AT_EVERY_POINT, CLASSES, REPLACE, casesOf, explore } from './schedules.js';

const OPERATIONS = [Op.put, Op.across, Op.stripe, Op.tail, Op.punchSingle, Op.punchDkey];

// The suite `order` runs all operations, longer sequences and more schedules.
describe.each(byTier({ quick: ['EC_2P1G1'], long: CLASSES }))('small histories of %s', (className) => {
  it('read like the model after every sequence of two operations', async () => {
    const explorer = new Explorer(className);
    await explore(explorer, { operations: OPERATIONS, length: 2, schedules: [AT_EVERY_POINT], losesOne: true });
    expect(explorer.counts.copiedValues).toBeGreaterThan(0);
    expect(explorer.counts.encodedStripes > 0).toBe(className !== 'RP_2G1');
  });

  it.each([
    ['a write to one cell beside the punch of the last akey of another', [[Op.put], [Op.tail, Op.punchSingle]]],
    ['a write over a hole of the same transaction', [[Op.stripe], [Op.punchExtent, Op.across]]],
    ['a write over a wide hole of the same transaction', [[Op.stripe], [Op.punchWide, Op.tail]]],
  ] as const)('keep %s during a rebuild', async (_, history) => {
    const explorer = new Explorer(className);
    const cases = casesOf([history], [[0], [1], [explorer.width - 1]]);
    await explorer.run(cases, [[], ['leave', 'wipe', 'begin'], ['finish']]);
    await explorer.run(cases, [['leave', 'wipe', 'begin'], [], ['finish']]);
    expect(explorer.failures).toEqual([]);
  });

  it('keep a dkey punched through a repair, if its transaction has also punched an akey', async () => {
    const explorer = new Explorer(className);
    const punches = [
      [Op.punchSingle, Op.punchDkey],
      [Op.punchDkey, Op.punchSingle],
      [Op.punchDkey, Op.punchSingle, Op.put],
    ];
    await explorer.run(
      casesOf(
        punches.map((last) => [[Op.put, Op.across], last]),
        [[]],
      ),
      [[], ['snapshot'], []],
    );
    expect(explorer.failures).toEqual([]);
  });

  it('keep a dkey through a repair that has ended only on one data shard', async () => {
    const explorer = new Explorer(className);
    await explorer.run(casesOf([[[Op.put, Op.tail], [Op.punchSingle]]], [[]]), [[], ['snapshot'], ['aggregate']]);
    // also in a snapshot, if the whole dkey was punched later
    const later = casesOf([[[Op.put, Op.tail], [Op.punchSingle], [Op.punchDkey]]], [[]]);
    await explorer.run(later, [[], ['snapshot'], ['snapshot'], ['aggregate']]);
    expect(explorer.failures).toEqual([]);
  });

  itLong('keep a punch through a rebuild, after a data shard has aggregated it into the end of its own dkey', async () => {
    const explorer = new Explorer(className);
    const histories = [
      [[Op.put, Op.tail], [Op.punchArray], [Op.put], [Op.put]],
      [[Op.put, Op.stripe], [Op.punchDkey], [Op.put, Op.tail], [Op.punchArray]],
      [[Op.put, Op.tail], [Op.punchSingle], [Op.punchDkey], [Op.across]],
      [[Op.stripe], [Op.punchDkey], [Op.putLarge, Op.tail], [Op.punchSingle]],
    ];
    const losses = subsetsOf(explorer.width, explorer.width - (explorer.subsets[0]?.length ?? 0));
    for (const schedule of AFTER_SNAPSHOTS(4)) await explorer.run(casesOf(histories, losses), schedule);
    expect(explorer.failures).toEqual([]);
  });

  it('keep a write to a returning shard whose key was punched during its absence', async () => {
    const explorer = new Explorer(className);
    const histories = [Op.punchArray, Op.punchDkey, Op.punchObject].map((punch) => [[Op.stripe], [punch], [Op.across]]);
    const cases = casesOf(histories, [[0], [1], [explorer.width - 1]]);
    await explorer.run(cases, [[], ['leave'], ['begin'], ['finish']]);
    await explorer.run(cases, [[], ['leave'], ['aggregate', 'begin'], ['finish']]);
    expect(explorer.failures).toEqual([]);
  });

  it('keep a write of one whole cell over a punched stripe through a reconstruction and a repair', async () => {
    const explorer = new Explorer(className);
    await explorer.run(casesOf([[[Op.punchExtent, Op.across]]], [[0]]), [[], ['leave', 'wipe', 'begin', 'finish']]);
    expect(explorer.failures).toEqual([]);
  });

  it('remove from a returning shard a dkey that the others have punched and aggregated away', async () => {
    const explorer = new Explorer(className);
    const histories = [Op.punchArray, Op.punchDkey].map((punch) => [[Op.stripe], [punch]]);
    await explorer.run(casesOf(histories, [[0], [1], [explorer.width - 1]]), [[], ['leave'], ['aggregate', 'begin', 'finish']]);
    expect(explorer.failures).toEqual([]);
  });

  itLong('copy nothing to a returning shard that has missed nothing', async () => {
    const explorer = new Explorer(className);
    const histories = [...historiesOf([Op.putLarge, Op.across, Op.stripe, Op.tail, Op.punchPart], 2)].filter(({ length }) => length === 2);
    const cases = casesOf(histories, [[0], [1], [explorer.width - 1]]);
    await explorer.run(cases, [[], ['snapshot'], ['leave', 'begin', 'finish']]);
    await explorer.run(cases, [[], [], ['encode', 'aggregate', 'leave', 'begin', 'finish']]);
    expect([explorer.failures, explorer.counts.copiedValues]).toEqual([[], 0]);
  });
});

describe.each([Op.punchDkey, Op.punchArray])('a $name that only one data shard has received', (punch) => {
  it.each([[[]], [['aggregate']]] as const)('is completed by a repair, after %j', async (events) => {
    const explorer = new Explorer('EC_2P1G1');
    await explorer.run(casesOf([[[Op.stripe], [punch]]], [[1, 2]]), [[], ['snapshot'], ['forget', ...events, 'repair']]);
    expect(explorer.failures).toEqual([]);
  });
});

describe('a parity shard that 0.7.0 has rebuilt without a punch', () => {
  const AWAY: Event[] = ['begin', 'finish', 'leave', 'begin', 'finish'];
  it.each([
    ['an akey', [[Op.put, Op.tail], [Op.punchArray], [Op.put], [Op.put]], [[], []], 2],
    // The first cell misses the punch of the akey, which hides nothing there.
    ['a dkey', [[Op.stripe], [Op.punchDkey, Op.put], [Op.tail, Op.punchArray], [Op.tail]], [['leave'], AWAY], 0],
  ] as const)('of %s is corrected by a repair, and a rebuild infers it', async (_, history, between, lost) => {
    const failuresAfter = async (...last: Event[]) => {
      const explorer = new Explorer('EC_2P1G1');
      await explorer.run(casesOf([history], [[lost]]), [[], ['snapshot'], ...between, ['aggregate', ...REPLACE, ...last]]);
      return explorer.failures;
    };
    expect((await failuresAfter('finishAsEarlier'))[0]).toContain('at the end, the verifier reports');
    expect([await failuresAfter('finishAsEarlier', 'repair'), await failuresAfter('finish')]).toEqual([[], []]);
  });
});
