/**
 * Lets mutated code connect only to the servers that its tests have started on loopback. A mutant can
 * drop the address that a test has given, and would then dial a default, such as a cloud's service
 * for credentials. Node's permission model, which `runner.ts` turns on, guards files and programs.
 */

import dgram from 'node:dgram';
import dns from 'node:dns';
import { syncBuiltinESMExports } from 'node:module';
import net from 'node:net';

function refuse(): never {
  throw new Error('mutation tests reach only their own servers on 127.0.0.1');
}

/** The port in the arguments of `listen` or `connect`, which must name 127.0.0.1. */
function loopbackPort(given: readonly unknown[]): number {
  const [first, second] = given.flat();
  const options = typeof first === 'object' ? first : { port: first, host: second };
  const { host, port, path } = options as Record<string, unknown>;
  return host === '127.0.0.1' && !path ? Number(port) : refuse();
}

export function confineNetwork(): void {
  const servers = new Set<net.Server>();
  const { listen } = net.Server.prototype;
  const { connect } = net.Socket.prototype;
  const { lookup } = dns;
  net.Server.prototype.listen = function (this: net.Server, ...given: unknown[]) {
    loopbackPort(given);
    servers.add(this.once('close', () => servers.delete(this)));
    return Reflect.apply(listen, this, given);
  };
  net.Socket.prototype.connect = function (this: net.Socket, ...given: unknown[]) {
    const port = loopbackPort(given);
    const isOwn = [...servers].some((server) => Object(server.address()).port === port);
    return isOwn ? Reflect.apply(connect, this, given) : refuse();
  };
  dgram.Socket.prototype.bind = refuse;
  const resolvers = [dns, dns.promises, dns.Resolver.prototype, dns.promises.Resolver.prototype];
  for (const resolver of resolvers) {
    for (const name of Object.getOwnPropertyNames(resolver)) {
      if (/^(lookup|resolve|reverse)/.test(name)) Object.assign(resolver, { [name]: refuse });
    }
  }
  // `listen` looks up its address, which asks no resolver.
  const literal = (...given: unknown[]) =>
    given[0] === '127.0.0.1' ? Reflect.apply(lookup, dns, given) : refuse();
  Object.assign(dns, { lookup: literal });
  syncBuiltinESMExports();
}
