import type { Operation } from '../operation.js';

export const extend: Operation = {
  name: 'extend',
  role: 'administrator',
  isInFirstRound: true,
  applies: ({ hasSpareRank }) => hasSpareRank,
  async run({ servers, configuration: { ranks } }, step) {
    if ((await servers.pool()).totalEngines < ranks) await step.command(`dmg pool extend tank --ranks=${ranks - 1}`);
  },
  refused: () => ['dmg pool extend tank --ranks=99'],
};
