/** The built program loads the modules of a restore at the first call of this function. */

import * as loaded from './restore.ts';

export const restoreCode = () => loaded;
