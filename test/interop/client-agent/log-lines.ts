// Errors that a real Consul may log in these tests, and why.

const EXPLAINED: readonly (readonly [why: string, line: RegExp])[] = [
  ['asked before it knew a server', /No known Consul servers|No servers available/],
  ['asked before there was a leader', /No cluster leader/],
  ['the tests ask for what is refused', /Request error: .*(force-leave|keyring|session\/renew)/],
  ['joined before the others listened', /couldn't join|Join cluster failed|Failed to join/],
  ['the check of a test fails on purpose', /Check (is now critical|missed TTL|.*failing)/],
  ['the tests ask for the keys of a pool that has none', /Keyring is empty/],
  ['after a restored snapshot a leader has no log for those behind it', /failed to get log/],
  ['our agents reset the stream of a query whose asker is gone', /cannot decode.*connection reset/],
  ['on a busy machine an agent answers a probe too late', /Failed fallback ping: .*i\/o timeout/],
  ['its own warning about script checks', /enable-script-checks/],
  ['ends a connection that was still in use when all were stopped', /use of closed network/],
];

/** Lines with errors, or with unknown methods, that are not in the list. */
export function unexplained(lines: readonly string[]): readonly string[] {
  return lines.filter(
    (line) =>
      /\[ERROR\]|can't find (method|service)/.test(line) &&
      !EXPLAINED.some(([, explained]) => explained.test(line)),
  );
}
