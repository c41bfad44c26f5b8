import type { Configuration } from '../../plan.js';
import type { Operation } from '../operation.js';

/** The pool may refuse, and wide groups of new objects may not fit any more. */
const TOO_FEW_TARGETS = /dmg pool .*DER_(RF|BUSY)|the drain would lower the redundancy|fault domains|targets in service/s;

/** Takes a rank or one of its targets out of the pool, until the round ends. */
function removal(verb: string, applies: (configuration: Configuration) => boolean): Operation {
  return {
    name: verb,
    role: 'administrator',
    failsRank: verb === 'exclude',
    applies,
    async run({ conditions, failures, configuration: { ranks, targets, hasSpareRank } }, step) {
      const target = ranks === 1 || step.oneIn(2) ? ` --target-idx=${step.random.below(targets)}` : '';
      const rank = step.random.below(ranks - Number(hasSpareRank));
      conditions.begin(TOO_FEW_TARGETS, { includesDamage: true });
      if (verb === 'exclude') failures.add(rank);
      await step.command(`dmg pool ${verb} tank --ranks=${rank}${target}`);
      await step.linger();
    },
    refused: () => [`dmg pool ${verb} tank --ranks=99`, `dmg pool ${verb} tank --ranks=0 --target-idx=0,99`],
  };
}

export const drain = removal('drain', ({ ranks, targets }) => ranks * targets > 1);
export const exclude = removal('exclude', ({ redundancy }) => redundancy !== 'none');
