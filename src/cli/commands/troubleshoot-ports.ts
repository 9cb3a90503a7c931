/** `troubleshoot ports`: tries to connect to the TCP ports of a server. */

import type { World } from '../../world/world.ts';
import { type Command, CommandError } from '../command.ts';

const CONNECT_TIMEOUT_MS = 5_000;
/** DNS, HTTP, HTTPS, gRPC, gRPC with TLS, gossip of both pools, and RPC. */
const SERVER_PORTS = [8600, 8500, 8501, 8502, 8503, 8301, 8302, 8300].join();

export function troubleshootPortsCommand({ network }: Pick<World, 'network'>): Command {
  return {
    path: ['troubleshoot', 'ports'],
    synopsis: 'Shows which ports of a server are open',
    examples: ['-host=10.1.0.11'],
    parameters: '',
    flags: [
      {
        name: 'host',
        kind: 'string',
        help: 'Host name or address of the server. Also CONSUL_HTTP_ADDR.',
      },
      { name: 'ports', kind: 'string', help: 'Ports to try.', fallback: SERVER_PORTS },
    ],
    run: async (flags, terminal) => {
      const host = hostIn(flags.string('host') || terminal.environment['CONSUL_HTTP_ADDR'] || '');
      if (host === '') {
        throw new CommandError('-host is required. or set environment variable CONSUL_HTTP_ADDR');
      }
      const ports = (flags.string('ports') || SERVER_PORTS).split(',').map((text) => text.trim());
      const invalid = ports.find((text) => !/^\d{1,5}$/.test(text) || Number(text) > 65_535);
      if (invalid !== undefined) throw new CommandError(`invalid port ${JSON.stringify(invalid)}`);
      const lines = await Promise.all(
        ports.map(async (port) => {
          const state = await stateOf(network, host, Number(port));
          return `TCP: Port ${port} on ${host} is ${state}.\n`;
        }),
      );
      terminal.out(lines.join(''));
      return 0;
    },
  };
}

/** The variable often contains a whole URL or a port. */
function hostIn(text: string): string {
  const address = text.replace(/^[a-z]+:\/\//, '').replace(/\/.*$/, '');
  const bracketed = /^\[(.*)\](:\d+)?$/.exec(address)?.[1];
  if (bracketed !== undefined) return bracketed;
  return address.split(':').length === 2 ? address.replace(/:.*$/, '') : address;
}

async function stateOf(network: World['network'], host: string, port: number): Promise<string> {
  try {
    const stream = await network.connectTcp({ host, port, timeoutMs: CONNECT_TIMEOUT_MS });
    stream.listen({ data: () => {} });
    stream.destroy();
    return 'open';
  } catch {
    // The reason is often only a guess: firewalls drop or reject.
    return 'closed, unreachable, or the connection timed out';
  }
}
