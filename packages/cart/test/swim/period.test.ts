import { DaosError } from '@daos/common';

import type { SwimMessage, SwimOutput, SwimUpdate } from '../../src/swim/message.js';
import { SWIM_DEFAULTS, type SwimParameters } from '../../src/swim/parameters.js';
import type { Swim } from '../../src/swim/swim.js';
import { ALIVE, DEAD, ME, MINE, SUSPECT, hear, pingReply, runTo, statusOf, swimOf, update } from './fixture.js';

describe('a period', () => {
  it('begins after three quiet ones; each pings one member, and all in a round', () => {
    const swim = swimOf([1, 2, 3, 4]);
    const { sent } = runTo(swim, 6500, (atMs, to, message) => swim.receive(atMs + 1, to, pingReply(message)));
    expect(sent.map(({ atMs }) => atMs)).toEqual([3000, 4000, 5000, 6000]);
    expect(sent.map(({ to }) => to).sort()).toEqual([1, 2, 3, 4]);
    expect(sent[0]?.message).toMatchObject({ kind: 'ping', updates: [update(sent[0]?.to ?? 0, ALIVE, 10n), update(ME, ALIVE, MINE)] });
  });

  it('asks others when there is no answer, then suspects, then finds the member dead', () => {
    const swim = swimOf([1, 2, 3]);
    const dead = 2;
    const { sent, events } = runTo(swim, 40_000, (atMs, to, message) => {
      if (to !== dead && message.kind === 'ping') swim.receive(atMs + 1, to, pingReply(message));
    });
    const first = sent.find(({ to }) => to === dead)?.atMs ?? NaN;
    const asked = sent.filter(({ message }) => message.kind === 'ireq' && message.target === dead).slice(0, 2);
    expect(asked.map(({ atMs }) => atMs)).toEqual([first + 900, first + 900]);
    expect(asked.map(({ to }) => to).sort()).toEqual([1, 3]);
    expect(events).toEqual([{ atMs: first + 2700 + 20_000, rank: dead, type: 'DEAD', source: 'SWIM' }]);
    const later = sent.filter(({ atMs, to }) => to === dead && atMs > first + 22_700);
    expect(later.map(({ atMs }) => atMs - first - 22_700).slice(0, 2)).toEqual([5000, 10_000]);
  });

  it('asks a suspect itself that has been silent for half of its time, once per period', () => {
    const swim = swimOf([5, 7, 8, 9]);
    hear(swim, 9, [update(5, SUSPECT, 10n)], 0);
    const { sent } = runTo(swim, 19_999, (atMs, to, message) => {
      if (to !== 5) swim.receive(atMs + 1, to, pingReply(message));
    });
    const asked = sent.filter(({ to, message }) => to === 5 && message.kind === 'ping').map(({ atMs }) => atMs);
    expect(asked.filter((atMs) => atMs >= 10_000).length).toBeGreaterThanOrEqual(7);
    const objecting = swimOf([5, 7, 8, 9]);
    hear(objecting, 9, [update(5, SUSPECT, 10n)], 0);
    const { events } = runTo(objecting, 60_000, (atMs, to, message) => {
      const isLate = to === 5 && atMs > 15_000;
      if (to !== 5 || isLate) objecting.receive(atMs + 1, to, pingReply(message, isLate ? [update(5, ALIVE, 20n)] : []));
    });
    expect(events).toEqual([{ atMs: expect.any(Number) as number, rank: 5, type: 'ALIVE', source: 'SWIM' }]);
  });

  it('asks all suspects in turn: one that is dead must not keep another from being heard', () => {
    const swim = swimOf([5, 6, 7, 8, 9]);
    hear(swim, 9, [update(5, SUSPECT, 10n)], 0);
    hear(swim, 9, [update(6, SUSPECT, 10n)], 500);
    const { sent } = runTo(swim, 19_999, (atMs, to, message) => {
      if (to > 6) swim.receive(atMs + 1, to, pingReply(message));
    });
    const asked = (rank: number): number =>
      sent.filter(({ atMs, to, message }) => to === rank && atMs > 10_500 && message.kind === 'ping').length;
    expect([asked(5), asked(6)].every((count) => count >= 4)).toBe(true);
  });

  it('finds a suspect dead at once when there is no suspicion time-out', () => {
    const parameters: SwimParameters = { ...SWIM_DEFAULTS, suspectTimeoutMs: 0 };
    const { events } = runTo(swimOf([1], { parameters }), 10_000);
    expect(events).toEqual([{ atMs: 5700, rank: 1, type: 'DEAD', source: 'SWIM' }]);
  });

  it('goes on at once when a ping could not be sent', () => {
    const swim = swimOf([1, 2]);
    const { sent } = runTo(swim, 3000);
    swim.sendFailed(3010, sent[0]?.message.token ?? NaN, -DaosError.codeOf('UNREACH'));
    expect(swim.take().sends).toMatchObject([{ message: { kind: 'ireq', target: sent[0]?.to } }]);
  });

  it.each(['UNINIT', 'NONEXIST'] as const)('takes the error %s for a sign of life', (der) => {
    const swim = swimOf([1, 2]);
    const { sent, events } = runTo(swim, 60_000, (atMs, _to, message) => swim.sendFailed(atMs + 1, message.token, -DaosError.codeOf(der)));
    expect(sent.every(({ message }) => message.kind === 'ping')).toBe(true);
    expect(events).toEqual([]);
  });

  it('is content when an asked member got an answer', () => {
    const swim = swimOf([1, 2, 3]);
    const { events } = runTo(swim, 60_000, (atMs, to, message) => {
      if (message.kind === 'ireq') swim.receive(atMs + 1, to, { ...pingReply(message), kind: 'ireqReply' } as SwimMessage);
      else if (to !== 2) swim.receive(atMs + 1, to, pingReply(message));
    });
    expect(events).toEqual([]);
    expect(statusOf(swim, 2)).toBe(ALIVE);
  });

  it('waits twice the known delay of a slow member', () => {
    const swim = swimOf([1]);
    const own = (delayMs: number): SwimUpdate => ({ rank: 1, state: { status: ALIVE, incarnation: 10n, delayMs } });
    const { sent } = runTo(swim, 3000);
    swim.receive(3790, 1, pingReply(sent[0]!.message, [own(590)]));
    expect(swim.stateOf(1)?.delayMs).toBe(590);
    const { sent: later } = runTo(swim, 60_000);
    expect(later[0]?.atMs).toBe(4000);
    expect(statusOf(swim, 1)).toBe(DEAD);
  });
});

