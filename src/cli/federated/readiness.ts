/**
 * Waits until a node of a federation is ready: a leader knows its token, and its gateway listens.
 * It also keeps the failures that are expected until then out of the log.
 */

import type { RunningAgent } from '../../../actors/assembly/start.ts';
import { ANONYMOUS_ACCESSOR } from '../../acl/builtin.ts';
import { SECOND_MS } from '../../base/time.ts';
import { GATEWAY_SERVICE } from '../../federation/joining/access.ts';
import type { NodeRecord } from '../../federation/joining/node-folder.ts';
import { ACLTokenGetRequest } from '../../model/acl/rpc.ts';
import { ACL_TOKEN_READ } from '../../rpc/methods/acl.ts';
import type { Log, LogFields } from '../../world/log/log.ts';
import { pauseUnless } from '../../world/pause.ts';
import type { Clock } from '../../world/world.ts';

/** The pause between two looks is this share of the time that has been waited, within two limits. */
const LOOK_SHARE = 1 / 50;
const [LOOK_MS_MIN, LOOK_MS_MAX] = [2, 50];
const WARNING_AFTER_MS = 15 * SECOND_MS;
const TOKEN_REMEDY =
  'It has no token: set "token" in its definition, or acl.tokens.config_file_service_registration';

export interface Waiting {
  readonly agent: RunningAgent;
  readonly record: NodeRecord;
  readonly clock: Clock;
  readonly log: Log;
  /** Aborted when the agent ends. */
  readonly signal: AbortSignal;
}

/**
 * Resolves when the servers know the node's token. That needs a leader, and in a new secondary an
 * answer of the primary.
 */
export function untilTokenIsKnown(waiting: Waiting): Promise<void> {
  const { agent, record, signal } = waiting;
  // The token is read for each try, because a node that has missed a rotation gets a new one
  // meanwhile.
  const request = () =>
    ACLTokenGetRequest.of({
      Datacenter: record.datacenter,
      TokenID: agent.context.acls?.tokens.own() || record.agentToken,
      TokenIDType: 'secret',
    });
  const isKnown = () =>
    agent.context.rpc.call(ACL_TOKEN_READ, request(), signal).then(
      ({ Token }) => Token !== null,
      () => false,
    );
  return until(
    waiting,
    isKnown,
    'no leader has accepted the token of this node: start the other servers of the datacenter, or run "federation status"',
  );
}

/**
 * Resolves when the gateway listens and is registered. The registration alone proves nothing: it
 * may be from the last run, or of a gateway that still waits. Rejects if the gateway gives up.
 */
export function untilGatewayListens(waiting: Waiting): Promise<void> {
  const { agent } = waiting;
  const isOpen = async () => {
    const gateway = agent.gateway();
    if (gateway.kind === 'failed') throw new Error(gateway.reason);
    return gateway.kind === 'listening' && agent.context.local.view().services.has(GATEWAY_SERVICE);
  };
  return until(waiting, isOpen, 'the gateway does not listen');
}

async function until(
  { clock, log, signal }: Waiting,
  holds: () => Promise<boolean>,
  cause: string,
) {
  const beganMs = clock.monotonic();
  const pauseMs = (): number =>
    Math.min(LOOK_MS_MAX, Math.max(LOOK_MS_MIN, (clock.monotonic() - beganMs) * LOOK_SHARE));
  const warning = clock.setTimeout(() => log.warn('not ready yet', { cause }), WARNING_AFTER_MS);
  try {
    while (!signal.aborted && !(await holds())) await pauseUnless(signal, clock, pauseMs());
  } finally {
    clock.clearTimeout(warning);
  }
}

/**
 * Returns a log that hides the expected failures of a start: a node registers itself before any
 * server knows its token, and tries again. Until `end` is called or the start takes too long, they
 * are logged at level debug. A refused service or check is reported only once, so its warning is
 * held back until then, and dropped if a retry succeeds.
 */
export function quietAtFirst(log: Log, clock: Clock): { readonly log: Log; end(): void } {
  const held = new Map<string, () => void>();
  let isQuiet = true;
  const end = (): void => {
    isQuiet = false;
    clock.clearTimeout(timer);
    for (const warn of held.values()) warn();
    held.clear();
  };
  const timer = clock.setTimeout(end, WARNING_AFTER_MS);
  const child = (name: string): Log => {
    const own = log.child(name);
    if (name !== 'local-services') return own;
    return {
      ...own,
      debug: (text, fields) => {
        held.delete(registrationOf(fields));
        own.debug(text, fields);
      },
      warn: (text, fields) => {
        const registration = registrationOf(fields);
        const lacksToken = registration !== '' && fields?.['accessorID'] === ANONYMOUS_ACCESSOR;
        const warn = () =>
          own.warn(text, lacksToken ? { ...fields, remedy: TOKEN_REMEDY } : fields);
        if (!isQuiet) warn();
        else if (registration !== '') held.set(registration, warn);
        else own.debug(text, fields);
      },
      error: (text, fields) => own[isQuiet ? 'debug' : 'error'](text, fields),
    };
  };
  return { log: { ...log, child }, end };
}

/** The service or check that a log line is about, or ''. */
function registrationOf({ service, check }: LogFields = {}): string {
  return service === undefined && check === undefined ? '' : JSON.stringify({ service, check });
}
