/** Lets a server make the responses that client agents relay, as its HTTP API describes them. */

import { API_ROUTES } from '../../src/api/http/routes.ts';
import type { RpcRegistry } from '../../src/rpc/server/registry.ts';

export function serveRelays(registry: RpcRegistry): void {
  const operations = API_ROUTES.flatMap((route) => route.operations);
  for (const { method, makers } of new Set(operations.flatMap(({ relays = [] }) => relays))) {
    for (const [form, make] of makers) registry.addForm(method, form, make);
  }
}
