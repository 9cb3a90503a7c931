/**
 * Logs writes that the ACLs of this agent's tokens, or the servers' limits, do not allow: once, and
 * again only if the write was allowed in between.
 * The log names the accessor ID of the token, never its secret.
 */

import { ANONYMOUS_ACCESSOR } from '../../src/acl/builtin.ts';
import { namesUnknownToken, PERMISSION_DENIED } from '../../src/acl/errors.ts';
import type { Obstacle } from '../../src/agent/local/definitions.ts';
import { textOf } from '../../src/base/errors/text.ts';
import { ACLTokenGetRequest } from '../../src/model/acl/rpc.ts';
import type { RpcCaller } from '../../src/rpc/method.ts';
import { ACL_TOKEN_READ } from '../../src/rpc/methods/acl.ts';
import type { Log, LogFields } from '../../src/world/log/log.ts';

/** Whether a server refused a call because of missing rights. */
export function isBlocked(error: unknown): boolean {
  const text = textOf(error);
  return text.includes(PERMISSION_DENIED) || namesUnknownToken(text);
}

export interface BlockedCallsDeps {
  readonly rpc: RpcCaller;
  readonly log: Log;
  readonly datacenter: string;
}

export class BlockedCalls {
  readonly #deps: BlockedCallsDeps;
  readonly #blocked = new Set<string>();

  constructor(deps: BlockedCallsDeps) {
    this.#deps = deps;
  }

  /** `what` has Consul's wording, such as `Service registration`. */
  async blocked(what: string, fields: LogFields, token: string): Promise<void> {
    const key = keyOf(what, fields);
    if (this.#blocked.has(key)) return;
    this.#blocked.add(key);
    const accessorID = await this.#accessorOf(token);
    this.#deps.log.warn(`${what} blocked by ACLs`, { ...fields, accessorID });
  }

  /** For a write that the servers have no room for, or find invalid. */
  refused(what: string, fields: LogFields, { cause, text: error }: Obstacle): void {
    const key = keyOf(what, fields);
    if (this.#blocked.has(key)) return;
    this.#blocked.add(key);
    const outcome =
      cause === 'invalid' ? 'is refused as invalid' : 'waits until the store has room';
    this.#deps.log.error(`${what} ${outcome}`, { ...fields, error });
  }

  isWaiting(what: string, fields: LogFields): boolean {
    return this.#blocked.has(keyOf(what, fields));
  }

  allowed(what: string, fields: LogFields): void {
    if (this.#blocked.size > 0) this.#blocked.delete(keyOf(what, fields));
  }

  /** Empty if the token does not exist. */
  async #accessorOf(token: string): Promise<string> {
    if (token === '') return ANONYMOUS_ACCESSOR;
    const { rpc, datacenter: Datacenter } = this.#deps;
    const request = ACLTokenGetRequest.of({
      ...{ Datacenter, Token: token, AllowStale: true },
      ...{ TokenID: token, TokenIDType: 'secret' },
    });
    try {
      return (await rpc.call(ACL_TOKEN_READ, request)).Token?.AccessorID ?? '';
    } catch {
      return '';
    }
  }
}

function keyOf(what: string, fields: LogFields): string {
  return `${what} ${JSON.stringify(fields)}`;
}
