/**
 * Keeps mutated code away from the network. A mutant can drop the address that a test has given, and
 * would then dial a default, such as a cloud's service for credentials. Node's permission model,
 * which `runner.ts` turns on, does the same for files and programs.
 */

import dgram from 'node:dgram';
import dns from 'node:dns';
import { syncBuiltinESMExports } from 'node:module';
import net from 'node:net';

function refuse(): never {
  throw new Error('mutation tests have no real network: use the simulated world');
}

export function refuseNetwork(): void {
  net.Socket.prototype.connect = refuse;
  net.Server.prototype.listen = refuse;
  dgram.Socket.prototype.bind = refuse;
  for (const names of [
    dns,
    dns.promises,
    dns.Resolver.prototype,
    dns.promises.Resolver.prototype,
  ]) {
    for (const name of Object.getOwnPropertyNames(names)) {
      if (/^(lookup|resolve|reverse)/.test(name)) Object.assign(names, { [name]: refuse });
    }
  }
  syncBuiltinESMExports();
}
