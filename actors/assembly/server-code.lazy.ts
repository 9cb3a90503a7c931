/** The built program loads the modules of a server at the first call of this function. */

import * as loaded from './server-code.ts';

export const serverCode = () => loaded;
