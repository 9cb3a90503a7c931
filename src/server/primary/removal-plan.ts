/**
 * Computes the plan that `federation remove` shows: its steps and warnings, and which secrets the
 * removed datacenter still holds afterwards. Nothing is written here.
 */

import { GLOBAL_MANAGEMENT } from '../../acl/builtin.ts';
import { charterIn } from '../../federation/charter/charter.ts';
import { gatewayPolicy, isTokenOf, trustedAuthorities } from '../../federation/joining/access.ts';
import { removalRefusals } from '../../federation/paths/stored.ts';
import { REPLICATED_TOKENS } from '../../federation/replication/acl.ts';
import type { ACLToken } from '../../model/acl/acl.ts';
import { configEntryFields } from '../../model/config-entry/config-entry.ts';
import type { ChangeRequest } from '../../model/federation/federation-change.ts';
import { policies, roles } from '../../state/store/read/acl.ts';
import { preparedQueries } from '../../state/store/read/prepared-query.ts';
import { configEntries } from '../../state/store/read/small-tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { readableShares } from '../shares/records.ts';
import { movedSitesWarnings } from '../sites/plans.ts';
import { stepsAfterRemoval } from './consul-steps.ts';
import type { PlanDeps, Proposal } from './promotion-plan.ts';
import { keeperWarnings } from './removal-backups.ts';
import { reviewInvitations } from './removal-invitations.ts';
import { listed, type Survey, survey, unknownText } from './survey.ts';

/** Most names in one warning. */
const NAMED_MAX = 20;

/** Plans the removal of a datacenter. It runs on the leader of the primary. */
export async function planRemoval(
  deps: PlanDeps,
  request: ChangeRequest,
  signal: AbortSignal,
): Promise<Proposal> {
  const { role, store } = deps;
  const { Name: name, DeleteTokens, Token } = request;
  if (name === role.datacenter) {
    const remedy = 'Make another datacenter the primary first: "mobius federation promote NAME".';
    return { Refusals: [`${name} is the primary. ${remedy}`] };
  }
  // A datacenter that got its files and never started is known only by its certificate authority.
  const trusted = trustedAuthorities(store.view(), role.datacenter).keys();
  if (![...deps.known(), ...trusted, ...charterIn(store.view()).Removed].includes(name)) {
    return { Refusals: [unknownText(deps, name)] };
  }
  if (deps.foreign().includes(role.datacenter)) {
    const remedy = `Upgrade them, or stop ${name} and use "force-leave -wan -prune".`;
    const cause = `${role.datacenter} has servers of Consul, which know no removal.`;
    return { Refusals: [`${cause} ${remedy}`] };
  }
  const Refusals = removalRefusals(store.view(), name);
  if (Refusals.length > 0) return { Refusals };
  const found = await survey(deps, {}, signal);
  const ofBackups = await keeperWarnings(deps, request, found);
  const view = store.view();
  const own = tokensOf(view, name, found);
  const made = own.filter(({ SecretID }) => SecretID !== Token);
  const { Invitations, Warnings } = await reviewInvitations(deps, request, {
    ...found,
    tokens: own.map(({ AccessorID }) => AccessorID),
  });
  const tokens = DeleteTokens ? made.map(({ AccessorID }) => AccessorID) : [];
  const silent = [...found.silent.keys()].filter((other) => other !== name);
  return {
    change: { name, phase: 'removing', tokens },
    Steps: [
      `All datacenters drop the servers and gateways of ${name}, and refuse it until it is admitted or invited again.`,
      ...(tokens.length > 0 ? [`The tokens that were made for ${name} are deleted.`] : []),
      ...(Invitations.some(({ Ends }) => Ends)
        ? [`The open invitations from and for ${name} are revoked.`]
        : []),
    ],
    Warnings: [
      ...(deps.isReachable(name) ? [`${name} is running. It goes on alone, with its data.`] : []),
      ...mentions(view, name, made),
      ...describeShares(view, name),
      ...Warnings,
      ...ofBackups,
      ...movedSitesWarnings(view, name, role.datacenter),
      ...silent.map((other) => `${other} does not answer. It drops ${name} when it is back.`),
    ],
    Secrets: secretsOf(deps, name, view),
    Tokens: made.map(({ AccessorID, Description }) => ({ AccessorID, Description })),
    Invitations,
    ConsulSteps: stepsAfterRemoval(deps, name),
  };
}

