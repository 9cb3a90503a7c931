/** What the rules about owners allow on purpose, each with its reason. */

type Reasons = Readonly<Record<string, string>>;

const PART_OF_PATHS =
  'the charts of paths, admission, tunnels and lanes are parts of one gateway, and their actions ' +
  'send on its connections and close them';

/** Values that several actors change, by the name of their class or variable. */
export const SHARED_VALUES: Reasons = {
  // Services that all actors call. What they change is their own bookkeeping.
  RpcForwarder: 'it makes calls for all actors; a call leaves nothing that another actor reads',
  RpcPool: 'it holds the connections of all calls; one that is closed is dialed again by the next',
  Store: 'readers only register their watches; rows are written by the state machine alone',
  StaleWaits: 'as with the watches of the store, each blocking query only registers itself',
  ChangeLog: 'one actor adds changes; the endpoints only register to wait for the next one',
  Capture:
    'like the log, it queues records from the state machine and from observers; one actor stores them',
  AuditStream:
    'like the log, it queues lines from the listeners and endpoints; one actor stores them',
  AgentCache:
    'it caches answers of servers; these files only close the cache of their own listener or request',
  AmendedStore:
    'each of its three layers has one writer: the watch of the group, of the peers, or of the primary',
  ClockCheck: 'it caches the times that the other voters have told; an old survey is made again',
  Allowance: 'it counts the requests of all ways into a server against one limit',
  UnfinishedMessages: 'it counts the bytes of all answers that are arriving against one limit',
  LongResponses: 'it counts the responses of one connection, and the link of a site has none',
  createPeerPort: 'the server port and its pool of connections only hand it new connections',
  PeoplePort:
    'the server port only hands it new connections, and the HTTP listener opens and closes it',
  byNumber: 'it is the table behind the handles in events; each entry is written once',
  tables: 'it finds the open questions of each asker, such as a bus; each entry is written once',
  keptTemplates: 'it caches compiled templates; one that is missing is compiled again, to the same',
  // Reports in which each writer has entries of its own.
  Warnings:
    'each actor sets the warnings under its own name, and that wakes nobody; they are read for the ' +
    'status and its checks, before the status tries a disk again, and for the plan of a consent to a revert',
  LineCounts:
    'like metrics, links, tunnels and backups only add their bytes, which are read as gauges',
  CallRecorder:
    'like the log, it queues the records of the connections of one gateway, and its agent stores them',
  RecordedCall: 'each one counts the bytes of one connection, which only that connection adds to',
  // Not shared: the analysis tells objects apart only by their class.
  Fsm: 'a repair and a restore each fill a second one; only the actor fsm changes that of the server',
  FailingHops: 'a gateway, a sidecar, the links of sites and their port each have their own',
  CallSession:
    'each belongs to one shared connection; the analysis takes it for the carrier of any stream',
  ChoiceSet: 'each followed list has its own, which only that list changes',
  MeteredCall:
    'each one counts a single request, and only the conversation of that request changes it',
  PeerLink: 'each stream has one holder at a time, which closes it or hands it on in a message',
  outagesOf: 'each sidecar has its own; the gateway only uses the same kind of HTTP client',
  Transaction: 'each one lives within a single write or trial write of the store',
  encoderTable: 'it is a buffer that each synchronous call of the LZW encoder overwrites',
  // The live objects of a gateway's tunnels, which its charts know only by their numbers.
  Tunnel: PART_OF_PATHS,
  TunnelSession: PART_OF_PATHS,
  TunnelStream: PART_OF_PATHS,
  Subflow: 'it belongs to one TunnelSession, and is closed by whatever closes that',
  FrameSender:
    'it belongs to one TunnelSession, and sends its last resets for whatever closes that',
  ResumableStreams: PART_OF_PATHS,
  WindowBudget: PART_OF_PATHS,
  LaneEnd: PART_OF_PATHS,
  TunnelTable: PART_OF_PATHS,
  Announcements: PART_OF_PATHS,
};

/** Values through which one actor waits for another. */
export const LOCKS: Reasons = {
  NEXT_VERIFICATIONS: 'reads share the answer of one check of leadership; none keeps another out',
  CALLERS: 'requests share the result of one long read; none keeps another out',
  FlightRecorder: 'readers wait until its latest lines are on the disk; none keeps another out',
  AgentHttp:
    'it is an HTTP client of which each user has its own; its requests wait for connections',
};

/** State of periodic duties outside their charts, as `file: name`. */
export const CLOSURE_STATE: Reasons = {
  'actors/leader/login-recheck.ts: opened':
    'it caches the clients of providers, which hold secrets; one that is missing is opened again',
  'actors/server/change-log.ts: new Comparison':
    'it holds the last state of every item that is compared, which is too large to copy or show each second',
};
