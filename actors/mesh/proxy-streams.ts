/**
 * Serves the proxies that get their configuration from this agent over gRPC. Most agents have none:
 * the modules that answer are loaded when the first one connects.
 */

import { type AnyActorRef, fromCallback } from 'xstate';
import { type ProxyStreamsEvent, proxyStreamsMachine } from '../../machines/mesh/proxy-streams.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { textOf } from '../../src/base/errors/text.ts';
import { listenXds, type XdsListener, type XdsListenOptions } from '../../src/mesh/xds/listen.ts';
import type { AnswerCall } from '../../src/wire/grpc/server.ts';
import { GrpcError } from '../../src/wire/grpc/status.ts';
import type { TlsConfigurator } from '../../src/wire/tls/configurator.ts';
import { endpointText } from '../../src/world/errors.ts';
import { limitedWarnings } from '../../src/world/log/repeats.ts';
import type { Network, TlsIdentity, TlsServerOptions } from '../../src/world/world.ts';
import { child } from '../assembly/child.ts';
import { tell } from '../tell.ts';
import type { ServedProxiesDeps, serveProxies } from './served-proxies.ts';

/** Limit of a TLS handshake with a proxy. */
const HANDSHAKE_MS_MAX = 10_000;

/** The TLS listeners for proxies. */
export interface SecurePlaces {
  readonly addresses: readonly string[];
  readonly port: number;
  readonly tls: TlsConfigurator;
  readonly clientCertificate: TlsServerOptions['clientCertificate'];
  readonly peers?: XdsListenOptions['peers'];
}

export interface ProxyStreamsDeps extends ServedProxiesDeps {
  readonly addresses: readonly string[];
  /** Port without TLS. */
  readonly port: number | null;
  readonly secure: SecurePlaces | null;
  readonly network: Network;
}

/** The certificate from the mesh's CA that the chart has at present. */
type Issued = () => TlsIdentity | undefined;

/** Opens the port before the agent's tree starts. Rejects when an address cannot be used. */
export async function proxyStreamsSpec(deps: ProxyStreamsDeps): Promise<ChildSpec> {
  let owner: AnyActorRef | undefined;
  let serve: typeof serveProxies | undefined;
  let answer: AnswerCall | undefined;
  let waiting: ((answer: AnswerCall | Promise<never>) => void)[] = [];
  const release = (outcome: () => AnswerCall | Promise<never>): void => {
    for (const resolve of waiting) resolve(outcome());
    waiting = [];
  };
  const tellOwner = (event: ProxyStreamsEvent): void => owner && tell(owner, event);
  const issued: Issued = () => owner?.getSnapshot().context.identity?.value;
  const open = (): Promise<readonly XdsListener[]> =>
    openAll(deps, issued, () => {
      if (answer !== undefined) return Promise.resolve(answer);
      if (owner === undefined) return notReady();
      return new Promise((resolve) => {
        waiting.push(resolve);
        tellOwner({ type: 'connection.accepted' });
      });
    });
  let first: readonly XdsListener[] | undefined = await open();
  const logic = proxyStreamsMachine.provide({
    actors: {
      ports: fromCallback(({ self }) => {
        owner = self._parent;
        // After a restart of this actor the ports have been closed.
        const opened = first === undefined ? open() : Promise.resolve(first);
        first = undefined;
        opened.then(
          () => tellOwner({ type: 'ports.opened' }),
          (error: unknown) => tellOwner({ type: 'ports.failed', reason: textOf(error) }),
        );
        return () => {
          owner = undefined;
          release(notReady);
          opened.then(closeAll, () => {
            // There is nothing to close; the chart has the error.
          });
        };
      }),
      pools: fromCallback(({ self }) => {
        if (serve === undefined) throw new Error('the modules for proxies are not loaded');
        const served = serve(deps, self);
        answer = served.answer;
        release(() => served.answer);
        return () => {
          answer = undefined;
          served.close();
        };
      }),
    },
    actions: {
      load: () => {
        import('./served-proxies.ts').then(
          (loaded) => {
            serve = loaded.serveProxies;
            tellOwner({ type: 'modules.loaded' });
          },
          (error: unknown) => tellOwner({ type: 'modules.failed', reason: textOf(error) }),
        );
      },
      dropWaiting: () => release(notReady),
      report: (_, { reason }) => deps.log.error('proxies cannot connect', { error: reason }),
    },
  });
  return child('proxy-streams', logic);
}

/** The connection is closed, and the proxy connects again after a pause. */
function notReady(): Promise<never> {
  return Promise.reject(new Error('the agent is not ready'));
}

/** Opens all listeners. If one cannot be opened, closes the others and rejects. */
async function openAll(
  deps: ProxyStreamsDeps,
  issued: Issued,
  answering: XdsListenOptions['answering'],
): Promise<readonly XdsListener[]> {
  const { clock, network, log } = deps;
  const warn = limitedWarnings(log, clock);
  const isServer = deps.server !== undefined;
  const listeners: XdsListener[] = [];
  for (const place of placesOf(deps, issued)) {
    const failed: XdsListenOptions['failed'] = (from, error) => {
      const fields = { from: endpointText(from), error };
      if (error instanceof GrpcError) warn('the connection of a proxy is refused', '', fields);
      else log.debug('the connection of a proxy failed', fields);
    };
    try {
      listeners.push(await listenXds({ ...place, isServer, clock, network, answering, failed }));
    } catch (cause) {
      closeAll(listeners);
      throw new Error(`Error starting gRPC server: ${textOf(cause)}`, { cause });
    }
  }
  return listeners;
}

type Place = Pick<XdsListenOptions, 'at' | 'tls' | 'peers'>;

function placesOf({ addresses, port, secure }: ProxyStreamsDeps, issued: Issued): readonly Place[] {
  const plain = port === null ? [] : addresses.map((address) => ({ at: { address, port } }));
  if (secure === null) return plain;
  const tls = () => secure.tls.incomingGrpc(secure.clientCertificate, HANDSHAKE_MS_MAX, issued());
  const at = (address: string) => ({ address, port: secure.port });
  return [
    ...plain,
    ...secure.addresses.map((address) => ({ at: at(address), tls, peers: secure.peers })),
  ];
}

function closeAll(listeners: readonly XdsListener[]): void {
  for (const listener of listeners) listener.close();
}
