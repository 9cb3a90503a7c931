/** Starts the inspector's page with running processes, or a recording, as its source. */

import { render } from 'preact';
import { App } from './app.tsx';
import { liveSource } from './live-source.ts';
import { recordedSource } from './recorded-source.ts';

document.documentElement.dataset['theme'] =
  new URLSearchParams(location.search).get('theme') ??
  localStorage.getItem('theme') ??
  (matchMedia('(prefers-color-scheme: dark)').matches ? 'dark' : 'light');
const page = document.getElementById('page') ?? document.body;
if (page.dataset['source'] === 'recording') {
  recordedSource().then(
    (source) => render(<App source={source} />, page),
    (error: unknown) =>
      render(<p class="empty">The recording did not load: {String(error)}</p>, page),
  );
} else render(<App source={liveSource(location.href)} />, page);
