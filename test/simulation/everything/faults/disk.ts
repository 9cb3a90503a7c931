/** A disk is full, or stops answering. */

import { onHost } from './victim.ts';

export const fullDisk = onHost(({ host }) => ['has a full disk', host.fillDisk()]);

export const hungDisk = onHost(({ host }) => ['has a disk that hangs', host.hangDisk()]);
