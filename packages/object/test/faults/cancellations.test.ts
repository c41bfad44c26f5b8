import { Cancellations } from '../../src/ds/faults/cancellations.js';
import { ObjFlag, type ObjHead } from '../../src/rpc.js';

const sentAt = (hlc: bigint, flags = 0, dtiHlc = 5n) => ({
  input: { head: { dtiClient: 'client', dtiHlc, flags } as ObjHead },
  hlc,
  timeLeftMs: () => 1000,
});

describe('a cancelled modification', () => {
  const cancellations = new Cancellations();
  cancellations.add(sentAt(20n));
  cancellations.add(sentAt(10n));

  it.each([
    ['a resend from before the cancellation', sentAt(20n, ObjFlag.RESEND)],
    ['a first attempt that was relayed after it', sentAt(30n)],
  ])('refuses %s', async (_, request) => {
    await expect(cancellations.refusal(request)).rejects.toMatchObject({ der: 'TIMEDOUT' });
  });

  it('admits a commit that its client has called again, and other modifications', () => {
    expect(cancellations.refusal(sentAt(21n, ObjFlag.RESEND))).toBeUndefined();
    expect(cancellations.refusal(sentAt(10n, 0, 4n))).toBeUndefined();
  });
});
