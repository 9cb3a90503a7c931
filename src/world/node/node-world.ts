/** The real world: this machine's clock, random generator, sockets, files and programs. */

import { ENVIRONMENT_FILE } from '../../base/service-files.ts';
import type { Disk, Network, Programs, World } from '../world.ts';
import { nodeClock } from './clock.ts';
import type { WorkerSettings } from './direct/spreading.ts';
import { interfaces } from './interfaces.ts';
import { memoryLimits, nodeMemory } from './memory.ts';
import { createNodeRandom } from './random.ts';

/** `workers`: how the processes are started that let joined streams use more cores. */
export function createNodeWorld(workers?: WorkerSettings): World {
  let disk: Promise<Disk> | undefined;
  let raftDisk: Promise<Disk> | undefined;
  const isSupervised = process.env['MOBIUS_SUPERVISED'] === 'true';
  const isOfSystemd = isSupervised && process.env['INVOCATION_ID'] !== undefined;
  const environmentChange = isOfSystemd
    ? import('./environment-file.ts').then((file) => file.followEnvironmentFile(ENVIRONMENT_FILE))
    : undefined;
  return {
    clock: nodeClock,
    random: createNodeRandom(),
    network: loadedNetwork(workers),
    disk: loadedDisk(() => {
      disk ??= loadDisk();
      return disk;
    }),
    raftDisk: () => {
      raftDisk ??= import('./disk-threads.ts').then(({ startThreadDisk }) => startThreadDisk());
      const started = raftDisk;
      return loadedDisk(() => started);
    },
    keepDescriptors: async (listener) => {
      const { descriptors, readFileLimit } = await import('./descriptors.ts');
      await descriptors.keep(listener, readFileLimit);
    },
    outputs: async () => (await import('./outputs.ts')).nodeOutputs,
    programs: loadedPrograms(),
    children: async () => ({ start: (await import('./child-processes.ts')).startChildProcess }),
    hostCores: () => ({
      available: process.getBuiltinModule('node:os').availableParallelism(),
      memoryBytes: memoryLimits().totalBytes,
      wanted: process.env['MOBIUS_TRAFFIC_CORES'] ?? '',
    }),
    memory: async () => nodeMemory(),
    proxies: {
      http: variable('HTTP_PROXY'),
      https: variable('HTTPS_PROXY'),
      except: variable('NO_PROXY'),
    },
    vaultVariables: variablesWith('VAULT_'),
    awsVariables: variablesWith('AWS_'),
    homeDirectory: process.env['HOME'] ?? '',
    isSupervised,
    nextStart: async () => ({
      ...(await import('./own-program.ts')).nextStart(),
      ...(await (
        await environmentChange
      )?.()),
    }),
  };
}

async function loadDisk(): Promise<Disk> {
  const { nodeDisk } = await import('./disk.ts');
  if (process.platform !== 'win32') return nodeDisk;
  const { restrictToUser, withPrivateFiles } = await import('./windows-secrets.ts');
  return withPrivateFiles(nodeDisk, restrictToUser);
}

function variablesWith(prefix: string): Readonly<Record<string, string | undefined>> {
  return Object.fromEntries(
    Object.keys(process.env)
      .filter((name) => name.startsWith(prefix))
      .map((name) => [name, process.env[name]]),
  );
}

function variable(name: string): string {
  return process.env[name] || process.env[name.toLowerCase()] || '';
}

// Each of these loads its module on the first call: short commands spend most of their time on
// loading, and need hardly any of them.

function loadedDisk(disk: () => Promise<Disk>): Disk {
  return {
    open: async (...given) => (await disk()).open(...given),
    readFile: async (...given) => (await disk()).readFile(...given),
    writeFileAtomic: async (...given) => (await disk()).writeFileAtomic(...given),
    list: async (...given) => (await disk()).list(...given),
    makeDirectory: async (...given) => (await disk()).makeDirectory(...given),
    rename: async (...given) => (await disk()).rename(...given),
    remove: async (...given) => (await disk()).remove(...given),
    exists: async (...given) => (await disk()).exists(...given),
    inspect: async (...given) => (await disk()).inspect(...given),
    syncDirectory: async (...given) => (await disk()).syncDirectory(...given),
    space: async (...given) => (await disk()).space(...given),
  };
}

function loadedNetwork(workers: WorkerSettings | undefined): Network {
  let loaded: Network | undefined;
  let loading: Promise<Network> | undefined;
  const network = (): Promise<Network> => {
    loading ??= import('./network.ts').then(({ createNodeNetwork }) => {
      loaded = createNodeNetwork(workers);
      return loaded;
    });
    return loading;
  };
  return {
    listenTcp: async (...given) => (await network()).listenTcp(...given),
    listenApi: async (...given) => (await network()).listenApi(...given),
    connectTcp: async (...given) => (await network()).connectTcp(...given),
    listenUnix: async (...given) => (await network()).listenUnix(...given),
    connectUnix: async (...given) => (await network()).connectUnix(...given),
    sendUnixDatagrams: async (...given) => (await network()).sendUnixDatagrams(...given),
    bindUdp: async (...given) => (await network()).bindUdp(...given),
    tlsClient: async (...given) => (await network()).tlsClient(...given),
    tlsServer: async (...given) => (await network()).tlsServer(...given),
    http2Client: async (...given) => (await network()).http2Client(...given),
    http2Server: async (...given) => (await network()).http2Server(...given),
    join: (...given) => {
      if (loaded === undefined) throw new TypeError('these streams are not of this world');
      return loaded.join(...given);
    },
    workers: (cores) => loaded?.workers?.(cores),
    askUdp: async (...given) => (await network()).askUdp(...given),
    resolve: async (...given) => (await network()).resolve(...given),
    seesListener: async (at) => (await network()).seesListener(at),
    interfaces,
  };
}

function loadedPrograms(): Programs {
  return { run: async (request) => (await import('./programs.ts')).nodePrograms.run(request) };
}
