/** The step of `npm run check` that refuses slow regular expressions; see `patterns.ts`. */

import { slowPatternsIn } from './patterns.ts';
import { sourcesIn } from './sources.ts';

const found = sourcesIn('src', 'actors', 'machines').flatMap(slowPatternsIn);
for (const line of found) process.stderr.write(`${line}\n`);
process.exitCode = found.length === 0 ? 0 : 1;
