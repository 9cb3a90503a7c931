/**
 * Carries out the changes of `port-changes.ts` as a client of the agent's own API. So a block has the
 * same checks, rights and lines in the history as the command of its name on that host.
 */

import { textOf } from '../../base/errors/text.ts';
import { SECOND_MS } from '../../base/time.ts';
import {
  DEFAULT_PORT_CHECK,
  FILE_ORIGIN,
  type MadeSidecar,
  type OwnSidecar,
  placeOf,
} from '../../model/catalog/own-sidecar.ts';
import type { UnmetPort } from '../../model/federation/overview.ts';
import type { DeclaredSidecar } from '../../model/fleet/declared-ports.ts';
import { type HttpClient, UnexpectedStatusError } from '../../wire/http/client.ts';
import type { Log } from '../../world/log/log.ts';
import type { EndedCallers } from './last-instance.ts';
import { describeUnmet, type PortChanges } from './port-changes.ts';

const REQUEST_MS = 60 * SECOND_MS;

export interface PortKeeper {
  readonly client: Pick<HttpClient, 'expectOk'>;
  readonly datacenter: string;
  readonly log: Log;
  readonly signal: AbortSignal;
  /** The names of closed blocks whose callers or permit may be left, and that the host does not expose. */
  listUnfinished(): Promise<readonly string[]>;
}

/** Resolves with all that is not as declared afterwards. One failure does not stop the other changes. */
export async function changePorts(
  keeper: PortKeeper,
  changes: PortChanges,
): Promise<readonly UnmetPort[]> {
  const unmet = [...changes.unmet];
  for (const sidecar of changes.close) {
    await closeSidecar(keeper, sidecar).catch((error: unknown) => {
      unmet.push(describeUnmet('close', sidecar, describeRefusal(error)));
    });
  }
  for (const sidecar of changes.open) {
    await openSidecar(keeper, sidecar).catch((error: unknown) => {
      unmet.push(describeUnmet('open', sidecar, describeRefusal(error)));
    });
  }
  for (const service of await keeper.listUnfinished()) {
    const Reason = await finishRemoval(keeper, service).catch(describeRefusal);
    if (Reason)
      unmet.push({
        What: `end the callers and the permit of ${service}`,
        Services: [service],
        Reason,
      });
  }
  return unmet;
}

function describeRefusal(error: unknown): string {
  return error instanceof UnexpectedStatusError ? error.body : textOf(error);
}

async function remove(
  { client, log, signal }: PortKeeper,
  { Kind, Service, Origin }: Pick<OwnSidecar, 'Kind' | 'Service' | 'Origin'>,
  name: string,
): Promise<EndedCallers> {
  const path = `/v1/agent/${Kind}/${name}?origin=${encodeURIComponent(Origin)}`;
  const answer = await client.expectOk({ method: 'DELETE', path, signal, timeoutMs: REQUEST_MS });
  const callers: EndedCallers = JSON.parse(answer.body.toString('utf8'));
  if (callers.Stay && !callers.IsUnfinished)
    log.warn('callers of a removed service stay allowed', {
      service: Service,
      reason: callers.Stay,
    });
  return callers;
}

async function closeSidecar(keeper: PortKeeper, sidecar: OwnSidecar) {
  const { Kind, ID, Service } = sidecar;
  await remove(keeper, sidecar, Kind === 'expose' ? Service : ID.slice('reach-'.length));
  keeper.log.info('closed', { kind: Kind, service: Service, address: placeOf(sidecar) });
}

/** Repeats the removal of a block whose port is closed. Resolves with why it is still unfinished, if it is. */
async function finishRemoval(keeper: PortKeeper, Service: string): Promise<string> {
  // With the origin of a block, the request is refused if a command exposes the name meanwhile.
  const block = { Kind: 'expose', Service, Origin: FILE_ORIGIN } as const;
  const { Stay, IsUnfinished } = await remove(keeper, block, Service);
  if (IsUnfinished) return Stay;
  if ((await keeper.listUnfinished()).includes(Service))
    return 'the primary has not deleted the permit';
  keeper.log.info('finished the removal of a block', { service: Service });
  return '';
}

async function openSidecar(
  { client, datacenter, log, signal }: PortKeeper,
  sidecar: DeclaredSidecar,
) {
  const { Kind, As, Service, Datacenter, Host, Port, IsUdp, Allow, Check, Origin, Offers } =
    sidecar;
  const source = { From: sidecar.From, ProxyProtocol: sidecar.ProxyProtocol === true };
  const body =
    Kind === 'expose'
      ? { Host, Port, IsUdp, Allow, Check: Check || DEFAULT_PORT_CHECK, Origin, Offers, ...source }
      : { Host, IsUdp, As, Service, Datacenter, Origin };
  const answer = await client.expectOk({
    method: 'PUT',
    path: `/v1/agent/${Kind}/${Kind === 'expose' ? Service : Port}`,
    body: JSON.stringify(body),
    signal,
    timeoutMs: REQUEST_MS,
  });
  log.info('opened', { kind: Kind, service: Service, address: placeOf(sidecar) });
  const { Callers, Notes }: Partial<MadeSidecar> = JSON.parse(answer.body.toString('utf8'));
  for (const note of Notes ?? []) log.info('a call may not work yet', { service: Service, note });
  const isNamed = (caller: string) =>
    Allow.some((one) => one === caller || one.toLowerCase() === `${caller}@${datacenter}`);
  const callers = (Callers ?? []).filter((caller) => !isNamed(caller));
  if (Allow.length === 0 || callers.length === 0) return;
  log.info('callers that "allow" does not name are allowed by another host or by a command', {
    service: Service,
    callers,
  });
}
