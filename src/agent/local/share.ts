/**
 * The share of its heap that an agent gives to its own services and checks. The quota of the store
 * does not protect an agent: it also holds what the catalog has not taken, as during an outage.
 */

import { deriveCeiling, deriveTotal } from '../../base/derived-maps.ts';
import { bytesText } from '../../base/text/bytes.ts';
import { objectBytes } from '../../state/store/size.ts';
import type { CheckDefinition, LocalService } from './definitions.ts';
import type { CheckEntry, LocalState, ServiceEntry } from './state.ts';

/** The beginning of the refusal; the HTTP server responds with 507. */
export const AGENT_FULL = 'This agent has no room for this registration';

/** A server's store takes up to two thirds of the heap, for a moment. */
const ADMITTED_SHARE = 1 / 8;
/** A start loads more than is admitted: stored data always open, and the heap may be smaller now. */
const LOADED_SHARE = 1 / 4;
/** What the agent holds for a service besides its description. */
const SERVICE_BYTES = 1024;
/** The same for a check: its actor, its row and an output of the usual largest size. */
const CHECK_BYTES = 8 * 1024;
/** The tags in all checks of one service, with any heap: they become one entry of the Raft log. */
const REPEATED_BYTES_MAX = 8 * 1024 * 1024;

export function admittedBytes(heapBytes: number): number {
  return ADMITTED_SHARE * heapBytes;
}

export function loadedBytes(heapBytes: number): number {
  return LOADED_SHARE * heapBytes;
}

/** Descriptions are immutable, so each is measured once. */
const MEASURED = new WeakMap<object, number>();

function measured(description: object): number {
  const bytes = MEASURED.get(description) ?? objectBytes(description);
  MEASURED.set(description, bytes);
  return bytes;
}

/** A proxy also counts its central settings, which go into the catalog with it. */
export function serviceBytes({ service, central }: LocalService): number {
  return SERVICE_BYTES + measured(service) + (central === undefined ? 0 : measured(central));
}

/** A maintenance with a short reason is free, so that an operator can always begin one. */
export function checkBytes(definition: CheckDefinition): number {
  const bytes = measured(definition);
  return definition.run.kind === 'maintenance' && bytes < 2 * SERVICE_BYTES
    ? 0
    : CHECK_BYTES + bytes;
}

function tagBytes(tags: readonly string[] | null | undefined): number {
  return tags?.length ? measured(tags) : 0;
}

interface Held {
  readonly bytes: number;
  /** The tags that the checks of a service repeat, by its ID. Each write and each list has them all. */
  readonly repeated: ReadonlyMap<string, number>;
}

function heldIn({ services, checks }: LocalState): Held {
  let bytes = 0;
  const repeated = new Map<string, number>();
  for (const { local } of services.values()) if (local) bytes += serviceBytes(local);
  for (const { local } of checks.values()) {
    const own = local ? checkBytes(local.definition) : 0;
    if (!local || own === 0) continue;
    const { serviceId } = local.definition;
    // A check keeps the tags that it was registered with, and gets the present ones at the next start.
    const present = services.get(serviceId)?.local?.service.Tags;
    const tags = Math.max(tagBytes(present), tagBytes(local.check.ServiceTags));
    if (tags > 0) repeated.set(serviceId, (repeated.get(serviceId) ?? 0) + tags);
    bytes += own + tags;
  }
  return { bytes, repeated };
}

const sumServices = deriveTotal(({ local }: ServiceEntry) => (local ? serviceBytes(local) : 0));
const sumChecks = deriveTotal(({ local }: CheckEntry) =>
  local ? checkBytes(local.definition) : 0,
);
const sumCheckTags = deriveTotal(({ local }: CheckEntry) => tagBytes(local?.check.ServiceTags));
const boundServiceTags = deriveCeiling(({ local }: ServiceEntry) => tagBytes(local?.service.Tags));

/** Whether it fits even if each check had the longest tags. That is known without a pass over all. */
function surelyFits({ services, checks }: LocalState, bytesMax: number): boolean {
  const tags = sumCheckTags(checks) + checks.size * boundServiceTags(services);
  return tags <= REPEATED_BYTES_MAX && sumServices(services) + sumChecks(checks) + tags <= bytesMax;
}

/** The refusal of a change that grows beyond the share; `null` if it fits, or does not grow. */
export function shareRefusal(
  before: LocalState,
  after: LocalState,
  bytesMax: number,
): Error | null {
  if (surelyFits(after, bytesMax)) return null;
  const { bytes, repeated } = heldIn(after);
  for (const [id, tags] of repeated) {
    if (tags <= REPEATED_BYTES_MAX || tags <= (heldIn(before).repeated.get(id) ?? 0)) continue;
    return new Error(
      `${AGENT_FULL}: each check repeats the tags of its service, and these would take ${bytesText(tags)}, of at most ${bytesText(REPEATED_BYTES_MAX)}. Give the service fewer checks or shorter tags.`,
    );
  }
  if (bytes <= bytesMax || bytes <= heldIn(before).bytes) return null;
  return new Error(
    `${AGENT_FULL}: its services and checks would take more than the ${bytesText(bytesMax)} that it allows them, an eighth of its heap. Deregister what is not needed, or restart the agent with a larger heap (NODE_OPTIONS=--max-old-space-size=<MiB>).`,
  );
}
