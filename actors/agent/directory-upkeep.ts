/**
 * Compares a node's directory with gossip and with the store for the `directory-upkeep` chart, and
 * asks `node-directory` to write what differs.
 */

import { fromPromise } from 'xstate';
import { type Compared, directoryUpkeepMachine } from '../../machines/agent/directory-upkeep.ts';
import type { Post } from '../../machines/routes.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { Concealed } from '../../src/base/concealed.ts';
import { sameValue } from '../../src/base/same-value.ts';
import { charterIn } from '../../src/federation/charter/charter.ts';
import { trustedAuthorities } from '../../src/federation/joining/access.ts';
import { knownServers } from '../../src/federation/joining/known-servers.ts';
import type { ManagedNode, NodeRecord } from '../../src/federation/joining/node-folder.ts';
import { merged, sharedSecretsIn } from '../../src/federation/secrets/shared-secrets.ts';
import { type Authority, presentTrust, succeeds } from '../../src/federation/secrets/succession.ts';
import { serverMembers } from '../../src/model/cluster/member.ts';
import { storedAuthority } from '../../src/server/joining/records.ts';
import { policies } from '../../src/state/store/read/acl.ts';
import { systemMetadataEntries } from '../../src/state/store/read/small-tables.ts';
import type { StoreSource } from '../../src/state/store/store.ts';
import type { StoreReader, StoreView } from '../../src/state/store/view.ts';
import type { Log } from '../../src/world/log/log.ts';
import { child } from '../assembly/child.ts';
import { type AgentBase, STORE_LIMIT } from '../assembly/foundation.ts';
import { storeNews } from './store-news.ts';

const OTHER_AUTHORITY =
  'the store has another CA than this server, so the restored snapshot is of another setup: ' +
  'start with the directory "federation" of that setup';

interface Upkeep {
  readonly base: AgentBase;
  readonly node: ManagedNode;
  readonly post: Post<'directory-upkeep'>;
  readonly log: Log;
}

/** A client agent has no `store`. It never learns of a raft leader, so its chart copies no CAs. */
export function directoryUpkeepSpec(
  base: AgentBase,
  node: ManagedNode,
  store: StoreSource | undefined,
): ChildSpec {
  const log = base.log.child('directory-upkeep');
  const upkeep = { base, node, log, post: base.bus.postFor('directory-upkeep') };
  const logic = directoryUpkeepMachine.provide({
    actors: {
      saveServers: fromPromise(() => saveServers(upkeep)),
      saveGossipKey: fromPromise(() => saveGossipKey(upkeep)),
      ...(store && {
        saveAuthorities: fromPromise(({ input }) => saveAuthorities(upkeep, store, input)),
        storeChange: fromPromise(({ input, signal }) => storeChange(store, input, signal)),
      }),
    },
    actions: {
      announceFailure: (_, { error }) =>
        log.error('failed to update the data directory', { error }),
    },
  });
  return child('directory-upkeep', logic);
}

async function saveRecord({ node, post }: Upkeep, changes: Partial<NodeRecord>): Promise<void> {
  if (sameValue({ ...node.record, ...changes }, node.record)) return;
  const request = { type: 'record.store', changes: new Concealed(changes) } as const;
  await post.ask('node-directory', request, STORE_LIMIT);
}

/** A node that sees no other server keeps the addresses that it has, to join them again. */
async function saveServers(upkeep: Upkeep): Promise<void> {
  const { base, node } = upkeep;
  const others = serverMembers(base.views.lan).filter(({ name }) => name !== node.record.node);
  if (!others.some(({ status }) => status === 'alive')) return;
  const isCutOff = node.record.role === 'server' && base.raft()?.leader === undefined;
  await saveRecord(upkeep, knownServers(node.record, others, isCutOff));
}

async function saveGossipKey(upkeep: Upkeep): Promise<void> {
  const [key] = upkeep.base.views.lanKeys;
  if (key) await saveRecord(upkeep, { gossipKey: Buffer.from(key).toString('base64') });
}

function versionOf(store: StoreSource, reader: StoreReader): string {
  return `${store.view().restores} ${policies(reader).index} ${systemMetadataEntries(reader).index}`;
}

function storeChange(store: StoreSource, since: string | null, signal: AbortSignal) {
  const before = since ?? versionOf(store, store.view());
  return storeNews(store, (reader) => versionOf(store, reader) !== before || undefined, signal);
}

async function saveAuthorities(
  upkeep: Upkeep,
  store: StoreSource,
  before: Compared,
): Promise<Compared> {
  const view = store.view();
  const version = versionOf(store, view);
  const own = storedAuthority(view, 'agent-ca');
  // A raft node that is restarted loads its snapshot before it reports that it has no leader. The
  // store is then older than the files, and may still list the CA of a removed datacenter.
  const mayBeOld = upkeep.base.raft()?.leader === undefined;
  if (own === undefined || mayBeOld) return { ...before, store: version };
  if (own.certPem !== before.authority) await saveOwnAuthority(upkeep, own);
  const trust = `${view.restores} ${policies(view).index} ${charterIn(view).Removed.join()}`;
  if (trust !== before.trust) await saveTrust(upkeep, view, own);
  return { store: version, authority: own.certPem, trust };
}

/** Once the store has the datacenter's CA, the founding of the datacenter is complete. */
async function saveOwnAuthority(upkeep: Upkeep, own: Authority): Promise<void> {
  const { node, post } = upkeep;
  const kept = await node.files.authority();
  // During a rotation either side may be ahead: `secrets-keeper` fetches a successor from the
  // store, and the leader stores again a successor that a restore has lost.
  const isRelated = (certPem: string): boolean =>
    certPem === own.certPem ||
    succeeds(own, certPem) ||
    succeeds(node.secrets.authority, own.certPem);
  if (kept === undefined) {
    const request = { type: 'authority.store', authority: new Concealed(own) } as const;
    await post.ask('node-directory', request, STORE_LIMIT);
  } else if (!isRelated(kept.certPem)) throw new Error(OTHER_AUTHORITY);
  await saveRecord(upkeep, { founding: false });
}

async function saveTrust({ base, node, post, log }: Upkeep, view: StoreView, own: Authority) {
  const { datacenter } = base.plan;
  const trusted = trustedAuthorities(view, datacenter);
  const listed = trusted.get(datacenter);
  // A new secondary has not copied the policies yet, and keeps the CAs of its invitation.
  if (listed === undefined || (listed !== own.certPem && !succeeds(own, listed))) return;
  const facts = merged(node.secrets.facts, sharedSecretsIn(view));
  const caPem = presentTrust(facts, [...trusted.values()].join(''));
  if (caPem === base.tls.configured().caPem[0]) return;
  if (!(await post.ask('node-directory', { type: 'trust.store', caPem }, STORE_LIMIT))) return;
  const fields = { datacenters: [...trusted.keys()], path: node.files.path('trusted') };
  log.info('the trusted CAs have changed', fields);
}
