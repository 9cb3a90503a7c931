/**
 * Runs before each test file. A property that names no seed would draw one from the time, and a
 * commit would pass or fail by chance. `MOBIUS_PROPERTY_SEED=7` tries other values.
 */

import * as fc from 'fast-check';

fc.configureGlobal({ seed: Number(process.env['MOBIUS_PROPERTY_SEED'] || 1) });
