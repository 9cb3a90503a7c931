/** Updates the generated parts of README.md and docs/, and the types of the API: `npm run readme`. */

import { fileURLToPath } from 'node:url';
import { ROUTES } from '../../machines/routes.ts';
import { clientTypes } from '../api/http/openapi/client-types.ts';
import { referencePage } from '../api/http/openapi/reference.ts';
import { API_ROUTES } from '../api/http/routes.ts';
import { withRoutes } from '../api/inspector/readme.ts';
import { withKeyTables } from '../config/manual.ts';
import { withProblemTables } from '../federation/problems/manual.ts';
import { withLimitTables } from '../model/limits/manual.ts';
import { withMetricTables } from '../world/metrics/manual.ts';
import { createNodeWorld } from '../world/node/node-world.ts';

const { disk } = createNodeWorld();

async function rewrite(name: string, change: (text: string) => string): Promise<void> {
  const path = fileURLToPath(new URL(`../../${name}`, import.meta.url));
  const text = Buffer.from(await disk.readFile(path)).toString('utf8');
  await disk.writeFileAtomic(path, Buffer.from(change(text)), 0o644);
}

await rewrite('README.md', (text) => withRoutes(text, ROUTES));
await rewrite('docs/reference/configuration-keys.md', withKeyTables);
await rewrite('docs/reference/limits.md', withLimitTables);
await rewrite('docs/reference/metrics.md', withMetricTables);
await rewrite('docs/reference/problems.md', withProblemTables);
await rewrite('docs/reference/http-operations.md', () => referencePage(API_ROUTES));
await rewrite('src/wire/http/api-types.ts', () => clientTypes(API_ROUTES));
