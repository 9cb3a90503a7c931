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
import { type EndedCallers, NO_CALLERS } from './last-instance.ts';
import { describeUnmet, type PortChanges } from './port-changes.ts';
import type { UnfinishedRemovals } from './unfinished-removals.ts';

const REQUEST_MS = 60 * SECOND_MS;

export interface PortKeeper {
  readonly client: Pick<HttpClient, 'expectOk'>;
  readonly datacenter: string;
  readonly log: Log;
  readonly signal: AbortSignal;
  readonly unfinished: UnfinishedRemovals;
  /** The present sidecars of the host. */
  sidecars(): readonly OwnSidecar[];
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
  for (const service of await keeper.unfinished.list()) {
    // An opening that has failed has written the present callers of its block, or will.
    if (changes.open.some(exposes(service))) continue;
    await endCallers(keeper, service).catch((error: unknown) => {
      const What = `end the callers of ${service}`;
      unmet.push({ What, Services: [service], Reason: describeRefusal(error) });
    });
  }
  return unmet;
}

function exposes(service: string) {
  return ({ Kind, Service }: Pick<OwnSidecar, 'Kind' | 'Service'>) =>
    Kind === 'expose' && Service === service;
}

function describeRefusal(error: unknown): string {
  return error instanceof UnexpectedStatusError ? error.body : textOf(error);
}

async function remove(
  { client, signal }: PortKeeper,
  { Kind, Origin }: Pick<OwnSidecar, 'Kind' | 'Origin'>,
  name: string,
): Promise<EndedCallers> {
  const path = `/v1/agent/${Kind}/${name}?origin=${encodeURIComponent(Origin)}`;
  const answer = await client.expectOk({ method: 'DELETE', path, signal, timeoutMs: REQUEST_MS });
  return JSON.parse(answer.body.toString('utf8'));
}

async function closeSidecar(keeper: PortKeeper, sidecar: OwnSidecar) {
  const { log, unfinished } = keeper;
  const { Kind, ID, Service, As } = sidecar;
  // This comes first, since nothing else recalls the name after a crash in the middle.
  if (Kind === 'expose') await unfinished.add(As);
  const name = Kind === 'expose' ? Service : ID.slice('reach-'.length);
  const { Stay: reason, IsUnfinished } = await remove(keeper, sidecar, name);
  log.info('closed', { kind: Kind, service: Service, address: placeOf(sidecar) });
  if (IsUnfinished) return unfinished.add(As);
  if (Kind !== 'expose') return;
  await unfinished.delete(As);
  if (reason) log.warn('callers of a removed service stay allowed', { service: Service, reason });
}

/** Repeats the removal of a service whose port is closed. */
async function endCallers(keeper: PortKeeper, service: string): Promise<void> {
  if (!keeper.sidecars().some(exposes(service))) {
    // With the origin of a block, the request is refused if a command exposes the name meanwhile.
    const { Ended, Stay, IsUnfinished } = await remove(
      keeper,
      { Kind: 'expose', Origin: FILE_ORIGIN },
      service,
    ).catch((error: unknown) => {
      if (error instanceof UnexpectedStatusError && error.status === 404) return NO_CALLERS;
      throw error;
    });
    if (IsUnfinished) throw new Error(Stay);
    if (Ended.length > 0)
      keeper.log.info('ended the callers of a removed service', { service, callers: Ended });
  }
  await keeper.unfinished.delete(service);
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