/** They stay for `federation admit`. Those of other datacenters are not known here, and end likewise. */
function describeShares(view: StoreReader, name: string): readonly string[] {
  const prefixes = (readableShares(view) ?? []).flatMap(({ prefix, to }) =>
    to.includes(name) ? prefix : [],
  );
  if (prefixes.length === 0) return [];
  return [
    `The shares for ${name} end when a new invitation for that name is used: ${listed(prefixes.slice(0, NAMED_MAX))}.`,
  ];
}

/** The global tokens that only the datacenter `name` uses, which the removal may delete. */
function tokensOf(view: StoreReader, name: string, found: Survey): readonly ACLToken[] {
  const others = [...found.answers.values()].filter(({ Datacenter }) => Datacenter !== name);
  const inUse = new Set(others.map(({ Token }) => Token));
  const granted = charterIn(view).Moves.flatMap(({ From, Tokens }) =>
    From === name ? Tokens.slice(0, 1) : [],
  );
  // A replication token counts only if all other datacenters have reported theirs, since those set
  // up by hand often share one.
  const knowsAll = [...found.silent.keys(), ...found.foreign].every((other) => other === name);
  const own = [...granted, ...(knowsAll ? [found.answers.get(name)?.Token] : [])];
  return REPLICATED_TOKENS.local(view)
    .filter((token) => !inUse.has(token.AccessorID))
    .filter((token) => !token.Policies?.some(({ ID }) => ID === GLOBAL_MANAGEMENT.ID))
    .filter(
      (token) =>
        own.includes(token.AccessorID) || isTokenOf(name, token) || isValidOnlyIn(name, token),
    );
}

function isValidOnlyIn(name: string, token: ACLToken): boolean {
  const { Policies, Roles, Rules, ServiceIdentities, NodeIdentities } = token;
  if (Policies?.length || Roles?.length || Rules !== '') return false;
  const places = [
    ...[...(ServiceIdentities ?? []), ...(token.TemplatedPolicies ?? [])].flatMap((one) =>
      one.Datacenters?.length ? one.Datacenters : '',
    ),
    ...(NodeIdentities ?? []).map(({ Datacenter }) => Datacenter),
  ];
  return places.length > 0 && places.every((place) => place === name);
}

function mentions(view: StoreReader, name: string, made: readonly ACLToken[]): readonly string[] {
  const naming = <Row>(rows: readonly Row[]) => rows.filter((row) => names(row, name));
  const found = [
    ...configEntries(view)
      .result.filter((entry) => names(configEntryFields(entry), name))
      .map(({ Kind, Name }) => `${Kind} ${Name}`),
    ...naming(preparedQueries(view).result).map(({ ID, Name }) => `prepared query ${Name || ID}`),
    ...naming(policies(view).result)
      .filter(({ Name }) => Name !== gatewayPolicy(name).Name)
      .map(({ Name }) => `policy ${Name}`),
    ...naming(roles(view, '').result).map(({ Name }) => `role ${Name}`),
    ...naming(REPLICATED_TOKENS.local(view))
      .filter(({ AccessorID }) => !made.some((token) => token.AccessorID === AccessorID))
      .map(({ AccessorID }) => `token ${AccessorID}`),
  ];
  if (found.length === 0) return [];
  const more = found.length > NAMED_MAX ? `, and ${found.length - NAMED_MAX} more` : '';
  return [`These name ${name}, and stay as they are: ${listed(found.slice(0, NAMED_MAX))}${more}.`];
}

/** Whether a field `Datacenter` or `Datacenters`, at any depth, has the name. */
function names(value: unknown, name: string): boolean {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return false;
  return Object.entries(value).some(([key, inner]) =>
    key === 'Datacenter' || key === 'Datacenters'
      ? [inner].flat().includes(name)
      : names(inner, name),
  );
}

function secretsOf(deps: PlanDeps, name: string, view: StoreReader): readonly string[] {
  const wasPrimary = charterIn(view).Moves.some(({ From }) => From === name);
  const signer = wasPrimary ? 'The key of an earlier root of the mesh, and an' : 'An';
  return [
    'The gossip key, if there is one. -replace-gossip-key replaces it.',
    'The certificates of its servers, if they use TLS. The others refuse them from now on.',
    ...(deps.acls
      ? [
          'Its replication token, which may write all ACLs. -delete-tokens deletes the tokens that were made for it, but none that it has created.',
          'The secrets of all global tokens, management tokens too. Only new tokens end that.',
        ]
      : []),
    ...(deps.mesh
      ? [
          `${signer} intermediate, with which it can sign for any service. A new root ("mobius connect ca set-config") ends that after twice the lifetime of leaf certificates.`,
        ]
      : []),
  ];
}
