/** The built program loads the dialer of a sidecar at the first call of this function. */

import * as loaded from './stdio-call.ts';

export const stdioCallCode = () => loaded;
