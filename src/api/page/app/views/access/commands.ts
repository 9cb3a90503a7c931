/** The changes of ACL objects as commands. */

import { command, curlPut, withExactInput } from '../../editor/command.ts';
import {
  type AclKind,
  type AclObject,
  bodyOf,
  idOf,
  pathOf,
  type Settings,
  settingsIn,
  TOKENS,
  unedited,
  wordsOf,
} from './objects.ts';

const FLAGS: Readonly<Record<keyof Settings, string>> = {
  Name: 'name',
  DisplayName: 'display-name',
  Description: 'description',
  Policies: 'policy-name',
  Roles: 'role-name',
  ServiceIdentities: 'service-identity',
  NodeIdentities: 'node-identity',
  Local: 'local',
  ExpirationTTL: 'expires-ttl',
  Rules: 'rules',
  Datacenters: 'valid-datacenter',
  Type: 'type',
  MaxTokenTTL: 'max-token-ttl',
  TokenLocality: 'token-locality',
  Config: 'config',
  AuthMethod: 'method',
  Selector: 'selector',
  BindType: 'bind-type',
  BindName: 'bind-name',
};
const ID_FLAGS = { AccessorID: 'accessor-id', ID: 'id', Name: 'name' };
const LINKS = ['Policies', 'Roles', 'ServiceIdentities', 'NodeIdentities'] as const;

/** Fields that are set when the object is created, and never change. */
export const FIXED: readonly (keyof Settings)[] = ['Local', 'ExpirationTTL', 'Type', 'AuthMethod'];

/** `create` refuses an object without links, and `token update` cannot empty a field. */
function hasCommand(kind: AclKind, stored: AclObject | null, draft: Settings): boolean {
  const isSet = (settings: Settings, field: keyof Settings) => wordsOf(settings, field).length > 0;
  if (stored === null) {
    return !kind.fields.includes('Policies') || LINKS.some((field) => isSet(draft, field));
  }
  // `-no-merge` would remove these fields.
  const { TemplatedPolicies, BindVars } = unedited(stored, draft);
  if (kind !== TOKENS && (TemplatedPolicies || BindVars)) return false;
  const before = settingsIn(kind, stored);
  return kind !== TOKENS || kind.fields.every((f) => isSet(draft, f) || !isSet(before, f));
}

export function writeCommand(
  kind: AclKind,
  datacenter: string,
  stored: AclObject | null,
  draft: Settings,
): string {
  const id = stored && idOf(kind, stored);
  if (!hasCommand(kind, stored, draft)) {
    return curlPut(
      `${pathOf(kind, id)}?dc=${encodeURIComponent(datacenter)}`,
      JSON.stringify(bodyOf(stored, draft)),
    );
  }
  const input = draft.Rules || draft.Config;
  const fields = kind.fields.filter((field) => id === null || !FIXED.includes(field));
  const flags = fields.map((field) => {
    if (field === 'Local') return [FLAGS.Local, draft.Local];
    const isInput = field === 'Rules' || field === 'Config';
    return [FLAGS[field], isInput ? input && '-' : wordsOf(draft, field)];
  });
  const line = command(`acl ${kind.one} ${id === null ? 'create' : 'update'}`, {
    datacenter,
    ...(id !== null && { [ID_FLAGS[kind.id]]: id, 'no-merge': kind !== TOKENS }),
    ...Object.fromEntries(flags),
    'token-name-format': stored?.TokenNameFormat,
  });
  return input ? withExactInput(line, input) : line;
}

export function deleteCommand(kind: AclKind, datacenter: string, id: string): string {
  return command(`acl ${kind.one} delete`, { datacenter, [ID_FLAGS[kind.id]]: id });
}
