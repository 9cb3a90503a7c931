/** The `ACL.*` handlers of one server, on a store in memory. The guard is not in front of them. */

import { StoreTokens } from '../../../../src/acl/store-tokens.ts';
import type { RpcMethod, RpcOrigin, ServedMethod } from '../../../../src/rpc/method.ts';
import { aclEndpoints } from '../../../../src/server/endpoints/acl/index.ts';
import type { ReplicationAccess, ServerAcls } from '../../../../src/server/endpoints/deps.ts';
import type { Random } from '../../../../src/world/world.ts';
import { AclStore, refusalOf, START_MS } from '../../../acl/builders.ts';
import { type ServerSetup, simulatedServer } from '../../../support/store/simulated-server.ts';
import { ManualClock } from '../../../support/world/manual-clock.ts';

/** The form of the IDs that a server makes. */
export const UUID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;

/** Makes the server one of a secondary of `dc0`. */
export const SECONDARY = { replication: () => ({ primary: 'dc0' }) as ReplicationAccess };

/** Each draw repeats one byte: 1 in the first, 2 in the second, and so on. */
export function countingRandom(): Random {
  let draws = 0;
  const bytes = (length: number) => new Uint8Array(length).fill(++draws);
  return { bytes } as Partial<Random> as Random;
}

/** The UUID of a draw of `countingRandom`, up to the ninth. */
export function drawnId(draw: number): string {
  return [4, 2, 2, 2, 6].map((bytes) => `0${draw}`.repeat(bytes)).join('-');
}

type Setup = Omit<ServerSetup, 'acls' | 'state'> & {
  readonly acls?: Partial<ServerAcls> | null;
  readonly state?: AclStore;
};

export function aclServer({ state = new AclStore(), acls = {}, ...setup }: Setup = {}) {
  const clock = new ManualClock(START_MS);
  const { store } = state;
  const tokens = new StoreTokens({ store, clock, datacenter: 'dc1', defaultPolicy: 'deny' });
  const resolving: Pick<ServerAcls, 'resolve' | 'tokenOf'> = {
    resolve: (secret) => tokens.resolve(secret),
    tokenOf: (secret) => tokens.tokenOf(secret),
  };
  const deps = simulatedServer({ state, clock, acls: acls && { ...resolving, ...acls }, ...setup });
  const methods: ServedMethod[] = [...aclEndpoints(deps)];

  async function call<Request, Reply>(
    { name, request }: RpcMethod<Request, Reply>,
    fields: Partial<Request> = {},
    origin: Partial<RpcOrigin> = {},
  ): Promise<Reply> {
    const served = methods.find(({ method }) => method.name === name);
    if (served === undefined) throw new Error(`${name} is not served`);
    const from = { remote: null, signal: new AbortController().signal, ...origin };
    return (await served.handle({ ...request.zero(), ...fields }, from)) as Reply;
  }

  /** The text of the error of a call, which must have written nothing. */
  async function refusal(work: () => unknown, name = 'RpcError'): Promise<string> {
    const { index } = state;
    const text = await refusalOf(name, work);
    if (state.index !== index) throw new Error(`the call has written before it failed: ${text}`);
    return text;
  }

  return { state, clock, deps, methods, call, refusal };
}
