import type { PageSettings } from '../../settings.ts';

export const settings: PageSettings = JSON.parse(
  document.querySelector('meta[name="settings"]')?.getAttribute('content') ?? '{}',
);
