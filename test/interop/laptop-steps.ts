// What the tests of real laptops share: a service that echoes, a provider's people, and their browser.

import { writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { type OidcProvider, signInAt } from '../support/protocols/oidc-provider.ts';
import { until } from './program.ts';
import { type Host, READY_MS } from './started-nodes.ts';

export const ACCOUNTS = { ann: { email: 'ann@example.com', email_verified: true, groups: ['it'] } };

/** Exposes the service `wiki`, which sends back what it gets, to the group `it`. */
export async function offerEcho(hub: Host, port: number): Promise<void> {
  const echo = createServer({ allowHalfOpen: true }, (socket) =>
    socket.on('error', () => {}).pipe(socket),
  );
  onTestFinished(() => void echo.close());
  // Node's own backlog of 511 would drop a part of a thousand calls that arrive at once.
  echo.listen({ port, host: '127.0.0.1', backlog: 4096 });
  await hub.output(`expose -allow=people:it wiki ${port}`);
}

/** Puts all who log in at the provider into the group `it`. */
export async function admitByProvider(hub: Host, { config }: OidcProvider): Promise<void> {
  writeFileSync(join(hub.folder, 'sso.json'), JSON.stringify(config));
  await hub.output('acl auth-method create -type=oidc -name=sso -config=@sso.json');
  await hub.output('acl binding-rule create -method=sso -bind-type=people -bind-name=it');
}

/** Signs in at the address that a running `mobius login` prints, and follows the way back to it. */
export async function playBrowser(printed: () => string, login: string): Promise<void> {
  const findAddress = () => /http:\/\/[^\s\\]+/.exec(printed())?.[0];
  await until('the address of the login', READY_MS, () => findAddress() !== undefined);
  await (await fetch(await signInAt(findAddress() ?? '', login))).text();
}

/** Sends the bytes, ends its side, and resolves with all that comes back. */
export function exchange(port: number, bytes: Buffer | string): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    const socket = connect(port, '127.0.0.1').end(bytes);
    socket.on('data', (chunk: Buffer) => chunks.push(chunk)).on('error', reject);
    socket.on('end', () => resolve(Buffer.concat(chunks)));
  });
}

export function isEchoed(port: number): Promise<boolean> {
  return exchange(port, 'ping').then(
    (answer) => answer.toString() === 'ping',
    () => false,
  );
}
