/** The built program loads the engine for regular expressions at the first call of this function. */

import * as loaded from 're2js';

export const re2 = () => loaded;
