/** Writes changes of this agent's services and checks to the catalog. */

import type { AgentTokens } from '../../src/acl/agent-tokens.ts';
import { subjectsOf } from '../../src/agent/local/absences.ts';
import { absenceKey, type Obstacle } from '../../src/agent/local/definitions.ts';
import { listFailingOwners } from '../../src/agent/local/held-removals.ts';
import type { SyncWrite, TriedWrite } from '../../src/agent/local/sync.ts';
import { invalidInputStatus } from '../../src/api/http/invalid-input.ts';
import { textOf, toError } from '../../src/base/errors/text.ts';
import type { RegisterRequest } from '../../src/model/catalog/catalog.ts';
import { HEALTH_PASSING } from '../../src/model/catalog/health-check.ts';
import { STORE_FULL } from '../../src/rpc/errors.ts';
import type { RpcCaller } from '../../src/rpc/method.ts';
import { CATALOG_DEREGISTER, CATALOG_REGISTER } from '../../src/rpc/methods/catalog.ts';
import { MISSING_SERVICE } from '../../src/state/store/write/errors.ts';
import type { Log, LogFields } from '../../src/world/log/log.ts';
import { type BlockedCalls, isBlocked } from './blocked-calls.ts';

export interface CatalogWritesDeps {
  readonly rpc: RpcCaller;
  readonly tokens: AgentTokens;
  readonly blocked: BlockedCalls;
  readonly log: Log;
}

export interface WriteOutcome {
  readonly written: readonly TriedWrite[];
  /** The error that stopped the remaining writes. */
  readonly error: Error | null;
}

/**
 * A write that the servers refuse is not retried until the next full comparison. It does not stop
 * the others, among which are the states of checks, except for the removals of `held-removals.ts`. Its
 * refusal is logged, unless a caller gets it as the answer; `awaited` is the result of `awaitedOf` for
 * those callers.
 */
export async function writeAll(
  deps: CatalogWritesDeps,
  writes: readonly SyncWrite[],
  awaited: ReadonlyMap<string, string>,
): Promise<WriteOutcome> {
  const written: TriedWrite[] = [];
  const refused = new Set<string | undefined>();
  const heldOwners = new Set<string | undefined>();
  for (const write of writes) {
    if (write.kind === 'deregister check' && heldOwners.has(write.owner)) continue;
    const { what, fields } = described(write);
    const key = keyOf(write);
    // A refused registration must not remove the checks that it was to replace.
    if (awaited.has(key) && refused.has(awaited.get(key))) {
      if (write.kind === 'register') written.push(write);
      continue;
    }
    const token = tokenOf(write, deps.tokens);
    try {
      await send(deps, write, token);
      deps.blocked.allowed(what, fields);
      deps.log.debug(`${what} is in the catalog`, fields);
      written.push(write);
    } catch (error) {
      const refusal = refusalIn(error);
      if (refusal === undefined) {
        if (!isGone(write, error) && !awaitsService(deps, write, error)) {
          return { written, error: toError(error) };
        }
      } else if (write.kind === 'register' && awaited.has(key)) refused.add(awaited.get(key));
      else if (refusal.cause === 'denied') {
        await deps.blocked.blocked(what, fields, token);
        if (write.kind === 'register') await reportFailures(deps, write.request, token);
      } else deps.blocked.refused(what, fields, refusal);
      written.push(refusal === undefined ? write : { refusal, ...write });
      if (refusal !== undefined && write.kind === 'register') {
        for (const owner of listFailingOwners(write.checks)) heldOwners.add(owner);
      }
    }
  }
  return { written, error: null };
}

/** `undefined` for an error that says nothing about this one write, such as a missing leader. */
function refusalIn(error: unknown): Obstacle | undefined {
  const text = textOf(error);
  if (isBlocked(error)) return { cause: 'denied', text };
  if (text.includes(STORE_FULL)) return { cause: 'store full', text };
  return invalidInputStatus(text) === undefined ? undefined : { cause: 'invalid', text };
}

/** The key of the service or check that a write is about; empty for the node. */
function keyOf(write: SyncWrite): string {
  if (write.kind === 'register') return subjectsOf(write).map(absenceKey)[0] ?? '';
  return absenceKey({
    kind: write.kind === 'deregister check' ? 'check' : 'service',
    id: write.id,
  });
}

async function send({ rpc, tokens }: CatalogWritesDeps, write: SyncWrite, Token: string) {
  if (write.kind === 'register') {
    await rpc.call(CATALOG_REGISTER, { ...write.request, Token });
    return;
  }
  const { request } = write;
  try {
    await rpc.call(CATALOG_DEREGISTER, { ...request, Token });
  } catch (error) {
    // The service's token may have been deleted before the service. The right to write the node
    // includes deregistering its services.
    const own = tokens.own();
    if (!isBlocked(error) || own === Token) throw error;
    await rpc.call(CATALOG_DEREGISTER, { ...request, Token: own });
  }
}

/**
 * Writes the failing checks of a refused registration with the agent's own token. A service whose token
 * was deleted would otherwise stay "passing" for ever.
 */
async function reportFailures(deps: CatalogWritesDeps, request: RegisterRequest, refused: string) {
  const Token = deps.tokens.own();
  if (Token === refused) return;
  for (const Check of request.Checks ?? [request.Check]) {
    if (Check === null || Check.Status === HEALTH_PASSING) continue;
    const alone = { Service: null, Checks: null, SkipNodeUpdate: true, Check, Token };
    // The refusal is reported already, and each full comparison tries this again.
    await deps.rpc.call(CATALOG_REGISTER, { ...request, ...alone }).catch(() => {});
  }
}

/** The token of the definition, else the agent's token for such writes. */
function tokenOf(write: SyncWrite, tokens: AgentTokens): string {
  const { Token } = write.request;
  if (Token !== '') return Token;
  if (write.kind !== 'register') return tokens.own();
  const { service, checks } = write;
  const origin = service?.entry.local?.origin ?? checks[0]?.entry.local?.definition.origin;
  return origin === undefined ? tokens.own() : tokens.forDefinition(origin);
}

/** In the words of Consul's log. */
function described(write: SyncWrite): { readonly what: string; readonly fields: LogFields } {
  if (write.kind !== 'register') {
    const { kind, id } = write;
    return kind === 'deregister service'
      ? { what: 'Service deregistration', fields: { service: id } }
      : { what: 'Check deregistration', fields: { check: id } };
  }
  const { service, checks, request } = write;
  if (service !== null) return { what: 'Service registration', fields: { service: service.id } };
  const [check] = checks;
  if (check !== undefined) return { what: 'Check registration', fields: { check: check.id } };
  return { what: 'Node info update', fields: { node: request.ID } };
}

/** The check of a service that the catalog has refused is written later, with that service. */
function awaitsService({ blocked }: CatalogWritesDeps, write: SyncWrite, error: unknown): boolean {
  const service = write.kind === 'register' ? write.request.Check?.ServiceID : undefined;
  const text = textOf(error);
  const isMissing = text.includes(MISSING_SERVICE) || text.includes('Unknown service');
  return isMissing && !!service && blocked.isWaiting('Service registration', { service });
}

function isGone({ kind }: SyncWrite, error: unknown): boolean {
  const { message } = toError(error);
  return kind !== 'register' && /Unknown (service|check)/.test(message);
}
