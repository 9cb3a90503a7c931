/** The checker of regular expressions finds slow ones, however they are written. */

import { expect, it } from 'vitest';
import { slowPatternsIn } from './patterns.ts';

const hole = (name: string): string => `\${${name}}`;

it.each([
  ['a search that begins again at each letter', "text.replace(/\\w+\\.$/, '');", /linear time/],
  ['nested repetitions', 'const A = /^(?:a+)+$/;', /linear time/],
  ['constants that are joined', `const A = 'a*'; new RegExp(\`^${hole('A')}a*$\`);`, /linear time/],
  ['a part that is not known', `new RegExp(\`^${hole('name')}$\`);`, /built at run time/],
  ['a wrong claim', '// Linear: it looks so.\nconst A = /a+$/;', /linear time/],
])('reports %s', (_, text, report) => {
  expect(slowPatternsIn({ path: 'a.ts', text })).toEqual([expect.stringMatching(report)]);
});

it.each([
  'const A = /(?<!a)a+$/;',
  '// Short input: nine digits.\nconst A = /0+$/;',
  '// Linear: the name is one of ours.\nnew RegExp(name);',
])('accepts %j', (text) => {
  expect(slowPatternsIn({ path: 'a.ts', text })).toEqual([]);
});
