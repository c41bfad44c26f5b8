import { SECRET_BYTES } from '../../src/index.js';
import { newNonce, SystemSecret, type Greeting } from '../../src/connection/proof.js';
import { CallerIdentity } from '../../src/connection/caller_identity.js';
import { ServerProof } from '../../src/connection/server_proof.js';
import { NO_RANK } from '../../src/wire/frame.js';

const secretOf = (byte: number) => new SystemSecret(Buffer.alloc(SECRET_BYTES, byte));
const SECRET = secretOf(1);
const CALLER = { rank: 1, tag: 0 };
const SERVER = { rank: 2, tag: 3 };

function greeting(change: Partial<Greeting> = {}): Greeting {
  return { caller: CALLER, server: SERVER, callerNonce: Buffer.alloc(32, 5), serverNonce: Buffer.alloc(32, 6), ...change };
}

describe('a proof', () => {
  const proof = SECRET.prove('caller', greeting());

  it('holds for the greeting that it was made for', () => {
    expect(SECRET.isProof('caller', greeting(), proof)).toBe(true);
  });

  it.each<[string, Greeting]>([
    ['another connection of the same engines', greeting({ serverNonce: newNonce() })],
    ['another nonce of the caller', greeting({ callerNonce: newNonce() })],
    ['another rank of the caller', greeting({ caller: { rank: 3, tag: 0 } })],
    ['another xstream of the caller', greeting({ caller: { rank: 1, tag: 1 } })],
    ['another engine that is called', greeting({ server: { rank: 4, tag: 3 } })],
    ['another target that is called', greeting({ server: { rank: 2, tag: 2 } })],
  ])('is none for %s', (_, other) => {
    expect(SECRET.isProof('caller', other, proof)).toBe(false);
  });

  it('is none for the other end, with another secret, or with bytes more or less', () => {
    expect(SECRET.isProof('server', greeting(), proof)).toBe(false);
    expect(secretOf(2).isProof('caller', greeting(), proof)).toBe(false);
    expect(SECRET.isProof('caller', greeting(), proof.subarray(1))).toBe(false);
    expect(SECRET.isProof('caller', greeting(), Buffer.concat([proof, Buffer.alloc(1)]))).toBe(false);
    expect(SECRET.isProof('caller', greeting(), Buffer.alloc(0))).toBe(false);
  });
});

describe('a secret', () => {
  it('has its length and shows itself nowhere', async () => {
    const { inspect } = await import('node:util');
    expect(() => new SystemSecret(Buffer.alloc(SECRET_BYTES - 1))).toThrow(/DER_INVAL.*31 bytes, expected 32/);
    expect(inspect(SECRET, { showHidden: true, depth: 9 }) + JSON.stringify(SECRET)).not.toMatch(/01.?01|1, ?1/);
  });
});

describe('two engines', () => {
  const judge = (secret: SystemSecret | undefined, self = SERVER) =>
    new CallerIdentity(undefined, { secret, isProofOptional: false, group: { selfRankOnWire: self.rank }, tag: self.tag });

  it('prove to each other which ranks they are', () => {
    const [caller, server] = [new ServerProof(SECRET, CALLER, SERVER), judge(SECRET)];
    expect(server.isRank(1)).toBe(false);
    const nonce = server.greeted(CALLER, caller.nonce);
    expect(server.isRank(1)).toBe(false);
    expect(caller.check(server.prove(caller.answer(nonce!)!))).toBe(true);
    expect([server.isRank(1), server.isRank(2)]).toEqual([true, false]);
  });

  it('take nobody whose proof is heard elsewhere and passed on', () => {
    // rank 1 calls rank 4, in whose place somebody else answers with the nonce of rank 2
    const [victim, server] = [new ServerProof(SECRET, CALLER, { rank: 4, tag: 0 }), judge(SECRET)];
    const nonce = server.greeted(CALLER, victim.nonce);
    expect(() => server.prove(victim.answer(nonce!)!)).toThrow(/DER_NO_PERM.*claims to be rank 1 but failed to authenticate/);
    expect(server.isRank(1)).toBe(false);
  });

  it('prove themselves once for each greeting', () => {
    const [caller, server] = [new ServerProof(SECRET, CALLER, SERVER), judge(SECRET)];
    const proof = caller.answer(server.greeted(CALLER, caller.nonce)!)!;
    server.prove(proof);
    expect(() => server.prove(proof)).toThrow(/DER_PROTO.*unsolicited/);
  });

  it('do not talk to who asks for no proof, or gives none', () => {
    const caller = new ServerProof(SECRET, CALLER, SERVER);
    expect(() => caller.answer(Buffer.alloc(0))).toThrow(/DER_UNREACH.*the peer at the address of rank 2 failed to authenticate/);
    caller.answer(newNonce());
    expect(() => caller.check(Buffer.alloc(32))).toThrow(/DER_UNREACH/);
  });

  it('believe each other where there is no secret', () => {
    expect(judge(undefined).isRank(7)).toBe(true);
  });

  it('ask clients for nothing', () => {
    expect(judge(SECRET).greeted({ rank: NO_RANK, tag: 0 }, newNonce())).toBeUndefined();
    expect(judge(SECRET).greeted(CALLER, Buffer.alloc(0))).toBeUndefined();
  });
});
