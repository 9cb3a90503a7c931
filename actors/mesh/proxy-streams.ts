/**
 * Serves the proxies that get their configuration from this agent over gRPC. Most agents have none:
 * the modules that answer are loaded when the first one connects.
 */

import { type AnyActorRef, fromCallback } from 'xstate';
import { proxyStreamsMachine } from '../../machines/mesh/proxy-streams.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { textOf } from '../../src/base/errors/text.ts';
import { listenXds, type XdsListener, type XdsListenOptions } from '../../src/mesh/xds/listen.ts';
import type { TlsConfigurator } from '../../src/wire/tls/configurator.ts';
import { endpointText } from '../../src/world/errors.ts';
import type { Network, TlsServerOptions } from '../../src/world/world.ts';
import { child } from '../assembly/child.ts';
import type { ServedProxies, ServedProxiesDeps } from './served-proxies.ts';

/** Limit of a TLS handshake with a proxy. */
const HANDSHAKE_MS_MAX = 10_000;

/** The TLS listeners for proxies. */
export interface SecurePlaces {
  readonly addresses: readonly string[];
  readonly port: number;
  readonly tls: TlsConfigurator;
  readonly clientCertificate: TlsServerOptions['clientCertificate'];
}

export interface ProxyStreamsDeps extends ServedProxiesDeps {
  readonly addresses: readonly string[];
  /** Port without TLS. */
  readonly port: number | null;
  readonly secure: SecurePlaces | null;
  readonly network: Network;
}

/** Opens the port before the agent's tree starts. Rejects when an address cannot be used. */
export async function proxyStreamsSpec(deps: ProxyStreamsDeps): Promise<ChildSpec> {
  const { log } = deps;
  let answering = notReady;
  const open = (): Promise<readonly XdsListener[]> => openAll(deps, () => answering());
  let first: readonly XdsListener[] | undefined = await open();
  const logic = proxyStreamsMachine.provide({
    actors: {
      streams: fromCallback(({ self }) => {
        // After a restart of this actor the port has been closed: open it again.
        const opened = first === undefined ? open() : Promise.resolve(first);
        first = undefined;
        opened.catch((error) => log.error('proxies cannot connect', { error }));
        let served: Promise<ServedProxies> | undefined;
        answering = async () => {
          served ??= loadServed(deps, self);
          const { answer } = await served;
          return answer;
        };
        return () => {
          answering = notReady;
          void served?.then(
            ({ close }) => close(),
            () => {
              // There is nothing to close; each connection has reported the error.
            },
          );
          opened.then(closeAll, () => {
            // There is nothing to close; the error was logged.
          });
        };
      }),
    },
  });
  return child('proxy-streams', logic);
}

/** The connection is closed, and the proxy connects again after a pause. */
const notReady: XdsListenOptions['answering'] = () =>
  Promise.reject(new Error('the agent is not ready'));

async function loadServed(deps: ServedProxiesDeps, parent: AnyActorRef): Promise<ServedProxies> {
  const { serveProxies } = await import('./served-proxies.ts');
  return serveProxies(deps, parent);
}

/** Opens all listeners. If one cannot be opened, closes the others and rejects. */
async function openAll(
  deps: ProxyStreamsDeps,
  answering: XdsListenOptions['answering'],
): Promise<readonly XdsListener[]> {
  const { clock, network, log } = deps;
  const listeners: XdsListener[] = [];
  for (const place of placesOf(deps)) {
    const failed: XdsListenOptions['failed'] = (from, error) =>
      log.debug('the connection of a proxy failed', { from: endpointText(from), error });
    try {
      listeners.push(await listenXds({ ...place, clock, network, answering, failed }));
    } catch (cause) {
      closeAll(listeners);
      throw new Error(`Error starting gRPC server: ${textOf(cause)}`, { cause });
    }
  }
  return listeners;
}

type Place = Pick<XdsListenOptions, 'at' | 'tls'>;

function placesOf({ addresses, port, secure }: ProxyStreamsDeps): readonly Place[] {
  const plain = port === null ? [] : addresses.map((address) => ({ at: { address, port } }));
  if (secure === null) return plain;
  const tls = () => secure.tls.incomingGrpc(secure.clientCertificate, HANDSHAKE_MS_MAX);
  const at = (address: string) => ({ address, port: secure.port });
  return [...plain, ...secure.addresses.map((address) => ({ at: at(address), tls }))];
}

function closeAll(listeners: readonly XdsListener[]): void {
  for (const listener of listeners) listener.close();
}
