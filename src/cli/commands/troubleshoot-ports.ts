/** `troubleshoot ports`: tries to connect to the TCP ports of a server. */

import type { World } from '../../world/world.ts';
import { type Command, CommandError, UsageError } from '../command.ts';
import { formatted, jsonForm } from '../json-output.ts';

const CONNECT_TIMEOUT_MS = 5_000;
/** DNS, HTTP, HTTPS, gRPC, gRPC with TLS, gossip of both pools, and RPC. */
const SERVER_PORTS = [8600, 8500, 8501, 8502, 8503, 8301, 8302, 8300].join();

const PORTS = jsonForm('A list with one object for each port.', {
  Host: 'The host that was tried.',
  Port: 'The TCP port.',
  Open: 'Whether a connection was accepted.',
});

export function troubleshootPortsCommand({ network }: Pick<World, 'network'>): Command {
  return {
    path: ['troubleshoot', 'ports'],
    does: 'reads',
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
    json: PORTS,
    run: async (flags, terminal) => {
      const host = hostIn(flags.string('host') || terminal.environment['CONSUL_HTTP_ADDR'] || '');
      if (host === '') {
        throw new UsageError('-host is required. or set environment variable CONSUL_HTTP_ADDR');
      }
      const ports = (flags.string('ports') || SERVER_PORTS).split(',').map((text) => text.trim());
      const invalid = ports.find((text) => !/^\d{1,5}$/.test(text) || Number(text) > 65_535);
      if (invalid !== undefined) throw new CommandError(`invalid port ${JSON.stringify(invalid)}`);
      const tried = await Promise.all(
        ports
          .map(Number)
          .map(async (Port) => ({ Host: host, Port, Open: await isOpen(network, host, Port) })),
      );
      // The reason is often only a guess: firewalls drop or reject.
      const closed = 'closed, unreachable, or the connection timed out';
      const lines = tried.map(
        ({ Port, Open }) => `TCP: Port ${Port} on ${host} is ${Open ? 'open' : closed}.`,
      );
      terminal.out(`${formatted(flags, PORTS, tried, lines.join('\n'))}\n`);
      return 0;
    },
  };
}

/** The variable often contains a whole URL or a port. */
function hostIn(text: string): string {
  const address = text.replace(/^[a-z]+:\/\//, '').replace(/\/.*/s, '');
  const bracketed = /^\[(.*)\](:\d+)?$/.exec(address)?.[1];
  if (bracketed !== undefined) return bracketed;
  return address.split(':').length === 2 ? address.replace(/:.*/s, '') : address;
}

async function isOpen(network: World['network'], host: string, port: number): Promise<boolean> {
  try {
    const stream = await network.connectTcp({ host, port, timeoutMs: CONNECT_TIMEOUT_MS });
    stream.listen({ data: () => {} });
    stream.destroy();
    return true;
  } catch {
    return false;
  }
}
