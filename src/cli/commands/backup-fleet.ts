/** The commands for the backups that a fleet's file asks for: `backup new-key` and `backup how-to-restore`. */

import { type Blank, blank, commandLine, inSentence, mobius } from '../../base/shell/command.ts';
import { printable } from '../../base/text/printable.ts';
import type { Flags } from '../../config/flag-syntax.ts';
import { KEPT } from '../../federation/backups/settings.ts';
import { timeText } from '../../federation/links/faults.ts';
import { groupBackupsKey, parseGroupRecipient } from '../../model/fleet/backups.ts';
import { FLEET_PREFIX, INVENTORY_KEY, parseInventory } from '../../model/fleet/keys.ts';
import { inspect } from '../../server/restoring/finding/inspection.ts';
import { MARKED_RANDOM_BYTES, markedIdentity, recipientOf } from '../../wire/age.ts';
import type { World } from '../../world/world.ts';
import { AGENT_FLAGS, type AgentApi, attempt, withAgentApi } from '../agent-api.ts';
import { said } from '../changes.ts';
import { type Change, type Command, CommandError, type Terminal, UsageError } from '../command.ts';
import { readKeys } from '../fleet/live.ts';
import { formatted, jsonForm } from '../json-output.ts';
import {
  createRecoveryKey,
  DEFAULT_KEY_FILE,
  readRecoveryKeys,
  refuseInDataDirectory,
} from '../recovery-key.ts';
import { backupStatus, reportedBackups } from '../stored-backups.ts';
import { siteKeyCommand } from './backup-site-key.ts';

const NEW_KEY = jsonForm('One object.', {
  File: 'The file with the secret key.',
  Recipient: 'Its public half.',
});

const HOW_TO_RESTORE = jsonForm('One object.', {
  Backup: 'Name of the newest backup that the hub keeps.',
  Signer: 'Fingerprint of the key that has signed it.',
  Recipients: "The public recovery keys that the fleet's file gives the site now.",
  AfterFailure: 'The command for the spare host. It is null if the site was removed.',
  AfterTheft:
    'The commands after a theft: first those for the hub, and last that for the spare host.',
  SiteKey:
    "For a site of a group: the commands that make its key on the computer with the group's key, as AfterFailure and AfterTheft. Else null.",
});

export function fleetBackupCommands(world: World): readonly Command[] {
  return [
    {
      path: ['backup', 'new-key'],
      does: 'sets',
      undo: { needless: 'it only writes new files' },
      synopsis: "Makes a recovery key for a group of a fleet's file",
      explanation: `
It needs no agent, so run it on your own computer. It prints the public half,
which goes into the fleet's file. An existing file is left as it is, and its
public half is printed again.`,
      examples: ['-recovery-key=shops.key'],
      parameters: '',
      flags: [
        {
          name: 'recovery-key',
          kind: 'string',
          help: 'File of the secret key.',
          fallback: DEFAULT_KEY_FILE,
        },
      ],
      json: NEW_KEY,
      run: (flags, terminal) => makeKey(world, flags, terminal),
    },
    {
      path: ['backup', 'how-to-restore'],
      does: 'reads secrets',
      synopsis: 'Prints all that the restore of a site from its hub needs',
      explanation: `
Run it at the hub. It needs neither the site nor the recovery key, and changes
nothing.`,
      examples: ['-recovery-key=shops.key shop-2'],
      parameters: 'SITE',
      flags: [
        {
          name: 'recovery-key',
          kind: 'string',
          help: 'Name of the key file in the printed commands.',
          fallback: DEFAULT_KEY_FILE,
        },
        ...AGENT_FLAGS,
      ],
      json: HOW_TO_RESTORE,
      run: withAgentApi(world.disk, showRestore),
    },
    siteKeyCommand(world),
  ];
}

async function makeKey({ disk, random }: World, flags: Flags, terminal: Terminal): Promise<Change> {
  const File = flags.string('recovery-key') ?? DEFAULT_KEY_FILE;
  const isNew = !/^AGE-SECRET-KEY-/i.test(File) && !(await disk.exists(File));
  if (isNew) {
    await refuseInDataDirectory(disk, File);
    const identity = await markedIdentity(random.bytes(MARKED_RANDOM_BYTES));
    await createRecoveryKey(disk, File, identity, `# public key: ${await recipientOf(identity)}\n`);
  }
  const [Recipient = ''] = (await readRecoveryKeys(disk, File)).recipients;
  const text = [
    isNew
      ? `Wrote ${File}. Keep it away from the hub and the sites: no backup of the group can be restored without it.`
      : `${File} exists already, and is unchanged.`,
    "Add this line to the group in the fleet's file:",
    `  backup_recipient = "${Recipient}"`,
  ];
  terminal.out(`${formatted(flags, NEW_KEY, { File, Recipient }, text.join('\n'))}\n`);
  return said(isNew);
}

