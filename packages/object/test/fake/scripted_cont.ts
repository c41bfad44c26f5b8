import type { CallOptions, CallResult, Endpoint, RpcDef } from '@daos/cart';
import { DaosError, Hlc, ObjectType, PoolMap, objectClassByName, objectIdEncode, poolMapBuild, uuidGenerate } from '@daos/common';
import type { DcCont } from '@daos/container/dc';

import { dcObjOpen, type DcObject } from '../../src/dc/index.js';
import type { ObjCpdIn, ObjHead } from '../../src/rpc.js';

/** A request as a target gets it. */
export interface Asked {
  readonly name: string;
  readonly to: Endpoint;
  readonly head: ObjHead;
  readonly input: ObjCpdIn;
  readonly data: string;
}

/** Fields of the reply that matter to a test, or the error instead. */
export type Answer = Readonly<Record<string, unknown>> | DaosError | undefined;

/** An open container whose targets answer what the test says: for what the client half decides on its own. */
export class ScriptedCont {
  readonly asked: Asked[] = [];
  /** Cancellations follow failed writes in the background, so they are kept out of `asked`. */
  onCancel: (head: ObjHead) => Promise<void> = () => Promise.resolve();
  map: PoolMap;
  readonly cont: DcCont;
  private lo = 1n;

  /** Without an answer a request succeeds at an epoch that counts up from 100. */
  constructor(
    private readonly answer: (asked: Asked, count: number) => Answer | Promise<Answer>,
    options: { ranks?: number; redundancyFactor?: number } = {},
  ) {
    const { ranks = 3, redundancyFactor = 0 } = options;
    this.map = poolMapBuild({ ranks: Array.from({ length: ranks }, (_, rank) => rank), targetsPerRank: 2 });
    const map = (): PoolMap => this.map;
    this.cont = {
      pool: {
        system: { name: 'test', cart: { call: this.call }, hlc: new Hlc() },
        uuid: uuidGenerate(),
        get map() {
          return map();
        },
        get mapVersion() {
          return map().version;
        },
        noteMapVersion: () => undefined,
        refreshMap: () => Promise.resolve(this.map),
      },
      uuid: uuidGenerate(),
      label: 'cont',
      handle: uuidGenerate(),
      flags: 2,
      writable: true,
      capas: 3,
      checksum: undefined,
      redundancyFactor,
      redundancyLevel: 1,
      objectVersion: 2,
    } as unknown as DcCont;
  }

  /** Requests of one kind. */
  of(name: string): Asked[] {
    return this.asked.filter((asked) => asked.name === name);
  }

  open(className = 'S1', type: number = ObjectType.MULTI_HASHED): DcObject {
    const objectClass = objectClassByName(className);
    if (!objectClass) throw new Error(`no class ${className}`);
    return dcObjOpen(this.cont, objectIdEncode({ hi: 0n, lo: this.lo++ }, type, objectClass.redundancy, objectClass.groupCount), {
      writable: true,
    });
  }

  /** The pool has another map now. */
  changeMap(version: number): void {
    this.map = PoolMap.fromComponents(this.map.components(), version);
  }

  private readonly call = async <Req, Rep>(
    to: Endpoint,
    rpc: RpcDef<Req, Rep>,
    input: Req,
    options?: CallOptions,
  ): Promise<CallResult<Rep>> => {
    const { head } = input as unknown as ObjCpdIn;
    const data = Buffer.concat([options?.data ?? []].flat() as Uint8Array[]).toString();
    const asked: Asked = { name: rpc.name, to, head, input: input as unknown as ObjCpdIn, data };
    if (rpc.name === 'OBJ_CANCEL') {
      await this.onCancel(head);
      return { output: {} as Rep, data: Buffer.alloc(0) };
    }
    this.asked.push(asked);
    const answer = await this.answer(asked, this.of(rpc.name).length);
    if (answer instanceof DaosError) throw answer;
    const { data: found = '', ...fields } = answer ?? {};
    const output = { mapVersion: 1, epoch: BigInt(99 + this.asked.length), enqueueId: 0, ...fields };
    return { output: output as Rep, data: Buffer.from(found as string) };
  };
}
