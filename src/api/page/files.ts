/** A placeholder for the files of the web page. The build replaces it with the real ones. */

export interface PageFiles {
  /** The HTML of every view. The server puts the agent's settings in place of `<!--SETTINGS-->`. */
  readonly index: string;
  /** By path below the page's own: the content, compressed with gzip, in base64. */
  readonly packed: Readonly<Record<string, string>>;
}

export function pageFiles(): PageFiles {
  const index = `<!doctype html><meta charset="utf-8"><title>mobius</title>
<p>The page is made by the build: <code>npm run build</code>, then run <code>dist/main.js</code>.`;
  return { index, packed: {} };
}
