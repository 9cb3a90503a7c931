/**
 * `Internal.KeyringOperation` on a server: first the WAN pool, then the LAN pool, then the LAN
 * pools of all remote datacenters through one server each. If a pool fails, its response contains
 * the error. A list names a datacenter that cannot be reached. A change is then refused before it
 * begins, unless that datacenter will fetch the keys by itself.
 */

import { namesUnknownToken, PERMISSION_DENIED } from '../../acl/errors.ts';
import { textOf } from '../../base/errors/text.ts';
import { decodeGoBase64 } from '../../base/go/base64.ts';
import { inSentence, mobius } from '../../base/shell/command.ts';
import {
  runningRotation,
  secretsOfDatacenter,
  sharedSecretsIn,
} from '../../federation/secrets/shared-secrets.ts';
import { KeyringRequest, KeyringResponse } from '../../model/cluster/event.ts';
import { NO_REMOTE_SERVER } from '../../rpc/errors.ts';
import { RpcError, type ServedMethod, serve } from '../../rpc/method.ts';
import { INTERNAL_KEYRING_OPERATION, KEYRING_OPERATION_THERE } from '../../rpc/methods/internal.ts';
import type { InvitingSetup, KeyChange, KeyOrder, Needs, ReadDeps } from './deps.ts';
import { queryMeta } from './read.ts';

const OPERATIONS: readonly string[] = [
  'list',
  'install',
  'use',
  'remove',
] satisfies readonly KeyOrder['operation'][];
const RELAY_FACTOR_MAX = 5;

export interface KeyringDeps extends ReadDeps, Needs<'status' | 'rpc' | 'datacenters'> {
  readonly inviting?: InvitingSetup | undefined;
  readonly isCutOff?: (datacenter: string) => boolean;
  /** Key operations on the gossip pools; `wan` is `null` on servers without a WAN pool. */
  readonly keys: { readonly lan: KeyChange; readonly wan: KeyChange | null };
}

export function keyringEndpoints(deps: KeyringDeps): readonly ServedMethod[] {
  return [
    serve(INTERNAL_KEYRING_OPERATION, async (request, origin) => {
      refuseUnusable(request);
      const { lan, wan } = deps.keys;
      if (request.LocalOnly || request.Forwarded || wan === null) {
        return { Responses: [await askPool(deps, 'lan', lan, request)], ...queryMeta(deps, 0) };
      }
      const others = deps.datacenters().filter((name) => name !== deps.datacenter);
      if (request.Operation !== 'list') refuseUnsafe(deps, others);
      const own = [
        await askPool(deps, 'wan', withoutCut(deps, wan), request),
        await askPool(deps, 'lan', lan, request),
      ];
      const answers = await Promise.all(
        others.map((name) => askDatacenter(deps, name, request, origin.signal)),
      );
      const theirs = answers.flat();
      return { Responses: [...own, ...theirs], ...queryMeta(deps, 0) };
    }),
  ];
}

/** Whether the leader here records a change, and the servers of `datacenter` fetch it. */
function catchesUp({ store, inviting }: KeyringDeps, datacenter: string): boolean {
  return (
    inviting !== undefined &&
    secretsOfDatacenter(sharedSecretsIn(store.view()), datacenter) !== undefined
  );
}

function refuseUnsafe(deps: KeyringDeps, others: readonly string[]): void {
  if (runningRotation(sharedSecretsIn(deps.store.view()))?.parts.includes('gossip-key')) {
    throw new RpcError('nothing was changed: a rotation is replacing the gossip key');
  }
  const lost = others.find((name) => deps.isCutOff?.(name) && !catchesUp(deps, name));
  if (lost === undefined) return;
  const remove = inSentence(mobius('federation remove', {}, lost));
  throw new RpcError(
    `nothing was changed: ${NO_REMOTE_SERVER} (datacenter ${lost}), and it would miss the change. Wait for it, or run ${remove}`,
  );
}

async function askDatacenter(
  deps: KeyringDeps,
  Datacenter: string,
  request: KeyringRequest,
  signal: AbortSignal,
): Promise<readonly KeyringResponse[]> {
  try {
    const there = KeyringRequest.of({ ...request, Datacenter, Forwarded: true });
    return (await deps.rpc.call(KEYRING_OPERATION_THERE, there, signal)).Responses ?? [];
  } catch (cause) {
    const text = textOf(cause);
    const refused = text.includes(PERMISSION_DENIED) || namesUnknownToken(text);
    if (request.Operation === 'list' ? refused : refused || !catchesUp(deps, Datacenter)) {
      const made = `. The change was made in ${deps.datacenter} and in all that answered: repeat it`;
      const whole = `${text} (datacenter ${Datacenter})${made}`;
      throw new RpcError(request.Operation === 'list' ? text : whole, { cause });
    }
    // Not as `Error`, for which all clients drop the whole list.
    return [KeyringResponse.of({ Datacenter, Messages: { [Datacenter]: `not listed: ${text}` } })];
  }
}

/** Does not wait for servers behind links that are down. Gossip calls them alive for a minute. */
function withoutCut({ status }: KeyringDeps, wan: KeyChange): KeyChange {
  return async (order) => {
    const without = (status?.servers('wan') ?? [])
      .filter((one) => one.status === 'alive')
      .filter(({ datacenter }) => status?.links().get(datacenter)?.state === 'down')
      .map(({ name }) => name);
    const answers = await wan({ ...order, without });
    const notes = without.map((name) => [name, 'not listed: the link to its datacenter is down']);
    return { ...answers, messages: { ...answers.messages, ...Object.fromEntries(notes) } };
  };
}

function refuseUnusable({ Operation, LocalOnly, RelayFactor }: KeyringRequest): void {
  if (!OPERATIONS.includes(Operation)) {
    throw new RpcError(
      `unknown keyring operation ${JSON.stringify(Operation)}: list, install, use or remove`,
    );
  }
  if (RelayFactor > RELAY_FACTOR_MAX) {
    throw new RpcError(`Relay factor must be in range: [0, ${RELAY_FACTOR_MAX}]`);
  }
  if (LocalOnly && Operation !== 'list') {
    throw new RpcError('argument error: LocalOnly can only be used for List operations');
  }
}

async function askPool(
  deps: KeyringDeps,
  pool: 'lan' | 'wan',
  change: KeyChange,
  request: KeyringRequest,
): Promise<KeyringResponse> {
  const told = { WAN: pool === 'wan', Datacenter: deps.datacenter };
  const key = decodeGoBase64(request.Key);
  if (!key.ok) return KeyringResponse.of({ ...told, Error: key.error });
  const operation = request.Operation as KeyOrder['operation'];
  const order = { operation, key: key.bytes, relayFactor: request.RelayFactor };
  try {
    const { messages, keys, primaryKeys, nodes, error } = await change(order);
    return {
      ...told,
      Segment: '',
      Messages: messages,
      Keys: keys,
      PrimaryKeys: primaryKeys,
      NumNodes: nodes,
      Error: error,
    };
  } catch (error) {
    return KeyringResponse.of({ ...told, Error: textOf(error) });
  }
}
