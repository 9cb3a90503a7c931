/** The gossip pools of an agent as children of its tree, with their sockets and files. */

import type { PoolConfig } from '../../machines/gossip/config.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { textOf } from '../../src/base/errors/text.ts';
import { wanPoolLog } from '../../src/federation/links/quiet-log.ts';
import { movedTags } from '../../src/model/cluster/moved-tag.ts';
import { releaseTags } from '../../src/model/cluster/release.ts';
import { ROTATION_TAG } from '../../src/rpc/methods/secrets.ts';
import { createLanGossipActor, type LanListener } from '../gossip/lan.ts';
import { loadPoolInput, type PoolFiles } from '../gossip/pool.ts';
import { createSocketTransportActor, openSocketTransport } from '../gossip/socket-transport.ts';
import { createWanGossipActor, type WanListener } from '../gossip/wan.ts';
import { child } from './child.ts';
import { type Foundation, worldAccepting } from './foundation.ts';
import { lanPoolConfig, wanPoolConfig } from './pool-configs.ts';

export interface PoolParts {
  /** Must start before the actors that send through it. */
  readonly transport: ChildSpec;
  readonly pool: ChildSpec;
}

/** Opens the LAN pool's sockets. Rejects when the address or port cannot be bound. */
export async function lanParts(
  base: Foundation,
  listeners: readonly LanListener[],
): Promise<PoolParts> {
  const { plan, bus, log } = base;
  const config = withOwnTags(base, lanPoolConfig(plan, base.nodeId));
  const at = { address: plan.addresses.serfLan, port: plan.ports.serfLan };
  const transport = await openTransport(base, 'LAN', at, plan.gossip.allowedLan);
  const files = filesOf(base, 'local');
  const poolLog = log.child('gossip.lan');
  const input = await inputOf(base, config, files);
  const publishKeys = base.own('lanKeys');
  const keysChanged = ({ keys }: typeof input.keyRing): void => publishKeys(keys);
  keysChanged(input.keyRing);
  return {
    transport: child(
      'socket-transport.lan',
      createSocketTransportActor({
        ...transport,
        pool: 'lan',
        post: bus.postFor('socket-transport.lan'),
      }),
    ),
    pool: child(
      'gossip.lan',
      createLanGossipActor({
        world: base.clusterWorld,
        post: bus.postFor('gossip.lan'),
        log: poolLog,
        config,
        files,
        listeners,
        keysChanged,
      }),
      { input },
    ),
  };
}

/** Opens the WAN pool's sockets. Rejects when the address or port cannot be bound. */
export async function wanParts(
  base: Foundation,
  port: number,
  listeners: readonly WanListener[],
): Promise<PoolParts> {
  const { plan, bus, log } = base;
  const config = withOwnTags(base, wanPoolConfig(plan, base.nodeId, port));
  const at = { address: plan.addresses.serfWan, port };
  const transport = await openTransport(base, 'WAN', at, plan.gossip.allowedWan);
  const files = filesOf(base, 'remote');
  const input = await inputOf(base, config, files);
  const publishKeys = base.own('wanKeys');
  const keysChanged = ({ keys }: typeof input.keyRing): void => publishKeys(keys);
  keysChanged(input.keyRing);
  return {
    transport: child(
      'socket-transport.wan',
      createSocketTransportActor({
        ...transport,
        pool: 'wan',
        post: bus.postFor('socket-transport.wan'),
      }),
    ),
    pool: child(
      'gossip.wan',
      createWanGossipActor({
        world: base.clusterWorld,
        post: bus.postFor('gossip.wan'),
        log: wanPoolLog(log.child('gossip.wan'), () => base.views.links, base.world.clock),
        config,
        files,
        transport: plan.connect.meshGatewayWanFederation
          ? 'wanfed-transport'
          : 'socket-transport.wan',
        listeners,
        keysChanged,
      }),
      { input },
    ),
  };
}

function withOwnTags({ managed, run, move }: Foundation, config: PoolConfig): PoolConfig {
  const replaces = managed?.record.replaces?.join();
  const tags = {
    ...config.tags,
    // Every tag of the WAN pool crosses the WAN in each push/pull, and nothing reads these there.
    ...(config.pool === 'lan' && releaseTags(run)),
    ...(managed && { [ROTATION_TAG]: '1' }),
    ...(move && movedTags(move)),
    ...(replaces && { replaces }),
  };
  return { ...config, tags };
}

async function openTransport(
  base: Foundation,
  pool: 'LAN' | 'WAN',
  at: { readonly address: string; readonly port: number },
  allowed: readonly string[],
) {
  const world = worldAccepting(
    base.clusterWorld,
    allowed,
    base.log.child(`socket-transport.${pool}`),
  );
  const log = base.log.child(`socket-transport.${pool.toLowerCase()}`);
  const reopen = () => openSocketTransport(world, at);
  try {
    return { transport: await reopen(), reopen, clock: world.clock, log };
  } catch (error) {
    const why = textOf(error);
    throw new Error(`Failed to start ${pool} Serf: ${why}`, { cause: error });
  }
}

export function filesOf({ plan }: Foundation, name: 'local' | 'remote'): PoolFiles {
  if (plan.dataDir === undefined) return { snapshot: null, keyRing: null };
  return {
    snapshot: `${plan.dataDir}/serf/${name}.snapshot`,
    keyRing: plan.gossip.keyringFile ? `${plan.dataDir}/serf/${name}.keyring` : null,
  };
}

async function inputOf(base: Foundation, config: PoolConfig, files: PoolFiles) {
  const { encryptKey } = base.plan.gossip;
  if (base.plan.dataDir !== undefined) {
    await base.world.disk.makeDirectory(`${base.plan.dataDir}/serf`);
  }
  return loadPoolInput({
    world: base.world,
    log: base.log.child(`gossip.${config.pool}`),
    config,
    snapshot: files.snapshot,
    keyRing: {
      encrypt: encryptKey === undefined ? '' : Buffer.from(encryptKey).toString('base64'),
      path: files.keyRing,
    },
  });
}
