/** Completes the services and checks that 0.2.0 and earlier have stored in a data directory. */

import type { AliasVerdict, CheckDefinition, LocalService } from '../../agent/local/definitions.ts';
import { NodeService } from '../../model/catalog/catalog.ts';
import { completed } from './completed.ts';

export function migrateService(stored: LocalService): LocalService {
  return { ...stored, service: completed(NodeService, stored.service) };
}

export function migrateCheckDefinition(stored: CheckDefinition): CheckDefinition {
  const { run } = stored;
  const http = { redirects: 'follow', tlsServerName: '' } as const;
  return {
    ...stored,
    failuresBeforeWarning: stored.failuresBeforeWarning ?? 0,
    run: run.kind === 'http' ? { ...http, ...run } : run,
  };
}

/** An alias of 0.2.0 has stored no verdict. It has followed any service, and does so until its rights are known. */
export const UNRECORDED_VERDICT: AliasVerdict = { service: null, mayRead: true };
