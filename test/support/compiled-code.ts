/** Finds out whether V8 accepts the compiled code with which a build starts its whole bundle. */

/** A script for Node's `--require`. It adds a line to the output of the program. */
export const COMPILED_CODE_SPY = `const vm = require('node:vm');
  vm.Script = class extends vm.Script {
    constructor(text, options) {
      super(text, options);
      console.log(options?.filename + ' rejected: ' + this.cachedDataRejected);
    }
  };`;

export function startedCompiled(output: string): boolean {
  return output.includes('mobius.cjs rejected: false\n');
}
