/**
 * Reads a fleet's file, and expands its patterns against the sites that it lists. `checks.ts` then
 * finds what does not fit together. docs/reference/fleet.md describes the form.
 */

import { inSentence, mobius } from '../../base/shell/command.ts';
import type { HclNode } from '../../base/text/hcl.ts';
import { nameViolation } from '../../federation/joining/invitation.ts';
import { listenerPlaceViolation } from '../../mesh/own/addresses.ts';
import { ownNameViolation, serviceNameViolation } from '../../model/acl/host-access.ts';
import { isPlainName } from '../../model/catalog/own-sidecar.ts';
import { isRecipient } from '../../model/fleet/backups.ts';
import { FLEET_PREFIX, type ListedPort } from '../../model/fleet/keys.ts';
import type { Caller } from '../../model/intention/caller.ts';
import { matches, mayLackSlash } from '../../server/shares/patterns.ts';
import {
  type Block,
  type BlockReader,
  type Located,
  quoteName,
  suggestName,
} from '../block-reader.ts';
import { parsePortNumber, readReachLabel } from '../port-blocks.ts';

const PREFIX_LENGTH_MAX = 512;
const IF_MEANT = `If keys do have such a name, share them with ${inSentence(mobius('kv share'))}`;

export interface FleetPort extends ListedPort {
  readonly at: number;
}

export interface FleetGroup {
  readonly name: Located;
  /** Without the field `sites`, the group is for hosts of the hub. */
  readonly isForHub: boolean;
  readonly sites: readonly Located[];
  readonly suspended: readonly string[];
  readonly keys: readonly Located[];
  readonly ports: readonly FleetPort[];
  /** The public recovery key, if the hub is to keep backups of its sites. */
  readonly backupRecipient: string | undefined;
}

/** One text of a list of callers, such as `till@shop-*`, and the callers that it stands for. */
export interface CallerPattern extends Located {
  readonly name: string;
  readonly callers: readonly Caller[];
}

export interface FleetService {
  readonly name: Located;
  readonly allow: readonly CallerPattern[];
}

export interface FleetTest {
  readonly service: Located;
  readonly allowed: readonly CallerPattern[];
  readonly denied: readonly CallerPattern[];
}

interface Places {
  readonly hub: Located;
  readonly sites: ReadonlySet<string>;
  /** A site that one group suspends is suspended in all. */
  readonly suspended: ReadonlySet<string>;
}

export interface Fleet extends Places {
  readonly groups: readonly FleetGroup[];
  readonly services: readonly FleetService[];
  readonly tests: readonly FleetTest[];
}

/** No agent's configuration has these fields. */
export function isFleetFile(root: HclNode): boolean {
  return 'members' in root && root.members.some(({ name }) => /^(hub|group)$/i.test(name));
}

/** Use the result only if `reader` has no mistakes afterwards. */
export function readFleet(reader: BlockReader, root: HclNode): Fleet {
  const fields = reader.readFields(root, ['hub', 'group', 'service', 'test']);
  const hub = toLowerCase(reader.readText(fields.hub) ?? { at: root.at, text: '' });
  if (!isPlainName(hub.text)) {
    reader.refuse(hub, 'the file must name the datacenter that the sites dial, as in hub = "hq"');
  }
  const groups = reader.readBlocks(fields.group).map((block) => readGroup(reader, block, hub.text));
  const places = {
    hub,
    sites: new Set(groups.flatMap(({ sites }) => sites.map(({ text }) => text))),
    suspended: new Set(groups.flatMap(({ suspended }) => suspended)),
  };
  const expand = (text: Located) => expandCallers(reader, text, places);
  const services = reader.readBlocks(fields.service).map(({ label, body }) => {
    const { allow } = reader.readFields(body, ['allow']);
    reader.refuse(label, ownNameViolation(label.text));
    return { name: label, allow: reader.readTexts(allow).map(expand) };
  });
  const tests = reader.readBlocks(fields.test).map(({ label, body }) => {
    const { allowed, denied } = reader.readFields(body, ['allowed', 'denied']);
    return {
      service: label,
      allowed: reader.readTexts(allowed).map(expand),
      denied: reader.readTexts(denied).map(expand),
    };
  });
  refuseRepeats(
    reader,
    'group',
    groups.map(({ name }) => name),
  );
  refuseRepeats(
    reader,
    'service',
    services.map(({ name }) => name),
  );
  return { groups, services, tests, ...places };
}

function toLowerCase({ at, text }: Located): Located {
  return { at, text: text.toLowerCase() };
}

function refuseRepeats(reader: BlockReader, what: string, names: readonly Located[]): void {
  const seen = new Set<string>();
  for (const name of names) {
    if (seen.has(name.text))
      reader.refuse(name, `the ${what} ${quoteName(name.text)} is given twice`);
    seen.add(name.text);
  }
}

