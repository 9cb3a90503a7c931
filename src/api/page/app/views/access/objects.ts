/** The five kinds of ACL objects: where the API has them, and what a user can set in them. */

export interface Link {
  readonly ID?: string;
  readonly Name: string;
}

/** The fields of all kinds that a user can set. `ACL_KINDS` says which of them a kind has. */
export interface Settings {
  readonly Name?: string;
  readonly DisplayName?: string;
  readonly Description?: string;
  readonly Policies?: readonly Link[];
  readonly Roles?: readonly Link[];
  readonly ServiceIdentities?: readonly { ServiceName: string; Datacenters?: readonly string[] }[];
  readonly NodeIdentities?: readonly { NodeName: string; Datacenter: string }[];
  readonly Local?: boolean;
  readonly ExpirationTTL?: string;
  readonly Rules?: string;
  readonly Datacenters?: readonly string[];
  readonly Type?: string;
  readonly MaxTokenTTL?: string;
  readonly TokenLocality?: string;
  /** JSON as it is typed. */
  readonly Config?: string;
  readonly AuthMethod?: string;
  readonly Selector?: string;
  readonly BindType?: string;
  readonly BindName?: string;
}

export interface AclObject extends Omit<Settings, 'Config'> {
  readonly TemplatedPolicies?: readonly {
    TemplateName: string;
    TemplateVariables?: { name?: string };
  }[];
  readonly TokenNameFormat?: string;
  readonly BindVars?: { name?: string };
  readonly ID?: string;
  readonly AccessorID?: string;
  readonly SecretID?: string;
  readonly Config?: unknown;
  readonly CreateTime?: string;
  readonly ExpirationTime?: string;
  readonly Hash?: string;
  readonly ModifyIndex: number;
}

export interface AclKind {
  /** The word in routes and commands. */
  readonly one: 'token' | 'policy' | 'role' | 'auth-method' | 'binding-rule';
  /** The word in the route of the list, and in the page's addresses. */
  readonly many: string;
  readonly noun: string;
  readonly id: 'AccessorID' | 'ID' | 'Name';
  readonly fields: readonly (keyof Settings)[];
  readonly blank: Settings;
  readonly onDeletion: string;
}

const IDENTITIES = ['ServiceIdentities', 'NodeIdentities'] as const;

export const TOKENS: AclKind = {
  one: 'token',
  many: 'tokens',
  noun: 'token',
  id: 'AccessorID',
  fields: ['Description', 'Policies', 'Roles', ...IDENTITIES, 'Local', 'ExpirationTTL'],
  blank: {},
  onDeletion: 'Programs that use this token are refused from then on.',
};
export const POLICIES: AclKind = {
  one: 'policy',
  many: 'policies',
  noun: 'policy',
  id: 'ID',
  fields: ['Name', 'Description', 'Datacenters', 'Rules'],
  blank: { Rules: 'key_prefix "app/" {\n  policy = "read"\n}\n' },
  onDeletion: 'Tokens and roles that link to this policy lose its rights.',
};
export const ROLES: AclKind = {
  one: 'role',
  many: 'roles',
  noun: 'role',
  id: 'ID',
  fields: ['Name', 'Description', 'Policies', ...IDENTITIES],
  blank: {},
  onDeletion: 'Tokens that link to this role lose its rights.',
};
export const AUTH_METHODS: AclKind = {
  one: 'auth-method',
  many: 'auth-methods',
  noun: 'auth method',
  id: 'Name',
  fields: ['Name', 'Type', 'DisplayName', 'Description', 'MaxTokenTTL', 'TokenLocality', 'Config'],
  blank: { Type: 'jwt', Config: '{\n  "JWKSURL": "",\n  "BoundAudiences": []\n}' },
  onDeletion: 'Its binding rules, and all tokens that it has issued, are deleted with it.',
};
export const BINDING_RULES: AclKind = {
  one: 'binding-rule',
  many: 'binding-rules',
  noun: 'binding rule',
  id: 'ID',
  fields: ['AuthMethod', 'Description', 'Selector', 'BindType', 'BindName'],
  blank: { BindType: 'service' },
  onDeletion: 'Tokens that were issued by this rule keep their rights.',
};
export const ACL_KINDS = [TOKENS, POLICIES, ROLES, AUTH_METHODS, BINDING_RULES];

