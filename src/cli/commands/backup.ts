/** `backup now`, `to`, `key`, `list` and `fetch`. */

import { dirname } from 'node:path';
import { blank, commandLine, mobius } from '../../base/shell/command.ts';
import { printable } from '../../base/text/printable.ts';
import type { FlagSpec, Flags } from '../../config/flag-syntax.ts';
import { doubtAboutNewest, ENCRYPTED_ENDING, newestFirst } from '../../federation/backups/names.ts';
import { decrypted } from '../../wire/age.ts';
import type { ValuesOf } from '../../wire/http/api.ts';
import { FileAppender } from '../../world/file-pieces.ts';
import { pause } from '../../world/pause.ts';
import type { Disk, World } from '../../world/world.ts';
import { AGENT_FLAGS, type AgentApi, attempt, withAgentApi } from '../agent-api.ts';
import { columns } from '../columns.ts';
import { type Command, CommandError, type Terminal, UsageError } from '../command.ts';
import { createRecoveryKey, DEFAULT_KEY_FILE, readRecoveryKeys } from '../recovery-key.ts';
import { byteSize, reading } from '../snapshot-file.ts';

const LOOK_MS = 200;

const COMMON: readonly FlagSpec[] = [
  { name: 'datacenter', kind: 'string', help: 'Datacenter to ask; by default that of the agent.' },
  ...AGENT_FLAGS,
];

const KEY_FLAGS: readonly FlagSpec[] = [
  {
    name: 'recovery-key',
    kind: 'string',
    help: 'File of the recovery key; made when missing. Servers get only its public half.',
    fallback: DEFAULT_KEY_FILE,
  },
  {
    name: 'recipient',
    kind: 'list',
    help: 'Public key of age, in place of -recovery-key. May be repeated.',
  },
];

interface Session {
  readonly world: World;
  readonly api: AgentApi;
  readonly flags: Flags;
  readonly terminal: Terminal;
}

export function backupCommands(world: World): readonly Command[] {
  const running = (work: (session: Session) => Promise<number>) =>
    withAgentApi(world.disk, (api, flags, terminal) => work({ world, api, flags, terminal }));
  return [
    {
      path: ['backup', 'now'],
      synopsis: 'Makes a backup in every store, and shows the results',
      group: 'Data',
      examples: ['', '-datacenter=west'],
      parameters: '',
      flags: COMMON,
      run: running((session) => order(session, {})),
    },
    {
      path: ['backup', 'to'],
      synopsis: 'Lets another datacenter keep an encrypted copy of each backup',
      explanation: `
The copies go through the gateways. If the datacenter has no recovery key yet,
it gets that of recovery.key, which is made when missing. Keep that file away
from the servers: without it no copy can be restored.`,
      examples: ['west', '-recovery-key=east.key west', '-stop west'],
      parameters: 'DATACENTER',
      flags: [
        { name: 'stop', kind: 'bool', help: 'Send no more copies. Those that it has stay.' },
        ...KEY_FLAGS,
        ...COMMON,
      ],
      run: running(chooseKeeper),
    },
    {
      path: ['backup', 'key'],
      synopsis: 'Sets the recovery key, to which copies of backups are encrypted',
      explanation: `
Run it on a host of that datacenter. Earlier backups still need the key of
their time.`,
      examples: ['', '-recovery-key=new.key'],
      parameters: '',
      flags: [...KEY_FLAGS, ...COMMON],
      run: running(async (session) => order(session, { recipients: await recipientsOf(session) })),
    },
    {
      path: ['backup', 'list'],
      synopsis: 'Lists the backups in all stores, and those kept for other datacenters',
      examples: ['', '-datacenter=west'],
      parameters: '',
      flags: COMMON,
      run: running(list),
    },
    {
      path: ['backup', 'fetch'],
      synopsis: 'Copies a backup to a file',
      explanation: `
NAME is one from "mobius backup list", or a datacenter for its newest backup.
"mobius start -restore" takes the file as it is; "mobius snapshot restore"
needs one that is not encrypted.`,
      examples: ['east', '-recovery-key=recovery.key -output=west.snap west'],
      parameters: 'NAME',
      flags: [
        { name: 'output', kind: 'string', help: 'File to write; by default named as the backup.' },
        { name: 'store', kind: 'string', help: 'Take it from this store of `backup list`.' },
        { name: 'recovery-key', kind: 'string', help: 'Decrypt it with the key in this file.' },
        ...COMMON,
      ],
      run: running(fetchBackup),
    },
  ];
}

async function recipientsOf({ world: { disk }, flags, terminal }: Session) {
  if (flags.has('recipient') && flags.has('recovery-key')) {
    throw new UsageError('Only one of -recipient and -recovery-key can be given.');
  }
  const given = flags.list('recipient');
  if (given.some((key) => !key.startsWith('age1'))) {
    throw new UsageError('-recipient takes a public key, which begins with age1.');
  }
  if (given.length > 0) return given.join();
  const path = flags.string('recovery-key') ?? DEFAULT_KEY_FILE;
  if (!/^AGE-SECRET-KEY-/i.test(path) && !(await disk.exists(path))) {
    await createRecoveryKey(disk, path);
    terminal.out(`Wrote ${path}. Move it off this host: no copy can be restored without it.\n`);
  }
  return (await readRecoveryKeys(disk, path)).recipients.join();
}

