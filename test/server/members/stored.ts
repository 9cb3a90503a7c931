/**
 * A store that tests fill and read directly. It spells out the names of the rows, because earlier
 * releases and their backups use the same ones.
 */

import type { ACLPolicy, ACLToken } from '../../../src/model/acl/acl.ts';
import { CheckServiceNode, Node, NodeService } from '../../../src/model/catalog/catalog.ts';
import { SystemMetadataEntry } from '../../../src/model/cluster/system-metadata.ts';
import type { Charter } from '../../../src/model/federation/charter.ts';
import { FederationState } from '../../../src/model/federation/federation-state.ts';
import type { Expulsion } from '../../../src/model/federation/membership.ts';
import type { InvitationRecord } from '../../../src/server/joining/records.ts';
import type { Table } from '../../../src/state/store/table.ts';
import * as tables from '../../../src/state/store/tables.ts';
import { committingTo } from '../../support/store/simulated-server.ts';
import { StoreHarness } from '../../support/store/store-harness.ts';
import { authority, digest, key, type Role } from './builders.ts';

export class Stored extends StoreHarness {
  readonly raftApply = committingTo(this);

  /** Writes the rows at the next index. */
  put<Row>(table: Table<Row>, ...rows: readonly Row[]): this {
    this.index += 1;
    this.store.apply(this.index, (tx) => {
      for (const row of rows) tx.put(table, row);
    });
    this.store.publish();
    return this;
  }

  record(Key: string, value: unknown): this {
    return this.#records([[Key, value]]);
  }

  /** The records in the rows that begin with `prefix`, by the rest of their names. */
  records<Value = unknown>(prefix: string): Record<string, Value> {
    const rows = this.view.scan(tables.systemMetadataTable, prefix);
    return Object.fromEntries(
      rows.map(({ Key, Value }) => [Key.slice(prefix.length), JSON.parse(Value)]),
    );
  }

  founded(name = 'east'): this {
    return this.record('agent-ca', authority(name));
  }

  member(name: string, role: Role = 'client', keyName = name, sinceMs = 0): this {
    return this.record(`members-node-${name}`, { name, role, spki: key(keyName).base64, sinceMs });
  }

  expelled(...all: readonly Expulsion[]): this {
    return this.#records(all.map((one) => [`members-expelled-${one.ID}`, one]));
  }

  expelling(expulsion: Expulsion, phase: string, more: object = {}): this {
    return this.record('upkeep-expelling', { expulsion, phase, ...more });
  }

  invited(...all: readonly InvitationRecord[]): this {
    const prefixOf = (kind: string) =>
      kind === 'site' ? 'upkeep-site-invitation-' : 'invitation-';
    return this.#records(all.map((one) => [prefixOf(one.kind) + one.id, one]));
  }

  /** Stores keys of seals that are never used to sign. */
  sealKeys(...publicKeys: readonly string[]): this {
    const rowOf = (publicKey: string) => `members-secret-seal-${digest(publicKey)}`;
    return this.#records(publicKeys.map((one) => [rowOf(one), { publicKey: one, keyPem: '' }]));
  }

  charter(fields: Partial<Charter>): this {
    const charter = { Revision: 1, Moves: [], Removed: [], ...fields };
    return this.record('federation-charter', { charter });
  }

  /** Makes this datacenter an untrusted site of `hub`. */
  siteOf(hub: string): this {
    return this.record('members-secret-hub', { name: hub, keyPem: '', places: [], partners: [] });
  }

  site(name: string, siteKey = '', removed = false): this {
    const sites = [[name, { version: 1, removed, hub: 'east', key: siteKey }]];
    return this.record('members-secret-sites', { sites });
  }

  catalog(name: string, ID = `id-${name}`, Datacenter = 'east'): this {
    return this.put(tables.nodesTable, Node.of({ Node: name, ID, Datacenter }));
  }

  tokens(...all: readonly ACLToken[]): this {
    return this.put(tables.aclTokensTable, ...all);
  }

  policies(...all: readonly ACLPolicy[]): this {
    return this.put(tables.aclPoliciesTable, ...all);
  }

  /** Stores the federation state of a datacenter with these gateways. */
  gateways(Datacenter: string, ...services: readonly Partial<NodeService>[]): this {
    const MeshGateways = services.map((one) =>
      CheckServiceNode.of({ Service: NodeService.of(one) }),
    );
    return this.put(tables.federationStatesTable, FederationState.of({ Datacenter, MeshGateways }));
  }

  get allTokens(): readonly ACLToken[] {
    return this.view.scan(tables.aclTokensTable, '');
  }

  get allPolicies(): readonly ACLPolicy[] {
    return this.view.scan(tables.aclPoliciesTable, '');
  }

  get accessors(): readonly string[] {
    return this.allTokens.map(({ AccessorID }) => AccessorID).sort();
  }

  get policyNames(): readonly string[] {
    return this.allPolicies.map(({ Name }) => Name).sort();
  }

  get nodeNames(): readonly string[] {
    return this.view.scan(tables.nodesTable, '').map(({ Node }) => Node);
  }

  get invitations(): Record<string, InvitationRecord> {
    return { ...this.records('invitation-'), ...this.records('upkeep-site-invitation-') };
  }

  get expulsions(): readonly Expulsion[] {
    return Object.values(this.records<Expulsion>('members-expelled-'));
  }

  #records(all: readonly (readonly [string, unknown])[]): this {
    const ModifyIndex = this.index + 1;
    const rows = all.map(([Key, value]) =>
      SystemMetadataEntry.of({ Key, Value: JSON.stringify(value), ModifyIndex }),
    );
    return this.put(tables.systemMetadataTable, ...rows);
  }
}

/** A gateway that carries the traffic of servers. */
export function gatewayAt(Address: string): Partial<NodeService> {
  return { Address, Port: 8443, Kind: 'mesh-gateway', Meta: { 'consul-wan-federation': '1' } };
}