export const LABELS: Readonly<Record<keyof Settings, string>> = {
  Name: 'Name',
  DisplayName: 'Display name',
  Description: 'Description',
  Policies: 'Policies',
  Roles: 'Roles',
  ServiceIdentities: 'Service identities',
  NodeIdentities: 'Node identities',
  Local: 'Local',
  ExpirationTTL: 'Expires after',
  Rules: 'Rules',
  Datacenters: 'Datacenters',
  Type: 'Type',
  MaxTokenTTL: 'Lifetime of tokens',
  TokenLocality: 'Kind of tokens',
  Config: 'Settings',
  AuthMethod: 'Auth method',
  Selector: 'Selector',
  BindType: 'Binds to',
  BindName: 'Bound name',
};

export const idOf = (kind: AclKind, object: AclObject): string => object[kind.id] ?? '';

export function titleOf(kind: AclKind, object: AclObject): string {
  return object.Name || object.Description || object.BindName || idOf(kind, object).slice(0, 8);
}

export function settingsIn(kind: AclKind, { Config, ...object }: AclObject): Settings {
  const all: Settings = { ...object, Config: JSON.stringify(Config ?? {}, null, 2) };
  return Object.fromEntries(kind.fields.map((field) => [field, all[field]]));
}

/** The value of a field as the flags of the commands take it; a list has one word for each item. */
export function wordsOf(settings: Settings, field: keyof Settings): readonly string[] {
  const items = [settings[field] || []].flat();
  return items.map((item) => {
    if (typeof item !== 'object') return String(item);
    if ('Name' in item) return item.Name;
    if ('NodeName' in item) return `${item.NodeName}:${item.Datacenter}`;
    return [item.ServiceName, item.Datacenters?.join(',')].filter(Boolean).join(':');
  });
}

/** The settings as lines, for a difference. */
export function settingsText(kind: AclKind, settings: Settings): string {
  return kind.fields
    .flatMap((field) =>
      wordsOf(settings, field).map((word) =>
        field === 'Rules' || field === 'Config'
          ? `${LABELS[field]}:\n${word.trimEnd()}`
          : `${LABELS[field]}: ${word}`,
      ),
    )
    .join('\n');
}

/** The fields that the form lacks. A write without them would remove them. */
export function unedited(stored: AclObject | null, settings: Settings): Partial<AclObject> {
  const { Name, TemplatedPolicies, TokenNameFormat, BindVars } = stored ?? {};
  return {
    ...(Name && !('Name' in settings) && { Name }),
    ...(TemplatedPolicies && { TemplatedPolicies }),
    ...(TokenNameFormat && { TokenNameFormat }),
    ...(BindVars && settings.BindType === 'templated-policy' && { BindVars }),
  };
}

/** Each as `builtin/service:web`. */
export function templatesOf({
  TemplatedPolicies = [],
}: Pick<AclObject, 'TemplatedPolicies'>): readonly string[] {
  return TemplatedPolicies.map(({ TemplateName, TemplateVariables }) =>
    [TemplateName, TemplateVariables?.name].filter(Boolean).join(':'),
  );
}

/** The body of the write. Throws an Error if the settings of an auth method are not JSON. */
export function bodyOf(stored: AclObject | null, { Config, ...settings }: Settings): object {
  const given = Object.entries(settings).map(([field, value]) => [field, value || undefined]);
  // An update must repeat the first two; a token from before Consul 1.4 would lose its rules.
  const { AuthMethod, ExpirationTime, Rules } = stored ?? {};
  const body = {
    AuthMethod,
    ExpirationTime,
    Rules,
    ...unedited(stored, settings),
    ...Object.fromEntries(given),
  };
  try {
    return Config === undefined ? body : { ...body, Config: JSON.parse(Config) };
  } catch (cause) {
    throw new Error(`The settings are not JSON: ${cause instanceof Error ? cause.message : ''}`, {
      cause,
    });
  }
}

export function pathOf(kind: AclKind, id: string | null): string {
  return `/v1/acl/${kind.one}${id === null ? '' : `/${encodeURIComponent(id)}`}`;
}

/** Whether the object exists in one datacenter only. The primary owns all others. */
export function isLocal(kind: AclKind, { Local }: Pick<Settings, 'Local'>): boolean {
  return kind === AUTH_METHODS || kind === BINDING_RULES || Local === true;
}

/** The anonymous token, and the policies with all rights and with all rights to read. */
export function isBuiltIn(id: string): boolean {
  return id.startsWith('00000000-0000-0000-0000-');
}
