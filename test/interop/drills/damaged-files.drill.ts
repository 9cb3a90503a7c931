// Each file of each data directory with each kind of damage: the whole of what
// `simulation/backups/damaged-files.test.ts` runs a quarter of.

import { vi } from 'vitest';

vi.stubEnv('MOBIUS_DAMAGES', 'all');
await import('../../simulation/backups/damaged-files.test.ts');
