// The feature level of this release, and the levels with which it works.

/**
 * The feature level of this release. A view operates at the lowest level of its members. Nodes drop messages with
 * unknown fields, so a new field needs a new level.
 */
export const FEATURE_LEVEL = 9;

/** The level of the previous release. The datagrams of a node below it are dropped (node/network/older-peers.ts). */
export const MIN_MEMBER_LEVEL = 8;

/** The release that has `MIN_MEMBER_LEVEL`. */
export const PREVIOUS_RELEASE = "0.4.0";

/**
 * The feature level that introduced each feature. Levels up to `MIN_MEMBER_LEVEL` matter only for the control API,
 * where a client and a node of any two releases can meet: every member of a view has them.
 */
export const FEATURES = {
  /** Clients state their level, and ignore unknown members. */
  tolerantClients: 5,
  /** A node records its own kept state. */
  keptState: 5,
  dropIns: 5,
  trialPurpose: 5,

  /** `tolerates` and `acceptLoss` in a change. */
  tolerantChanges: 6,
  unfencedMode: 6,
  acls: 6,
  /** A node saves its tickets. */
  tickets: 6,
  /** `plugin-version`, and the purpose `active`. */
  pluginLifecycle: 6,
  serviceOutput: 6,
  /** `increment` in a request for an attribute. */
  attributeRequests: 6,
  /** Console tokens are in the CIB. */
  sharedTokens: 6,
  /** `release` and `operation` in a request for a cleanup. */
  cleanupOptions: 6,
  /** Agents have the whole `ctx` of plugin API 1, but for its optional members. */
  pluginContext: 6,
  /** A configuration can pin plugins. */
  pluginPins: 6,
  /** A complete list of pending operations shows that every member has responded. */
  pendingResponses: 6,

  /** A coordinator retries a failed fence from the other nodes. */
  fenceRetries: 7,
  /** A node counts votes by the rules in the log, and reports those of its file. */
  recordedQuorum: 7,
  /** A node records and obeys the traits of added plugins. */
  traits: 7,
  /** A node checks a service on request, and guards the proofs. */
  drills: 7,
  /** A coordinator guards the turn of `systole patch`, and alerts when it halts. */
  patchTurns: 7,

  /** `asksScripts` in a health check. */
  strayChecks: 8,
  /** `wantsCodes` in a health check. */
  machineCodes: 8,
  /** `code` in a query of events. */
  eventsByCode: 8,
  /** `plugin` in the events of a subscription. */
  pluginOfEvent: 8,
  /** The members of a survey that `withoutDetails` removes. */
  surveyDetails: 8,
  /** A coordinator ends a standby or a maintenance that has a lifetime, and a node runs a monitor on request. */
  lifetimes: 8,
  /** A node changes its log level on request. */
  logLevel: 8,
  /** `reload` in a request to an agent. */
  requestedReloads: 8,

  /** A node understands the notice that it is a copy of another machine. */
  copyNotices: 9,
  /** A coordinator maintains and obeys the records that bind a service to its data. */
  dataBindings: 9,
  /** A coordinator counts the fences that a resource causes, and ends their loop. */
  fenceLoops: 9,
  /** `wasUnmanaged` in the order to clear a history. */
  resumedProbes: 9,
  /** A coordinator waits for a node that has sent a crash notice, whose next process may take over the watchdog. */
  crashGrace: 9,
} as const;
