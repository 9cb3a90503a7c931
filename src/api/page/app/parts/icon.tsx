/** Line icons on a grid of 16. They are decoration: a text always stands beside them. */

const RING = 'M8 1.75a6.25 6.25 0 1 0 0 12.5 6.25 6.25 0 0 0 0-12.5Z';

const PATHS = {
  federation:
    'M8 1.5a2 2 0 1 0 0 4 2 2 0 0 0 0-4ZM3.25 10a2 2 0 1 0 0 4 2 2 0 0 0 0-4Zm9.5 0a2 2 0 1 0 0 4 2 2 0 0 0 0-4ZM7 5.3l-2.8 4.9M9 5.3l2.8 4.9M5.25 12h5.5',
  services: 'M8 1.75 13.5 4.8v6.4L8 14.25 2.5 11.2V4.8ZM2.7 5 8 8l5.3-3M8 8v6',
  nodes: 'M2.25 2.75h11.5v4.25H2.25ZM2.25 9h11.5v4.25H2.25ZM4.75 4.9h.5M4.75 11.1h.5',
  keys: 'M5.5 2.5c-1.5 0-1.5 1-1.5 2.5S3.5 8 2.25 8C3.5 8 4 9.5 4 11s0 2.5 1.5 2.5m5-11c1.5 0 1.5 1 1.5 2.5s.5 3 1.75 3C12.5 8 12 9.5 12 11s0 2.5-1.5 2.5',
  intentions: 'M2.5 5h10.5M10.5 2.5 13 5l-2.5 2.5M13.5 11H3m2.5-2.5L3 11l2.5 2.5',
  config:
    'M2 4.5h6.5m3 0H14M2 11.5h2.5m3 0H14M10 3a1.5 1.5 0 1 0 0 3 1.5 1.5 0 0 0 0-3Zm-4 7a1.5 1.5 0 1 0 0 3 1.5 1.5 0 0 0 0-3Z',
  access: 'M8 1.75 13.25 3.5v4c0 3.2-2.2 5.6-5.25 6.75C4.95 13.1 2.75 10.7 2.75 7.5v-4Z',
  operate: 'M1.75 8h2.75l2-5 3 10 2-5h2.75',
  passing: `${RING}M5.4 8.2l1.8 1.8 3.4-3.8`,
  warning: 'M8 2 14.5 13.5h-13ZM8 6.5v3M8 11.5v.1',
  critical: `${RING}M5.9 5.9l4.2 4.2m0-4.2-4.2 4.2`,
  unknown: `${RING}M5.5 8h5`,
  info: `${RING}M8 7.5V11M8 5v.1`,
  search: 'M7 2.25a4.75 4.75 0 1 0 0 9.5 4.75 4.75 0 0 0 0-9.5Zm3.5 8.25 3.25 3.25',
  copy: 'M5.75 5.75h8v8h-8ZM10.25 3.5V2.25h-8v8H3.5',
  check: 'M3 8.5 6.5 12 13 4.5',
  close: 'M3.75 3.75l8.5 8.5m0-8.5-8.5 8.5',
  plus: 'M8 3v10M3 8h10',
  edit: 'M10.75 2.5l2.75 2.75-8 8-3.25.5.5-3.25Z',
  trash: 'M2.5 4.25h11M6 4V2.25h4V4M4 4.5l.5 9.25h7l.5-9.25',
  download: 'M8 2v8.5M4.5 7 8 10.5 11.5 7M2.5 13.5h11',
  upload: 'M8 11V2.5M4.5 6 8 2.5 11.5 6M2.5 13.5h11',
  folder: 'M1.75 3.25h4.5l1.5 1.75h6.5v7.75H1.75Z',
  file: 'M3.5 1.75h5.75l3.25 3.25v9.25h-9ZM9 2v3.25h3.25',
  lock: 'M3.25 7h9.5v6.75h-9.5ZM5.25 7V5a2.75 2.75 0 0 1 5.5 0v2',
  user: 'M8 2.25a2.75 2.75 0 1 0 0 5.5 2.75 2.75 0 0 0 0-5.5ZM2.75 13.75c.5-2.4 2.5-3.75 5.25-3.75s4.75 1.35 5.25 3.75',
  arrow: 'M2.5 8h11M9.5 4l4 4-4 4',
  chevron: 'M6 3.5 10.5 8 6 12.5',
  external: 'M9.5 2.5h4v4m0-4L7.5 8.5M11.5 9.5v4h-9v-9h4',
  refresh: 'M13.25 8A5.25 5.25 0 1 1 11.5 4.1L13.25 5.75m0-3.25v3.25H10',
  clock: `${RING}M8 4.75V8l2.25 1.5`,
  gateway: 'M3 13.75V7a5 5 0 0 1 10 0v6.75M1.5 13.75h13M6 13.5V8a2 2 0 0 1 4 0v5.5',
  star: 'M8 2l1.8 3.9 4.2.5-3.1 2.9.8 4.2L8 11.4l-3.7 2.1.8-4.2L2 6.4l4.2-.5Z',
  theme: `${RING}M8 2v12M8 5.5l3-2.5M8 9l5.3-4.2M8 12.5l6-4.7`,
} as const;

export type IconName = keyof typeof PATHS;

export function Icon({ name }: { readonly name: IconName }) {
  return (
    <svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}