async function chooseKeeper(session: Session): Promise<number> {
  const { api, flags, terminal } = session;
  const keeper = onlyArgument(flags, 'datacenter').toLowerCase();
  if (flags.bool('stop')) return order(session, { 'remove-keeper': keeper });
  const { RecoveryKeys, Datacenter } = await status(api);
  const needsKey = RecoveryKeys === 0 || KEY_FLAGS.some(({ name }) => flags.has(name));
  const recipients = needsKey ? await recipientsOf(session) : undefined;
  const code = await order(session, { 'add-keeper': keeper, recipients });
  const from = (await status(api)).RestoreFrom.find((one) => one.startsWith(`${keeper}@`));
  if (code !== 0) return code;
  if (from === undefined) {
    const fetch = printable(commandLine(mobius('backup fetch', {}, Datacenter)));
    terminal.out(
      `If ${Datacenter} is lost, no gateway leads to ${keeper}. Run there, for a file that -restore takes: ${fetch}\n`,
    );
    return 0;
  }
  const restore = mobius('start', {
    restore: from,
    datacenter: Datacenter,
    'recovery-key': flags.string('recovery-key'),
    address: blank('IP'),
    'wan-address': blank('HOST:8443'),
  });
  terminal.out(
    `If ${Datacenter} is lost, run beside the key: ${printable(commandLine(restore))}\n`,
  );
  return 0;
}

function onlyArgument({ rest }: Flags, what: string): string {
  if (rest.length !== 1 || !rest[0]) throw new UsageError(`One ${what} is needed.`);
  return rest[0];
}

function status(api: AgentApi) {
  return attempt('Error reading the state of backups', () =>
    api.read('GET /v1/operator/backups/status'),
  );
}

/** Waits for the backup. If the leader is lost, the next one finds the order. */
async function order(session: Session, changes: ValuesOf<'PUT /v1/operator/backups'>) {
  const { world, api, terminal } = session;
  let now = await attempt('Error', () => api.read('PUT /v1/operator/backups', changes));
  const { Ordered } = now;
  while (now.Served < Ordered) {
    if (!now.Enabled) throw new CommandError('The leader makes no backups: set backup.enabled.');
    terminal.status?.(`Backing up ${now.Datacenter}`);
    await pause(world.clock, LOOK_MS);
    now = await status(api);
  }
  const stores = now.Stores;
  const rows = stores.map(({ Store, Name, Error: error }) => [
    Store,
    error === '' ? `saved and verified ${Name}` : `failed: ${error}`,
  ]);
  terminal.out(`${columns(rows)}\n`);
  return stores.some((one) => one.Error !== '') ? 1 : 0;
}

/** Says which stores cannot be read. */
async function allBackups({ api, terminal }: Session) {
  const stores = await attempt('Error listing backups', () => api.read('GET /v1/operator/backups'));
  const failed = stores.filter((one) => one.Error !== '');
  for (const { Store, Error: error } of failed) {
    terminal.err(`${printable(`The store ${Store} cannot be listed: ${error}`)}\n`);
  }
  const all = stores.flatMap(({ Store, Backups }) =>
    Backups.map((backup) => ({ ...backup, Store })),
  );
  return { backups: newestFirst(all), isWhole: failed.length === 0 };
}

async function list(session: Session): Promise<number> {
  const { backups, isWhole } = await allBackups(session);
  const rows = backups.map((one) => [one.Name, byteSize(one.Bytes), one.Store, one.Node]);
  if (rows.length === 0) session.terminal.err('There are no backups.\n');
  else session.terminal.out(`${columns([['Name', 'Size', 'Store', 'Server'], ...rows])}\n`);
  return isWhole ? 0 : 1;
}

async function fetchBackup(session: Session): Promise<number> {
  const { world, api, flags, terminal } = session;
  const { disk } = world;
  const wanted = onlyArgument(flags, 'backup or datacenter');
  const keyFile = flags.string('recovery-key');
  const keys = keyFile === undefined ? undefined : await readRecoveryKeys(disk, keyFile);
  const fitting = (await allBackups(session)).backups.filter(
    ({ Name, Store, datacenter }) =>
      (Name === wanted || datacenter === wanted.toLowerCase()) &&
      Store === (flags.string('store') ?? Store),
  );
  const doubt = doubtAboutNewest(fitting, '');
  if (doubt !== undefined) throw new CommandError(`${doubt}.`);
  const [found] = fitting;
  if (found === undefined) {
    throw new CommandError(`There is no such backup: "mobius backup list" shows all.`);
  }
  const { Name: name, Store: store, Bytes } = found;
  const opens = keys !== undefined && name.endsWith(ENCRYPTED_ENDING);
  const output = flags.string('output') ?? (opens ? name.slice(0, -ENCRYPTED_ENDING.length) : name);
  const [fetched, opened] = [`${output}.fetched`, `${output}.opened`];
  const path = `/v1/operator/backups/file?${new URLSearchParams({ name, store })}`;
  try {
    await attempt(`Error fetching ${name}`, async () => {
      const size = await written(disk, fetched, (take) => api.download(path, take));
      if (size !== Bytes) throw new Error(`${size} of its ${Bytes} bytes have arrived`);
      if (opens) {
        await written(disk, opened, (take) =>
          reading(disk, fetched, async (pieces) => {
            for await (const piece of decrypted(pieces, keys.identities)) await take(piece);
          }),
        );
      }
      await disk.rename(opens ? opened : fetched, output);
      await disk.syncDirectory(dirname(output));
    });
  } finally {
    await Promise.all([disk.remove(fetched), disk.remove(opened)]);
  }
  terminal.out(`Wrote ${output}\n`);
  return 0;
}

/** Resolves with the size of the new file, when that is durable. */
async function written(
  disk: Disk,
  path: string,
  fill: (take: (piece: Uint8Array) => Promise<void>) => Promise<void>,
): Promise<number> {
  await disk.remove(path);
  const file = await disk.open(path, 'exclusive');
  try {
    const appender = new FileAppender(file);
    await fill((piece) => appender.append(piece));
    await appender.flush();
    await file.sync();
    return appender.size;
  } finally {
    await file.close();
  }
}
