// The feature level of this release, and the level with which each feature came.

/**
 * A view operates at the lowest feature level of its members. Nodes drop messages with unknown members, so new ones
 * need a new level.
 */
export const FEATURE_LEVEL = 7;

/** The first feature level that has each. */
export const FEATURES = {
  /** A member terminates when it is told that it has survived its fence. An older one stays, and is probed again. */
  fenceSurvived: 2,

  heartbeatProbes: 3,
  announcedNodeList: 3,
  compression: 3,

  jsonMessages: 4,
  briefStates: 4,
  /** Older nodes do not know `more`, and persist the first entry of a batch separately. */
  batchedAppends: 4,

  /** The node list and key changes are in the replicated log. */
  roster: 5,
  /** Clients state their level, and ignore unknown members. */
  tolerantClients: 5,
  /** A node records its own kept state. */
  keptState: 5,
  /** Plugins have streams and the standard APIs. */
  standardApis: 5,
  dropIns: 5,
  /** Older nodes drop parts, so they get the datagram whole. */
  fragmentation: 5,
  /** The actions and vetoes of agents. */
  agentRequests: 5,
  trialPurpose: 5,
  linkReports: 5,
  /** An older coordinator does not record boots, which would leave the records stale. */
  bootRecords: 5,
  /** The fencer's newer messages, causes in fence records, and timing in the outcomes of devices. */
  fenceDetails: 5,

  /** Older nodes would show the records to read-only users, and let an older configuration replace them. */
  webTokens: 6,
  /** Plugins have all of today's `ctx`. */
  fullContext: 6,
  /** `advisesOverride` in a vote. */
  overrideAdvice: 6,
  /** Coordinators understand `tolerates`. */
  tolerantChanges: 6,
  /** With an older member the mode has no effect, because all members must reach the same verdict. */
  unfencedMode: 6,
  acls: 6,
  /** Nodes save and merge tickets, and end their leases. */
  tickets: 6,
  /** An older node would pass a reference to its agent as the password. */
  clusterSecrets: 6,
  /** An older node reports nothing, which would read as a good link. */
  carriers: 6,
  /** An older node would show the attribute, send alerts for it, and plan again at each change. */
  preflights: 6,
  activity: 6,
  stopVeto: 6,
  /** Renamed and deprecated parameters, `plugin-version`, and the purpose `active`. */
  pluginLifecycle: 6,
  serviceOutput: 6,
  readiness: 6,
  /** A node takes requests for its attributes, and a coordinator gives receipts. */
  attributeRequests: 6,
  availabilityRecord: 6,
  /** Older coordinators take each message for the whole list. */
  splitOperationLists: 6,
  twoNodeGrowth: 6,
  /** Below it, the lower id always has the first turn of a fence race. */
  swappedFenceTurns: 6,
  skippedInAnswers: 6,
  /** A member receives every operation, and refuses a configuration that older ones could not run. */
  sharedLimits: 6,
  /** Members obey the settings of model/records/activation.ts. */
  activations: 6,
  /** `isBusy` in the outcome of a device. */
  busyDevices: 6,
  remoteNodes: 6,
  /** A change of address, the replacement of a machine, and the growth of a two-node cluster. */
  liveRosterChanges: 6,
  /** Members can release a start record. */
  recordRelease: 6,
} as const;
