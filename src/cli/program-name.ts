/** How this program was started, so that suggested commands can be copied and run. */

import { basename, dirname, relative } from 'node:path';
import { commandLine, programCommand } from '../base/shell/command.ts';

const NAME = 'mobius';

/** `mobius`, `npx mobius` or `node dist/main.js`; `script` is the path that Node runs. */
export function programName(script: string, folder: string): string {
  if (basename(script) !== NAME) {
    const near = relative(folder, script);
    // Node would take a path that begins with a hyphen for an option.
    return commandLine(programCommand('node', /^(\.\.|-)/.test(near) ? script : near));
  }
  return dirname(script).endsWith('node_modules/.bin') ? `npx ${NAME}` : NAME;
}
