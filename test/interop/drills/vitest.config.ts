import { defineConfig } from 'vitest/config';
import interop from '../vitest.config.ts';

// Drills need more time or larger peers than CI has. They run before a release.
export default defineConfig({
  test: { ...interop.test, include: ['test/interop/drills/*.drill.ts'], testTimeout: 900_000 },
});
