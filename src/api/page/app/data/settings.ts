import type { PageSettings } from '../../settings.ts';

export const settings: PageSettings = JSON.parse(
  document.querySelector('meta[name="settings"]')?.getAttribute('content') ?? '{}',
);

/** The path of the page as the browser sees it: a proxy may serve the agent below a path. */
export const pagePath = new URL(document.baseURI).pathname;

/** The path below which a proxy serves the agent, such as `/consul`; else empty. */
export const proxyPath = pagePath.endsWith(settings.path)
  ? pagePath.slice(0, -settings.path.length)
  : '';

// The agent has written a relative base, which must not follow the address from view to view.
document.querySelector('base')?.setAttribute('href', pagePath);
