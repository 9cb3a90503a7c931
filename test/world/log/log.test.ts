/** A log line stays short, whatever a name or an error in it quotes. */

import { expect, it } from 'vitest';
import { loggedError } from '../../../src/world/log/line.ts';
import { createMemoryLog } from '../../../src/world/log/log.ts';

it('shortens the text, the fields and the errors of a line, but not an output of 4 KiB', () => {
  const [long, output] = ['a'.repeat(400_000), 'o'.repeat(4_096)];
  const short = `${'a'.repeat(4_608)}… (400000 characters)`;
  const log = createMemoryLog();
  log.child('checks').warn(long, { check: long, output, port: 80 });
  expect(log.lines).toMatchObject([{ text: short, fields: { check: short, output, port: 80 } }]);
  expect(loggedError(new Error(long))).toBe(short);
});
