/** Builds the state of a backup, and the answers of other datacenters, from a few facts each. */

import { GLOBAL_MANAGEMENT } from '../../../src/acl/builtin.ts';
import { createAuthority } from '../../../src/federation/joining/authority.ts';
import {
  type SharedSecrets,
  type SiteFact,
  sharedSecretsIn,
  writeSharedSecrets,
} from '../../../src/federation/secrets/shared-secrets.ts';
import {
  ACLPolicy,
  ACLPolicyBatchSetRequest,
  ACLToken,
  ACLTokenBatchSetRequest,
} from '../../../src/model/acl/acl.ts';
import { CAConfiguration, CARequest } from '../../../src/model/ca/connect-ca.ts';
import {
  CheckServiceNode,
  Node,
  NodeService,
  RegisterRequest,
} from '../../../src/model/catalog/catalog.ts';
import { Move } from '../../../src/model/federation/charter.ts';
import {
  FederationState,
  FederationStateRequest,
} from '../../../src/model/federation/federation-state.ts';
import { Expulsion } from '../../../src/model/federation/membership.ts';
import { PresentFederation } from '../../../src/model/federation/restore.ts';
import { allTokens } from '../../../src/server/joining/access-writes.ts';
import type { Draft } from '../../../src/server/restoring/draft.ts';
import type { FoundBackup } from '../../../src/server/restoring/finding/found.ts';
import type { ArchiveMeta } from '../../../src/state/fsm/archive/meta.ts';
import { COMMAND_TYPES } from '../../../src/state/fsm/command-types.ts';
import type { Issued } from '../../../src/wire/tls/pki/certificate.ts';
import { createSeededRandom } from '../../../src/world/simulated/random.ts';
import { emptyState, NOW } from '../../federation/backups/builders.ts';
import { packed } from '../../support/store/archives.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';

type State = Pick<Draft, 'store' | 'raftApply'>;

/** A UUID whose first eight digits are the number. */
export const idOf = (number: number): string =>
  `${String(number).padStart(8, '0')}-0000-4000-8000-000000000000`;

/** A loaded backup with the index 100, of one server with the ID 1. */
export function emptyDraft(more: Partial<ArchiveMeta> = {}) {
  const Servers = [{ Suffrage: 0, ID: idOf(1), Address: '127.0.0.1:9001' }];
  const meta: ArchiveMeta = {
    ...{ Version: 1, ID: `2-100-${NOW}`, Index: 100, Term: 2, Peers: '', Size: 0 },
    ...{ Configuration: { Servers }, ConfigurationIndex: 1, ...more },
  };
  const world = { clock: new ManualClock(NOW), random: createSeededRandom(3) };
  return { ...emptyState(), ...world, meta, madeAtMs: NOW, term: 9 };
}

export function archiveOf({ meta, freeze }: Draft): Promise<Buffer> {
  const state = Buffer.concat([...freeze().chunks]);
  return packed({ meta: { ...meta, Size: state.length }, state });
}

export function foundAs(name: string, more: Partial<FoundBackup> = {}): FoundBackup {
  const unsigned = { isEncrypted: false, label: undefined };
  return { name, ...unsigned, notes: [], earlier: undefined, copies: [], ...more };
}

const AUTHORITIES = new Map<string, Issued>();

/** `number` counts the authorities of one datacenter. */
export function authorityOf(datacenter: string, number = 1): Issued {
  const key = `${datacenter} ${number}`;
  const making = { random: createSeededRandom(key), nowMs: NOW };
  const authority = AUTHORITIES.get(key) ?? createAuthority(datacenter, making, number);
  AUTHORITIES.set(key, authority);
  return authority;
}

export async function addNode(state: State, name: string, more: Partial<RegisterRequest> = {}) {
  const request = RegisterRequest.of({
    Datacenter: 'east',
    Node: name,
    Address: '127.0.0.2',
    ...more,
  });
  await state.raftApply(COMMAND_TYPES.Register, RegisterRequest, request);
}

