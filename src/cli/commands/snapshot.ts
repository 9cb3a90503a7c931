/** `snapshot save` and `snapshot restore`. */

import { dirname, extname } from 'node:path';
import type { RestorePlan } from '../../model/federation/restore-plan.ts';
import { APPLY_AGAIN, INVENTORY_KEY } from '../../model/fleet/keys.ts';
import { readArchive } from '../../state/fsm/archive/read.ts';
import { FileAppender } from '../../world/file-pieces.ts';
import type { Disk } from '../../world/world.ts';
import { AGENT_FLAGS, type AgentApi, attempt, DATACENTER_FLAGS, usingAgent } from '../agent-api.ts';
import type { Command, Terminal } from '../command.ts';
import { look } from '../look.ts';
import { restorePlanText } from '../restore-plan-text.ts';
import { byteSize, fileArgument, reading } from '../snapshot-file.ts';
import { snapshotDecodeCommand } from './snapshot-decode.ts';
import { snapshotInspectCommand } from './snapshot-inspect.ts';

const COMMON = [...AGENT_FLAGS, ...DATACENTER_FLAGS];
/** Number of bytes after which the status line is written again. */
const STATUS_STEP_BYTES = 1024 * 1024;

export function snapshotCommands(disk: Disk): readonly Command[] {
  return [
    saveCommand(disk),
    restoreCommand(disk),
    snapshotInspectCommand(disk),
    snapshotDecodeCommand(disk),
  ];
}

function saveCommand(disk: Disk): Command {
  return {
    path: ['snapshot', 'save'],
    does: 'reads secrets',
    groupTwin: { name: 'backup', which: 'manages the automatic backups' },
    json: 'writes files',
    synopsis: 'Saves the state of a datacenter to a file',
    group: 'Data',
    explanation: `
A snapshot has the whole state of one datacenter, with all tokens and the keys
of its certificate authorities. Keep it secret. The token needs acl = "write".

"mobius start -restore=FILE" makes a lost datacenter of "start" again from it.`,
    examples: ['backup.snap'],
    parameters: 'FILE',
    flags: [
      ...COMMON,
      {
        name: 'append-filename',
        kind: 'string',
        help: 'Add to the name of the file: `version`, `dc`, or both with a comma.',
      },
    ],
    async run(flags, terminal) {
      const given = fileArgument(flags);
      return usingAgent({ flags, terminal, disk }, async (api) => {
        const file = await withFacts(
          api,
          given,
          (flags.string('append-filename') ?? '').split(','),
        );
        const unverified = `${file}.unverified`;
        try {
          const saved = createByteStatus(terminal, 'Saving');
          await download(api, disk, unverified, saved);
          const { Index } = await attempt('Error verifying snapshot file', () =>
            reading(disk, unverified, (pieces) => readArchive(pieces, () => {})),
          );
          await attempt('Error writing snapshot file', async () => {
            await disk.rename(unverified, file);
            await disk.syncDirectory(dirname(file));
          });
          terminal.out(`Saved and verified snapshot to index ${Index}\n`);
          return 0;
        } finally {
          await disk.remove(unverified);
        }
      });
    },
  };
}

/** Adds the version of the leader and the datacenter to the name of a file, before its ending. */
async function withFacts(api: AgentApi, file: string, wanted: readonly string[]): Promise<string> {
  const ending = extname(file);
  let name = file.slice(0, file.length - ending.length);
  if (wanted.includes('version')) {
    const { Servers } = await attempt('Error fetching the version of the leader', () =>
      api.read('GET /v1/operator/autopilot/health'),
    );
    name += `-${Servers?.find(({ Leader }) => Leader)?.Version ?? ''}`;
  }
  if (wanted.includes('dc')) {
    const { Config } = await attempt('Error fetching the datacenter of the agent', () =>
      api.read('GET /v1/agent/self'),
    );
    name += `-${Config.Datacenter}`;
  }
  return `${name}${ending}`;
}

/** Writes the agent's response to a new file, which is durable when the promise resolves. */
async function download(
  api: AgentApi,
  disk: Disk,
  path: string,
  saved: (piece: Uint8Array) => void,
): Promise<void> {
  const writing = 'Error writing unverified snapshot file';
  const file = await attempt(writing, async () => {
    await disk.remove(path);
    return disk.open(path, 'exclusive');
  });
  try {
    const appender = new FileAppender(file);
    await attempt('Error saving snapshot', () =>
      api.download('/v1/snapshot', (piece) => {
        saved(piece);
        return appender.append(piece);
      }),
    );
    await attempt(writing, async () => {
      await appender.flush();
      await file.sync();
    });
  } finally {
    await file.close();
  }
}

function restoreCommand(disk: Disk): Command {
  return {
    path: ['snapshot', 'restore'],
    does: 'acts',
    json: 'answers with its exit code',
    synopsis: 'Replaces the state of a datacenter by that of a file',
    explanation: `
Replaces the state of the datacenter on all its servers. After a restore in
the primary, the secondaries go back to its config entries and ACLs too. The
present shares of keys stay, and their replicas go back with their source.

Under "mobius start", the present members keep their certificates and tokens,
expelled nodes stay out, and replaced secrets stay invalid. Other tokens that
were created after the snapshot are lost.`,
    examples: ['-plan backup.snap', 'backup.snap'],
    parameters: 'FILE',
    flags: [{ name: 'plan', kind: 'bool', help: 'Only print what would change.' }, ...COMMON],
    async run(flags, terminal) {
      const file = fileArgument(flags);
      return reading(disk, file, async (pieces) => {
        return usingAgent({ flags, terminal, disk }, async (api) => {
          if (flags.bool('plan')) {
            const read = observed(pieces, createByteStatus(terminal, 'Comparing'));
            const plan = await attempt('Error planning the restore', () =>
              api.upload('/v1/snapshot/plan', read),
            );
            terminal.out(restorePlanText(JSON.parse(plan.toString('utf8')) as RestorePlan));
            return 0;
          }
          // The token may not outlast the restore, so this is also read before it.
          const hadFleet = await showsFleet(api);
          const sent = createByteStatus(terminal, 'Restoring');
          await attempt('Error restoring snapshot', () =>
            api.upload('/v1/snapshot', observed(pieces, sent)),
          );
          terminal.out('Restored snapshot\n');
          if (hadFleet || (await showsFleet(api))) terminal.err(`${APPLY_AGAIN}.\n`);
          return 0;
        });
      });
    },
  };
}

async function showsFleet(api: AgentApi): Promise<boolean> {
  const seen = await look(api, `/v1/kv/${INVENTORY_KEY}`);
  return 'found' in seen && Array.isArray(seen.found);
}

async function* observed(
  pieces: AsyncIterable<Uint8Array>,
  seen: (piece: Uint8Array) => void,
): AsyncGenerator<Uint8Array> {
  for await (const piece of pieces) {
    seen(piece);
    yield piece;
  }
}

/** Returns a function that counts the bytes of an archive, and shows their number. */
function createByteStatus(terminal: Terminal, verb: string): (piece: Uint8Array) => void {
  let bytes = 0;
  let shownAt = 0;
  return (piece) => {
    bytes += piece.length;
    if (bytes - shownAt < STATUS_STEP_BYTES) return;
    shownAt = bytes;
    terminal.status?.(`${verb}: ${byteSize(bytes)}`);
  };
}