describe('hearsay', () => {
  it('is checked with its source before the suspect is taken for dead', () => {
    const swim = swimOf([5, 9]);
    hear(swim, 9, [update(5, SUSPECT, 10n)], 100);
    const asked: number[] = [];
    const { events } = runTo(swim, 30_000, (atMs, to, message) => {
      if (to === 9 && message.kind === 'ping' && message.updates[0]?.rank === 5) asked.push(atMs);
      if (to === 9) swim.receive(atMs + 1, to, pingReply(message));
    });
    expect(asked).toEqual([20_100]);
    expect(events).toEqual([{ atMs: 21_000, rank: 5, type: 'DEAD', source: 'SWIM' }]);
  });

  it('is checked again when the question or its answer is lost', () => {
    const swim = swimOf([5, 9]);
    hear(swim, 9, [update(5, SUSPECT, 10n)], 100);
    const asked: number[] = [];
    const { events } = runTo(swim, 30_000, (atMs, to, message) => {
      const isQuestion = to === 9 && message.updates[0]?.rank === 5;
      if (isQuestion) asked.push(atMs);
      if (to === 9 && (!isQuestion || asked.length === 3)) swim.receive(atMs + 1, to, pingReply(message));
    });
    expect(asked).toEqual([20_100, 21_000, 21_900]);
    expect(events).toEqual([{ atMs: 22_800, rank: 5, type: 'DEAD', source: 'SWIM' }]);
  });

  it('is dropped when the source knows that the suspect has objected', () => {
    const swim = swimOf([5, 9]);
    hear(swim, 9, [update(5, SUSPECT, 10n)], 100);
    const { events } = runTo(swim, 30_000, (atMs, to, message) => {
      if (to === 5) return;
      swim.receive(atMs + 1, to, pingReply(message, message.updates[0]?.rank === 5 ? [update(5, ALIVE, 11n)] : []));
    });
    expect(events.filter(({ type }) => type === 'DEAD')).toEqual([]);
    expect(swim.stateOf(5)?.incarnation).toBe(11n);
  });
});

describe('a request to ping another', () => {
  const ask = (swim: Swim, from: number, token: number, target: number, nowMs = 100): SwimOutput => {
    swim.receive(nowMs, from, { kind: 'ireq', token, target, updates: [] });
    return swim.take();
  };

  it('is answered with what the ping brought, once for all who asked', () => {
    const swim = swimOf([5, 8, 9]);
    const { sends } = ask(swim, 8, 70, 5);
    expect(sends).toMatchObject([{ to: 5, message: { kind: 'ping' } }]);
    expect(ask(swim, 9, 71, 5).sends).toEqual([]);
    swim.receive(150, 5, pingReply(sends[0]!.message, [update(5, ALIVE, 12n)]));
    expect(swim.take().sends).toMatchObject([
      { to: 8, message: { kind: 'ireqReply', token: 70, rc: 0, updates: expect.arrayContaining([update(5, ALIVE, 12n)]) as unknown } },
      { to: 9, message: { kind: 'ireqReply', token: 71, rc: 0 } },
    ]);
  });

  it('is answered DER_TIMEDOUT after the ping time-out, DER_OOG for no member, 0 for itself', () => {
    const swim = swimOf([5, 8]);
    ask(swim, 8, 70, 5);
    const { sent } = runTo(swim, 1000);
    expect(sent).toMatchObject([{ atMs: 1000, to: 8, message: { kind: 'ireqReply', token: 70, rc: -DaosError.codeOf('TIMEDOUT') } }]);
    expect(ask(swim, 8, 71, 42, 1001).sends).toMatchObject([{ message: { kind: 'ireqReply', rc: -DaosError.codeOf('OOG') } }]);
    expect(ask(swim, 8, 72, ME, 1002).sends).toMatchObject([{ message: { kind: 'ireqReply', rc: 0 } }]);
  });

  it('is answered with the error when the ping cannot be sent', () => {
    const swim = swimOf([5, 8]);
    const { sends } = ask(swim, 8, 70, 5);
    swim.sendFailed(110, sends[0]!.message.token, -DaosError.codeOf('UNREACH'));
    expect(swim.take().sends).toMatchObject([{ to: 8, message: { rc: -DaosError.codeOf('UNREACH') } }]);
  });
});