export async function setClusterId({ raftApply }: State, ClusterID: string): Promise<void> {
  const request = CARequest.of({ Op: 'set-config', Config: CAConfiguration.of({ ClusterID }) });
  await raftApply(COMMAND_TYPES.ConnectCA, CARequest, request);
}

export function policyOf(Name: string, number: number, Description = ''): ACLPolicy {
  return ACLPolicy.of({ ID: idOf(number), Name, Description, Hash: Buffer.from(Name) });
}

export async function addPolicy({ raftApply }: State, ...policies: readonly ACLPolicy[]) {
  await raftApply(COMMAND_TYPES.ACLPolicySet, ACLPolicyBatchSetRequest, { Policies: policies });
}

export const ALL_RIGHTS = { Policies: [{ ID: GLOBAL_MANAGEMENT.ID, Name: '' }] };

/** Its accessor ID is `idOf(number)`, and its secret `idOf(1000 + number)`. */
export function tokenOf(number: number, Description: string, more: Partial<ACLToken> = {}) {
  const ids = { AccessorID: idOf(number), SecretID: idOf(1000 + number) };
  return ACLToken.of({ ...ids, Description, Hash: Buffer.from(Description), ...more });
}

export async function addTokens(state: State, ...Tokens: readonly ACLToken[]): Promise<void> {
  await addPolicy(state, GLOBAL_MANAGEMENT);
  const request = ACLTokenBatchSetRequest.of({ Tokens });
  await state.raftApply(COMMAND_TYPES.ACLTokenSet, ACLTokenBatchSetRequest, request);
}

/** The numbers of the tokens that the state has. */
export function tokensIn({ store }: State): readonly number[] {
  return allTokens(store.view())
    .map(({ AccessorID }) => Number(AccessorID.slice(0, 8)))
    .sort((a, b) => a - b);
}

/** A gateway at this port of the loopback address. */
export function gateway(Port: number, kind?: 'dials out' | 'mesh only'): CheckServiceNode {
  const Meta = {
    ...(kind !== 'mesh only' && { 'consul-wan-federation': '1' }),
    ...(kind === 'dials out' && { 'mobius-dials-out': '1' }),
  };
  const Service = NodeService.of({ Address: '127.0.0.1', Port, Meta });
  return CheckServiceNode.of({ Node: Node.zero(), Service });
}

export async function setGateways(state: State, Datacenter: string, ...all: CheckServiceNode[]) {
  const State = FederationState.of({ Datacenter, MeshGateways: all });
  const request = FederationStateRequest.of({ Op: 'upsert', State });
  await state.raftApply(COMMAND_TYPES.FederationState, FederationStateRequest, request);
}

export function setSecrets({ store, raftApply }: State, more: Partial<SharedSecrets>) {
  return writeSharedSecrets(raftApply, store.view(), { ...sharedSecretsIn(store.view()), ...more });
}

type Sites = Readonly<Record<string, Partial<SiteFact>>>;

export function sitesOf(sites: Sites): NonNullable<SharedSecrets['sites']> {
  const usual = { version: 1, removed: false, hub: 'east', key: 'key' };
  return Object.entries(sites).map(([name, fact]) => [name, { ...usual, ...fact }]);
}

export const setSites = (state: State, sites: Sites) =>
  setSecrets(state, { sites: sitesOf(sites) });

/** Of a client agent of `east`. */
export function expulsionOf(name: string, more: Partial<Expulsion> = {}): Expulsion {
  const own = { ID: name, Node: name, Key: `key of ${name}` };
  return Expulsion.of({ ...own, Datacenter: 'east', Role: 'client', ...more });
}

export function charterOf(Revision: number, movedTo?: string, Removed: readonly string[] = []) {
  const Moves =
    movedTo === undefined ? [] : [Move.of({ From: 'east', To: movedTo, Generation: 4 })];
  return { Revision, Moves, Removed };
}

/** The answer of the primary `west`. */
export function answerOf(more: Partial<PresentFederation> = {}): PresentFederation {
  const primary = { Datacenter: 'west', Primary: 'west', IsPrimary: true };
  return PresentFederation.of({ ...primary, Facts: '{"datacenters":[]}', ...more });
}
