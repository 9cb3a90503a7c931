/** The contents of the files in which an agent keeps its services and checks. */

import * as z from 'zod/mini';
import {
  migrateCheckDefinition,
  migrateService,
  UNRECORDED_VERDICT,
} from '../../migrations/agent/registrations.ts';
import type { FileKind } from '../data/checked-files.ts';
import {
  type AliasVerdict,
  type CheckDefinition,
  type LocalService,
  TTL_EXPIRED,
} from './definitions.ts';

/** The directories of these files, in the data directory. */
export const SERVICES = 'services';
export const CHECKS = 'checks';

export interface StoredCheck {
  readonly definition: CheckDefinition;
  readonly status: string;
  readonly output: string;
  /** The wall clock time at which the status of a TTL check ends. Absent in format 1. */
  readonly expiresAtMs?: number;
  /** Only of an alias: what was known of its rights, or `null`. Absent up to format 2. */
  readonly verdict?: AliasVerdict | null;
}

/** The verdict with which an alias starts, so that it works before a server answers. */
export function startingVerdict({ definition, verdict }: StoredCheck): AliasVerdict | undefined {
  if (definition.run.kind !== 'alias' || verdict === null) return undefined;
  return verdict ?? UNRECORDED_VERDICT;
}

/** The last result that a client sent for a TTL check, and the wall clock time at which it expires. */
export const FedState = z.object({
  id: z.string(),
  status: z.string(),
  output: z.string(),
  expiresAtMs: z.number(),
});
export type FedState = z.infer<typeof FedState>;

/** The result with which a check starts. A service whose TTL has ended must not pass again. */
export function startingResult(
  stored: StoredCheck,
  fed: FedState | undefined,
  nowMs: number,
): Pick<StoredCheck, 'status' | 'output'> {
  if (fed !== undefined && fed.expiresAtMs > nowMs) return fed;
  const endMs = stored.expiresAtMs ?? fed?.expiresAtMs ?? Infinity;
  const isOver = stored.definition.run.kind === 'ttl' && endMs <= nowMs;
  return isOver && stored.status !== 'critical'
    ? { status: 'critical', output: TTL_EXPIRED }
    : stored;
}

/** These are the fields that every format has. The checksum vouches for the others. */
const having = <Content>(shape: z.core.$ZodShape) =>
  z.custom<Content>((value) => z.object(shape).safeParse(value).success);

const Service = having<LocalService>({
  service: z.object({ ID: z.string(), Service: z.string() }),
});
const Check = having<StoredCheck>({
  definition: z.object({
    id: z.string(),
    serviceId: z.string(),
    run: z.object({ kind: z.string() }),
  }),
  status: z.string(),
  output: z.string(),
});

export const SERVICE_FILE: FileKind<LocalService> = {
  read: (fields) => {
    const { data } = Service.safeParse(fields);
    return data && { ...migrateService(data), origin: 'client' };
  },
  describe: ({ service }) => `the service ${service.ID}`,
  remedy: 'Register or expose that service again. A gateway of "start" registers itself.',
};

export const CHECK_FILE: FileKind<StoredCheck> = {
  read: (fields) => {
    const { data } = Check.safeParse(fields);
    return (
      data && {
        ...data,
        definition: { ...migrateCheckDefinition(data.definition), origin: 'client' },
      }
    );
  },
  describe: ({ definition }) => `the check ${definition.id}`,
  remedy: 'Register that check again. Until then its service may look healthier than it is.',
};
