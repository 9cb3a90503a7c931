/** All that can go wrong. A seed draws from these with equal chances. */

import type { Fault } from '../operation.ts';
import { clockJump } from './clock.ts';
import { clone } from './clone.ts';
import { freeze, kill, powerLoss } from './crash.ts';
import { cutHost, cutLink, reset } from './cut.ts';
import { damagedFile, damagedRegistration } from './damage.ts';
import { fullDisk, hungDisk } from './disk.ts';
import { silentResolver } from './resolver.ts';

export const FAULTS = Object.entries<Fault>({
  clockJump,
  clone,
  cutHost,
  cutLink,
  damagedFile,
  damagedRegistration,
  freeze,
  fullDisk,
  hungDisk,
  kill,
  powerLoss,
  reset,
  silentResolver,
});
