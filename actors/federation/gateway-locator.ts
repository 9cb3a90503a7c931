/** Binds the gateway locator to the store and to the receivers of its messages. */

import { gatewayLocatorMachine } from '../../machines/federation/gateway-locator.ts';
import type { LocatorNews } from '../../machines/federation/gateway-locator.types.ts';
import { type Post, receiversOf } from '../../machines/routes.ts';
import type { FailoverPicker } from '../../src/federation/gateway-picker.ts';
import type { StoreSource } from '../../src/state/store/store.ts';
import type { Log } from '../../src/world/log/log.ts';
import { createStoreWatch } from './store-watch.ts';

export interface GatewayLocatorDeps {
  readonly post: Post<'gateway-locator'>;
  readonly log: Log;
  readonly store: StoreSource;
  /** Absent: the primary never moves. */
  readonly configuredPrimary?: string;
  /** Selects a gateway for each connection of this server. */
  readonly picker: Pick<FailoverPicker, 'update'>;
}

const CHOICES_RECEIVERS = receiversOf('gateway-locator', 'gateways.changed');

export function createGatewayLocatorActor(deps: GatewayLocatorDeps): typeof gatewayLocatorMachine {
  return gatewayLocatorMachine.provide({
    actors: { storeWatch: createStoreWatch(deps.store, deps.configuredPrimary) },
    actions: {
      tell: (_, { news }) => {
        for (const item of news) tell(deps, item);
      },
    },
  });
}

function tell({ post, log, picker }: GatewayLocatorDeps, news: LocatorNews): void {
  switch (news.kind) {
    case 'choices': {
      // The picker is updated first, because the receivers of the message dial with it.
      picker.update(news.choices);
      const message = { type: 'gateways.changed', choices: news.choices } as const;
      for (const to of CHOICES_RECEIVERS) post.send(to, message);
      return;
    }
    case 'learned':
      post.send('retry-join.primary-gateways', {
        type: 'primary-gateways.learned',
        addresses: news.addresses,
      });
      return;
    case 'ready':
      for (const to of receiversOf('gateway-locator', 'gateways.ready')) {
        post.send(to, { type: 'gateways.ready', choices: news.choices });
      }
      return;
    case 'locations':
      log.info('new cached locations of mesh gateways', {
        primary: news.choices.primary,
        local: news.choices.local,
      });
      return;
    case 'fallback':
      log.info('updated fallback list of primary mesh gateways', {
        mesh_gateways: news.addresses,
      });
      return;
    case 'mode': {
      const path = news.choices.mode === 'local' ? 'working' : 'broken';
      const message = { type: 'primary-path.changed', path } as const;
      post.send('retry-join.wan', message);
      post.send('retry-join.primary-gateways', message);
      log.info(
        news.choices.mode === 'local'
          ? 'will dial the primary datacenter using our local mesh gateways if possible'
          : 'will dial the primary datacenter through its mesh gateways',
      );
      return;
    }
    case 'fault':
      // The gateway may be healthy and have no way on. The link names the hop that fails.
      log.debug('dial through a mesh gateway failed', { address: news.address, ...news.fault });
      return;
    default:
      news satisfies never;
  }
}
