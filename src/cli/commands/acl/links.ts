/** Flags that link tokens and roles to policies, roles and identities. */

import type { FlagSpec, Flags } from '../../../config/flag-syntax.ts';
import { type AgentApi, attempt } from '../../agent-api.ts';
import { CommandError } from '../../command.ts';
import { flag, type IdKind, POLICIES, ROLES, type Row, rowsIn, wholeId } from './objects.ts';

export const POLICY_LINKS: readonly FlagSpec[] = [
  flag('policy-id', 'list', 'ID of a policy to link, or its unique beginning. Repeatable.'),
  flag('policy-name', 'list', 'Name of a policy to link. Repeatable.'),
];
export const ROLE_LINKS: readonly FlagSpec[] = [
  flag('role-id', 'list', 'ID of a role to link, or its unique beginning. Repeatable.'),
  flag('role-name', 'list', 'Name of a role to link. Repeatable.'),
];
export const IDENTITIES: readonly FlagSpec[] = [
  flag(
    'service-identity',
    'list',
    'Rights of a service, as SERVICE or SERVICE:DC1,DC2. Repeatable.',
  ),
  flag('node-identity', 'list', 'Rights of a node, as NODE:DC. Repeatable.'),
];

/** The links given by flags, under their API field names. Fields without a flag are omitted. */
export interface Links {
  readonly Policies?: readonly Row[];
  readonly Roles?: readonly Row[];
  readonly ServiceIdentities?: readonly Row[];
  readonly NodeIdentities?: readonly Row[];
}

/** Reads the links from the flags that begin with `prefix`. Rejects with a CommandError. */
export async function linksIn(api: AgentApi, flags: Flags, prefix = ''): Promise<Links> {
  const given = (name: string): readonly string[] => flags.list(`${prefix}${name}`);
  const linked = async (kind: IdKind): Promise<readonly Row[]> => {
    const links: Row[] = given(`${kind.word}-name`).map((Name) => ({ Name }));
    for (const beginning of given(`${kind.word}-id`)) {
      const refusal = `Error resolving ${kind.word} ID ${beginning}`;
      links.push({ ID: await attempt(refusal, () => wholeId(api, kind, beginning)) });
    }
    return links;
  };
  const found = {
    ServiceIdentities: given('service-identity').map(serviceIdentity),
    NodeIdentities: given('node-identity').map(nodeIdentity),
    Policies: await linked(POLICIES),
    Roles: await linked(ROLES),
  };
  return Object.fromEntries(Object.entries(found).filter(([, links]) => links.length > 0));
}

function serviceIdentity(text: string): Row {
  const [ServiceName, datacenters, ...rest] = text.split(':');
  if (rest.length > 0) {
    throw new CommandError(`Malformed -service-identity argument: ${JSON.stringify(text)}`);
  }
  return datacenters === undefined
    ? { ServiceName }
    : { ServiceName, Datacenters: datacenters.split(',') };
}

function nodeIdentity(text: string): Row {
  const [NodeName, Datacenter, ...rest] = text.split(':');
  if (Datacenter === undefined || rest.length > 0) {
    throw new CommandError(`Malformed -node-identity argument: ${JSON.stringify(text)}`);
  }
  return { NodeName, Datacenter };
}

/** The fields that identify a link. */
const KEYS: Readonly<Record<keyof Links, readonly (readonly string[])[]>> = {
  Policies: [['ID'], ['Name']],
  Roles: [['ID'], ['Name']],
  ServiceIdentities: [['ServiceName']],
  NodeIdentities: [['NodeName', 'Datacenter']],
};

/** Adds links to those of `before`. A new service identity replaces the old one. */
export function merged(before: Row, field: keyof Links, added: readonly Row[]): readonly Row[] {
  const links = [...rowsIn(before, field)];
  const isSame = (one: Row, other: Row): boolean =>
    KEYS[field].some((names) =>
      names.every((name) => one[name] !== undefined && one[name] === other[name]),
    );
  for (const link of added) {
    const at = links.findIndex((known) => isSame(known, link));
    if (at < 0) links.push(link);
    else if (field === 'ServiceIdentities') links[at] = link;
  }
  return links;
}
