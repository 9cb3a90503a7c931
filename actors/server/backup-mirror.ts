/** Binds the mirroring of kept backups to the other servers, the log and the warnings of status. */

import { fromPromise } from 'xstate';
import { backupMirrorMachine, type MirrorFailure } from '../../machines/server/backup-mirror.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import type { Warning, Warnings } from '../../src/federation/status/warnings.ts';
import { warning } from '../../src/federation/status/warnings.ts';
import { catchUp } from '../../src/server/backups/mirror.ts';
import type { BackupDeps } from '../../src/server/backups/stores.ts';
import type { Log } from '../../src/world/log/log.ts';
import { child } from '../assembly/child.ts';

export function backupMirrorSpec(deps: BackupDeps, log: Log, warnings: Warnings): ChildSpec {
  const logic = backupMirrorMachine.provide({
    actors: {
      compare: fromPromise(async ({ signal }) => {
        const { unasked, failures } = await catchUp(deps, signal);
        return { unasked, failures: Array.from(failures, ([owner, error]) => ({ owner, error })) };
      }),
    },
    actions: {
      announceFailures: (_, { first, lasting }) => {
        for (const failure of first) log.warn('cannot fetch a kept backup', { ...failure });
        warnings.set(
          'backup-mirror',
          lasting.map((failure) => warningOf(deps, failure)),
        );
      },
      announceError: (_, { error }) => log.error('failed to compare the kept backups', { error }),
    },
  });
  return child('backup-mirror', logic);
}

function warningOf({ node, datacenter }: BackupDeps, { owner, error }: MirrorFailure): Warning {
  return warning('backup.unmirrored', { datacenter, node, owner, error });
}
