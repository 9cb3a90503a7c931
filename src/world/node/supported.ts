/** The systems and versions of Node that mobius runs on. */

const NODE_LEAST = [20, 20] as const;

/** The reason why a process of this kind cannot run here; `undefined` if it can. */
export function unsupported(
  { platform, version }: Pick<NodeJS.Process, 'platform' | 'version'>,
  kind: 'agent' | 'other',
): string | undefined {
  const [major = 0, minor = 0] = version.slice(1).split('.').map(Number);
  if (major < NODE_LEAST[0] || (major === NODE_LEAST[0] && minor < NODE_LEAST[1])) {
    return `mobius needs Node ${NODE_LEAST.join('.')} or later, and this is ${version}: install a newer one.`;
  }
  // Windows refuses to sync a folder, so a new file of the raft log would not be durable.
  if (platform === 'win32' && kind === 'agent') {
    return 'On Windows, an agent of mobius needs WSL: run this command there.';
  }
  return undefined;
}