function readGroup(reader: BlockReader, { label, body }: Block, hub: string): FleetGroup {
  const fields = reader.readFields(body, [
    'sites',
    'suspended',
    'keys',
    'reach',
    'backup_recipient',
  ]);
  if (!isPlainName(label.text)) {
    reader.refuse(label, 'the name of a group has up to 63 letters, digits, "-" and "_"');
  }
  const sites = reader.readTexts(fields.sites).map(toLowerCase);
  for (const site of sites) reader.refuse(site, siteViolation(site.text, hub));
  refuseRepeats(reader, 'site', sites);
  const names = new Set(sites.map(({ text }) => text));
  const isForHub = fields.sites.length === 0;
  const keys = reader.readTexts(fields.keys);
  for (const key of keys) {
    reader.refuse(
      key,
      isForHub ? 'only a group with sites can get keys' : prefixViolation(key.text),
    );
  }
  const recipient = reader.readText(fields.backup_recipient);
  if (recipient !== undefined) {
    reader.refuse(
      recipient,
      isForHub ? 'only a group with sites can have backups' : groupKeyViolation(recipient.text),
    );
  }
  return {
    backupRecipient: recipient?.text,
    name: toLowerCase(label),
    isForHub,
    sites,
    suspended: reader
      .readTexts(fields.suspended)
      .flatMap((pattern) => matchSites(reader, toLowerCase(pattern), names, 'this group')),
    keys,
    ports: reader.readBlocks(fields.reach).map((block) => readPort(reader, block)),
  };
}

/** The text may be a secret, so the answer does not repeat it. */
function groupKeyViolation(text: string): string | undefined {
  if (isRecipient(text)) return undefined;
  const create = inSentence(mobius('backup new-key'));
  if (/AGE-SECRET-KEY-/i.test(text)) {
    return `this is a secret key, which must not be in this file: make a new one with ${create}, and give its public half`;
  }
  return text.startsWith('age1')
    ? 'this public key was mistyped or cut short: copy it again'
    : `this is no public recovery key: one begins with age1, and ${create} prints it`;
}

function siteViolation(name: string, hub: string): string | undefined {
  if (name === hub) return `${hub} is the hub: a group for its hosts has no field "sites"`;
  if (name.includes('*')) return 'list each site by its name: patterns choose among these names';
  return nameViolation('datacenter', name)?.replace('datacenter', 'site');
}

function prefixViolation(prefix: string): string | undefined {
  if (prefix === '' || prefix.startsWith('/') || prefix.length > PREFIX_LENGTH_MAX) {
    return `a prefix of keys has 1 to ${PREFIX_LENGTH_MAX} characters, and does not begin with a slash`;
  }
  const [hidden] = /[\p{C}\p{Z}]/u.exec(prefix.replaceAll(' ', '')) ?? [];
  if (hidden !== undefined) {
    const code = hidden.codePointAt(0)?.toString(16).toUpperCase().padStart(4, '0');
    return `this prefix has the invisible character U+${code}: type it again. ${IF_MEANT}`;
  }
  if (/["“”„‟«»]|^['‘’‚]|['‘’]$|\/['‘’]? ?[,;]|, |\/ /.test(prefix)) {
    return `this looks like a list or has quotes in it: give each prefix its own straight double quotes, as in ["prices/", "menus/"]. ${IF_MEANT}`;
  }
  if (/\$[{(a-z_]|%\{|\{\{|\{\w+\}|<\w+>/i.test(prefix)) {
    return `a prefix of keys has no variables, and is the same for all sites of its group: give a site with keys of its own a group of its own. ${IF_MEANT}`;
  }
  if (prefix.endsWith('*')) return 'a prefix of keys is no pattern: leave out the "*"';
  if (prefix.startsWith(FLEET_PREFIX) || FLEET_PREFIX.startsWith(prefix)) {
    return `the keys under ${FLEET_PREFIX} belong to "mobius apply": choose another prefix`;
  }
  return mayLackSlash(prefix)
    ? `this prefix would also share keys such as ${prefix}-old/: end it with a slash. ${IF_MEANT}`
    : undefined;
}

function readPort(reader: BlockReader, block: Block): FleetPort {
  const fields = reader.readFields(block.body, ['as', 'port']);
  const caller = reader.readText(fields.as);
  const port = reader.readText(fields.port);
  const Port = parsePortNumber(port?.text ?? '');
  if (caller && port) {
    reader.refuse(caller, ownNameViolation(caller.text));
    reader.refuse(port, listenerPlaceViolation({ Host: '', Port }));
  } else reader.refuse(block.label, 'reach needs two fields, as in { as = "till", port = 15432 }');
  return { at: block.label.at, Port, As: caller?.text ?? '', ...readReachLabel(reader, block) };
}

function matchSites(
  reader: BlockReader,
  pattern: Located,
  sites: ReadonlySet<string>,
  scope: string,
): readonly string[] {
  const { text } = pattern;
  if (sites.has(text)) return [text];
  const found = [...sites].filter((site) => matches(text, site));
  if (found.length > 0) return found;
  const isPattern = text.includes('*');
  const similar = Array.from(sites, (site) =>
    isPattern ? site.replace(/(?<=-)[^-]*$/, '*') : site,
  );
  const problem = `no site of ${scope} ${isPattern ? 'matches' : 'is named'} ${quoteName(text)}`;
  reader.refuse(pattern, `${problem}.${suggestName(text, similar)}`);
  return [];
}

function expandCallers(reader: BlockReader, given: Located, { hub, sites }: Places): CallerPattern {
  const [name = '', ...rest] = given.text.split('@');
  const place = { at: given.at, text: rest.join('@').toLowerCase() };
  if (name !== '*') reader.refuse(given, serviceNameViolation(name));
  if (rest.length === 0 && sites.has(name)) {
    reader.refuse(
      given,
      `${name} is a site: write CALLER@${name}, or *@${name} for all its callers`,
    );
  }
  const isAtHub = rest.length > 0 && place.text === hub.text;
  if (isAtHub) reader.refuse(given, `a caller at the hub has no place: write ${quoteName(name)}`);
  const peers = rest.length === 0 || isAtHub ? [''] : matchSites(reader, place, sites, 'this file');
  return { name, callers: peers.map((Peer) => ({ Name: name, Peer })), ...given };
}