/** The newest copy of `site` that the hub keeps, and its signer. */
async function findNewest(api: AgentApi, terminal: Terminal, site: string) {
  const { backups, unlisted } = await reportedBackups(api, terminal);
  const newest = backups.find(({ Store, datacenter }) => Store === KEPT && datacenter === site);
  if (newest === undefined) {
    const where = unlisted.includes(KEPT) ? ' on the servers that have answered' : '';
    throw new CommandError(
      printable(
        `No backup of ${site} is kept here${where}. Run this at its hub; ${inSentence(mobius('backup list'))} shows what is kept.`,
      ),
    );
  }
  const finding = await inspect(newest, []);
  const label = 'label' in finding ? finding.label : undefined;
  if (label?.name === newest.Name) return { ...newest, signer: label.signer };
  const reason = 'reason' in finding ? finding.reason : 'it has no valid signature';
  throw new CommandError(
    printable(
      `${newest.Name} cannot be used: ${reason}. Try an earlier one with ${inSentence(mobius('backup fetch'))}.`,
    ),
  );
}

async function listRecipients(
  api: AgentApi,
  hub: string,
  site: string,
): Promise<readonly string[]> {
  const keys = await readKeys(api, { dc: hub, key: FLEET_PREFIX, recurse: true });
  const groups = parseInventory(keys.get(INVENTORY_KEY)?.text ?? '')?.Groups ?? [];
  return groups.flatMap(([group, sites]) => {
    const key = groupBackupsKey(group);
    return (sites.includes(site) && parseGroupRecipient(key, keys.get(key)?.text ?? '')) || [];
  });
}

async function showRestore(api: AgentApi, flags: Flags, terminal: Terminal): Promise<number> {
  const [site = '', ...others] = flags.rest.map((word) => word.toLowerCase());
  if (site === '' || others.length > 0) throw new UsageError('One site is needed.');
  const newest = await findNewest(api, terminal, site);
  const { Datacenter: hub, HubAddresses } = await backupStatus(api);
  const [datacenters, sites, Recipients] = await attempt('Error', () =>
    Promise.all([
      api.read('GET /v1/catalog/datacenters'),
      api.read('GET /v1/operator/federation/sites'),
      listRecipients(api, hub, site),
    ]),
  );
  const isMember = sites.some(({ Name }) => Name === site);
  if (!isMember && datacenters.includes(site)) {
    const repeat = inSentence(mobius('backup to', { datacenter: site }, hub));
    throw new CommandError(
      printable(`${site} is a datacenter, and no untrusted site. ${repeat} prints its restore.`),
    );
  }
  const givenKey = flags.string('recovery-key') ?? DEFAULT_KEY_FILE;
  const isOfGroup = Recipients.length > 0;
  const keyFile = !isOfGroup ? givenKey : `${site}${givenKey === `${site}.key` ? '-only' : ''}.key`;
  const source = HubAddresses?.[0] ? `${hub}@${HubAddresses[0]}` : blank(`${hub}@HOST:8443`);
  const { signer } = newest;
  const restore = {
    restore: source,
    'recovery-key': keyFile,
    signer,
    'config-file': blank('FILE'),
    address: blank('IP'),
  };
  const deriving = (join?: Blank) =>
    commandLine(
      mobius(
        'backup site-key',
        { 'recovery-key': givenKey, datacenter: site, signer, join },
        source,
        keyFile,
      ),
    );
  const SiteKey = isOfGroup
    ? { AfterFailure: isMember ? deriving() : null, AfterTheft: deriving(blank('@INVITATION')) }
    : null;
  const AfterFailure = isMember
    ? commandLine(mobius('start', { ...restore, datacenter: site, 'dial-out': true }))
    : null;
  const AfterTheft = [
    ...(isMember ? [mobius('federation remove', { replace: true }, site)] : []),
    mobius('federation invite', { untrusted: true }, site),
    mobius('start', { join: blank('@INVITATION'), ...restore }),
  ].map((command) => commandLine(command));
  const atDesk = `on the computer that has ${givenKey}`;
  const lines = [
    `The newest backup of ${site} is ${newest.Name}, which arrived at ${timeText(newest.kept?.ReceivedMs ?? newest.atMs)}.`,
    `The spare host needs ${keyFile}, and the -config-file of ${site}, which no backup contains.`,
    isOfGroup && `Keep ${givenKey}, the secret half of ${Recipients.join(' or ')}, away from it.`,
    ...(AfterFailure === null
      ? []
      : [
          `If the computer has failed, and nobody else has its disk, run ${SiteKey ? atDesk : 'on the spare host'}:`,
          ...(SiteKey ? [`  ${SiteKey.AfterFailure}`, 'Then run on the spare host:'] : []),
          `  ${AfterFailure}`,
        ]),
    isMember ? 'If it may be stolen, run here:' : `${site} is no member now, so run here:`,
    ...AfterTheft.slice(0, -1).map((line) => `  ${line}`),
    ...(SiteKey
      ? [`Then run ${atDesk}, with that invitation in a file:`, `  ${SiteKey.AfterTheft}`]
      : []),
    'Then run on the spare host, with that invitation in a file:',
    `  ${AfterTheft.at(-1)}`,
    'A thief can send backups until the site is removed. To take an earlier one, add /NAME to -restore.',
    !isOfGroup && `Afterwards, delete ${keyFile} from the spare host.`,
  ].filter((line) => line !== false);
  const result = {
    Backup: newest.Name,
    Signer: signer,
    Recipients,
    AfterFailure,
    AfterTheft,
    SiteKey,
  };
  terminal.out(`${formatted(flags, HOW_TO_RESTORE, result, lines.map(printable).join('\n'))}\n`);
  return 0;
}
