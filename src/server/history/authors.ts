/** Finds out who makes a request, so that its writes can name their author in the Raft log. */

import { namesOfToken } from '../../acl/token-names.ts';
import type { ACLToken } from '../../model/acl/acl.ts';
import type { Author } from '../../model/history/change.ts';
import { addressesOf } from '../../rpc/caller-path.ts';
import { type RpcMethod, type RpcOrigin, type ServedMethod, serve } from '../../rpc/method.ts';
import { signed } from '../../state/fsm/trailer.ts';
import { after, caught } from '../../world/maybe-promise.ts';
import type { RaftApply, ServerAcls } from '../endpoints/deps.ts';

interface Tokens {
  readonly acls?: Pick<ServerAcls, 'tokenOf'> | null;
}

interface Writer extends Tokens {
  readonly raftApply: RaftApply;
}

/** Never fails: a token that cannot be looked up is unknown. */
export function authorOf(
  { acls }: Tokens,
  request: unknown,
  origin: RpcOrigin,
): Author | Promise<Author> {
  const { From, Via } = addressesOf(origin);
  // A request that has no place for a token, such as that of a host which joins, is not anonymous.
  const { Token: secret } = (request ?? { Token: '' }) as { readonly Token?: string };
  const found = caught<ACLToken | null>(
    () => (secret === undefined ? null : (acls?.tokenOf(secret) ?? null)),
    () => null,
  );
  return after(found, (token) => {
    const { Token, TokenName } = namesOfToken(token);
    return { By: 'caller', Token, TokenName, From, Via };
  });
}

/** The `raftApply` for the writes that a request has asked for. */
export function applyFor(deps: Writer, request: unknown, origin: RpcOrigin): RaftApply {
  const author = authorOf(deps, request, origin);
  return (type, codec, command) =>
    author instanceof Promise
      ? author.then((known) => deps.raftApply(type, signed(type, codec, known), command))
      : deps.raftApply(type, signed(type, codec, author), command);
}

/** Serves a method whose handler gets dependencies of its own: all their writes name the caller. */
export function serveWrite<Deps extends Writer, Request, Reply>(
  deps: Deps,
  method: RpcMethod<Request, Reply>,
  handle: (deps: Deps, request: Request, origin: RpcOrigin) => Reply | Promise<Reply>,
): ServedMethod {
  // A spread would freeze the getters among them, and defining all of them for each call is slow.
  const properties = Object.entries(Object.getOwnPropertyDescriptors(deps));
  const getters = properties.filter(([name, { get }]) => get !== undefined && name !== 'raftApply');
  const plain = properties.filter(([, { get }]) => get === undefined);
  const values = { ...Object.fromEntries(plain.map(([name, { value }]) => [name, value])) };
  return serve(method, (request, origin) => {
    const own = { ...values, raftApply: applyFor(deps, request, origin) };
    for (const [name, getter] of getters) Object.defineProperty(own, name, getter);
    return handle(own as Deps, request, origin);
  });
}
