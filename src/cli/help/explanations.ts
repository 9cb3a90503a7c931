/** What the main commands say about themselves in their help: paragraphs of at most 78 columns. */
export const EXPLANATIONS: Readonly<Record<string, string>> = {
  start: `
Without flags, runs one server on loopback, without access control, to try
things. It cannot join a federation later.

With -wan-address, begins a federation: the server has a mesh gateway, TLS, a
gossip key and ACLs, and writes a token with all rights to management.token
in its data directory. Other datacenters must reach that one TCP port.

With -join, the host joins as what its invitation names: a new datacenter, a
server or a client agent. "mobius federation invite" prints an invitation.

It runs until Ctrl-C. The node remembers its names and addresses, so "mobius
start" with the same data directory starts it again.`,

  agent: `
Takes Consul's configuration files and flags. Use it if you manage
certificates and tokens yourself, or come from Consul; "mobius start" needs no
configuration.

TLS, the gossip key and ACLs are off until you set them. "mobius validate"
checks the files, and -plan prints each setting with its source.`,

  demo: `
Each datacenter gets a server, a gateway and a few services, one of which
calls the next datacenter through the mesh. Open the web page that is printed.

Type the number of a datacenter and Enter to stop its gateway, or to start it
again. Ctrl-C stops all processes and removes their files.`,

  'federation invite': `
Run it beside a node of "mobius start", and give the output to the new host
as "mobius start -join=INVITATION". NAME is a new datacenter, unless -server
or -client makes it a node.

An invitation works once, for that name. Keep it as secret as a management
token: an invited datacenter or server can read every token.`,

  'federation status': `
Shows the servers, gateways, links, replication and certificates of each
datacenter. Faults come first, the worst at the top, each with what to do.

The token needs operator = "read". To find where a broken link fails, run
"mobius federation explain FROM TO".`,

  'federation explain': `
Opens new connections in both directions, prints each hop, and ends with one
cause and one remedy. Apply the remedy and run it again: of several faults,
it names the one to mend first.

A datacenter that has never joined knows no token. Run the command on one of
its servers, with the token of acl.tokens.agent_recovery.`,

  'federation promote': `
Prints its plan and asks. Writes of config entries and ACLs wait for at most
15 s while the new primary takes over. No file is edited, and nothing is
restarted.

Use -force only if the primary is lost: what the new one has not replicated
is then lost too.`,

  'federation remove': `
Prints its plan and asks. The datacenter may be alive or dead, but must not
be the primary. All others then ignore its gossip and refuse its calls.

It still knows the gossip key and all global tokens. The plan says how to end
each secret. "mobius federation admit" lets it join again.`,

  'snapshot save': `
A snapshot has the whole state of one datacenter, with all tokens and the keys
of its certificate authorities. Keep it secret. The token needs acl = "write".

To rebuild a node of "mobius start" on a new host, you also need its data
directory, without raft and serf.`,

  'snapshot restore': `
Replaces the state of the datacenter on all its servers. After a restore in
the primary, the secondaries go back to its config entries and ACLs too.

Tokens that were created after the snapshot are lost, also those of hosts and
datacenters that were invited since.`,

  'connect gateway': `
Forwards the connections of servers and services between datacenters, by the
server name in their TLS handshake. It decrypts nothing.

Run it beside an agent that you have configured yourself. "mobius start
-wan-address" has a gateway of its own.`,

  'connect proxy': `
Encrypts the TCP connections of a service, and accepts only the callers that
intentions allow. Routes and intentions by HTTP path need an Envoy.

With -sidecar-for, all settings come from the registration of the service.
With -service and -upstream, a program that is not registered calls others.`,

  validate: `
Says whether an agent would start with these files. Certificates that do not
exist on this host cause only a warning.

With -plan it also prints each setting with its source, its effect, and
whether a change needs a restart. "mobius agent -plan" does that for a whole
command line.`,

  lock: `
Waits for the lock at a key prefix, runs the program, and releases the lock.
Locks are shared with "consul lock".

If the lock is lost, the program gets SIGTERM, and SIGKILL five seconds later.
With -child-exit-code, the command exits with 2 if the program fails.`,

  exec: `
A node allows it with disable_remote_exec = false. The program then runs as
the user of the agent, for every caller that may write keys and fire events.
Agents of Consul and of mobius run each other's programs.

With - as the program, a script is read from standard input.`,

  debug: `
Writes settings, members, host data, metrics and logs of an agent into one
archive. Tokens and gossip keys are hidden in it; addresses, names and log
lines are not.`,

  completion: `
With -install, adds completion to those startup files of bash, zsh and fish
that exist. With the name of a shell, prints the line for its startup file.`,
};
