/** Runs the garbage collector, so that it does not fall into a measurement by chance. */

import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

setFlagsFromString('--expose-gc');

/** A `minor` run is quick, and frees only young objects. */
export const collectGarbage: (options?: { type: 'minor' }) => void = runInNewContext('gc');
