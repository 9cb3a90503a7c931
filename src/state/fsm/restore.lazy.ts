/** The built program loads the code that reads a snapshot's state at the first call of these functions. */

import * as restore from './restore.ts';
import * as rewrite from './rewrite.ts';

export const restoreCode = () => restore;
export const rewriteCode = () => rewrite;
