/** Packs the executable with its licences: as a tarball, and as a Debian package. */

import { execFileSync } from 'node:child_process';
import {
  copyFileSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { MOBIUS_VERSION } from '../../src/base/version.ts';
import { addFile, TAR } from '../oci.ts';
import type { DebianIdentity } from './debian-identity.ts';
import { ROOT } from './executable.ts';
import type { Architecture } from './node-binary.ts';

export interface Release {
  readonly executable: string;
  readonly licences: string;
  /** The CycloneDX list. */
  readonly contents: string;
  /** The page mobius(1), in roff. */
  readonly manPage: string;
  readonly identity: DebianIdentity;
}

const DEBIAN_ARCHITECTURES = { x64: 'amd64', arm64: 'arm64' } as const;
const DOCUMENTS = 'usr/share/doc/mobius';

/** Debian's rules want the common licences named here, and not quoted. */
const COPYRIGHT = `Copyright 2026 The mobius authors

mobius is under the Mozilla Public License 2.0: see /usr/share/common-licenses/MPL-2.0.

The program contains Node.js and npm packages. LICENSES.txt in this directory has
their copyright notices and licences.
`;

const OVERRIDES = `# The program is Node's own binary with mobius added. contents.cdx.json lists its libraries.
mobius: embedded-library *
# Node ships it with its symbols, and it is not changed otherwise.
mobius: unstripped-binary-or-object *
`;

/** Each shell passes its line to the program, which completes it from its own commands. */
const COMPLETIONS = {
  'bash-completion/completions/mobius': 'complete -o default -C /usr/bin/mobius mobius\n',
  'zsh/vendor-completions/_mobius': `#compdef mobius
compadd -- $(COMP_LINE="\${words[1,CURRENT]}" /usr/bin/mobius) || _files
`,
  'fish/vendor_completions.d/mobius.fish':
    "complete -c mobius -a '(env COMP_LINE=(commandline -cp) /usr/bin/mobius)'\n",
};

/** The alert rules, the dashboard and the job for Prometheus. */
function addMonitoring(root: string, directory: string): void {
  const source = join(ROOT, 'deploy/monitoring');
  for (const name of readdirSync(source)) {
    addFile(root, `${directory}/${name}`, readFileSync(join(source, name), 'utf8'));
  }
}

/** Returns `file`. */
export function writeTarball(release: Release, work: string, file: string): string {
  const name = `mobius-${MOBIUS_VERSION}`;
  const root = join(work, name);
  addFile(root, 'LICENSES.txt', release.licences);
  addFile(root, 'contents.cdx.json', release.contents);
  addFile(root, 'mobius.1', release.manPage);
  addMonitoring(root, 'monitoring');
  copyFileSync(release.executable, join(root, 'mobius'));
  const flags = ['--owner=0', '--group=0', '--gzip', `--file=${file}`, `--directory=${work}`];
  execFileSync('tar', [...TAR, ...flags, name]);
  return file;
}

/**
 * Returns the path of the package. It has no scripts, so installing, upgrading or purging it never
 * restarts a server and never touches a data directory.
 */
export function writeDebianPackage(
  release: Release,
  architecture: Architecture,
  work: string,
  out: string,
): string {
  const root = join(work, 'debian');
  const debian = DEBIAN_ARCHITECTURES[architecture];
  mkdirSync(join(root, 'usr/bin'), { recursive: true });
  copyFileSync(release.executable, join(root, 'usr/bin/mobius'));
  addFile(root, `${DOCUMENTS}/copyright`, COPYRIGHT);
  addFile(root, `${DOCUMENTS}/LICENSES.txt`, release.licences);
  addFile(root, 'usr/share/lintian/overrides/mobius', OVERRIDES);
  addFile(root, `${DOCUMENTS}/contents.cdx.json`, release.contents);
  const changes = gzipSync(changelog(release.identity), { level: 9 });
  writeFileSync(join(root, DOCUMENTS, 'changelog.gz'), changes);
  mkdirSync(join(root, 'usr/share/man/man1'), { recursive: true });
  writeFileSync(
    join(root, 'usr/share/man/man1/mobius.1.gz'),
    gzipSync(release.manPage, { level: 9 }),
  );
  for (const [path, text] of Object.entries(COMPLETIONS)) addFile(root, `usr/share/${path}`, text);
  addMonitoring(root, 'usr/share/mobius/monitoring');
  addFile(root, 'DEBIAN/control', control(release, debian));
  const file = join(out, `mobius_${MOBIUS_VERSION}_${debian}.deb`);
  execFileSync('dpkg-deb', ['--root-owner-group', '-Zgzip', '-z6', '--build', root, file]);
  return file;
}

function control({ identity, executable }: Release, architecture: string): string {
  return `Package: mobius
Version: ${identity.version}
Architecture: ${architecture}
Maintainer: ${identity.maintainer}
Installed-Size: ${Math.ceil(statSync(executable).size / 1024)}
Depends: libc6 (>= 2.28), libstdc++6, libgcc-s1, libatomic1
Section: net
Priority: optional
Description: service catalog and mesh across datacenters
 mobius lets programs in different datacenters find and call each other through
 one TLS port of a gateway. It is compatible with the protocols, the HTTP API
 and the command line of Consul.
`;
}

function changelog({ version, maintainer }: DebianIdentity): string {
  const date = new Date().toUTCString().replace('GMT', '+0000');
  return `mobius (${version}) unstable; urgency=medium

  * Release ${MOBIUS_VERSION}. The git history lists the changes.

 -- ${maintainer}  ${date}
`;
}
