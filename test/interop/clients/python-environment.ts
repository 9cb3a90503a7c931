/** The environment in which Consul's clients for Python run. */

/**
 * Debian's client prefers `CONSUL_HTTP_ADDR` to its arguments. With the variables of a developer's
 * shell, it would write to that developer's own agent.
 */
export function createPythonEnvironment(packages: string, address: string): NodeJS.ProcessEnv {
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith('CONSUL_'));
  return {
    ...Object.fromEntries(inherited),
    CONSUL_HTTP_ADDR: `${address}:8500`,
    PYTHONPATH: packages,
  };
}
