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
 * The feature level that introduced each feature which a supported node may lack. All code that serves only such nodes
 * names its row, in a condition or a comment. test/tidy/feature-gates.ts fails once every supported node has the
 * feature: delete the row then, together with that code.
 */
export const FEATURES = {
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
  /** A node sends the codes of its findings in a health check without `wantsCodes`. */
  unaskedCodes: 9,
  /** A survey has no `isInferred`. */
  unmarkedFiles: 9,
  /** A node bundles every plugin as strict, and warns if one replaces a lax plugin. */
  strictPlugins: 9,
  /** A remote daemon reports that a monitor cannot tell, whether or not the call has `TAKES_UNKNOWN`. */
  unaskedUnknown: 9,
  /** A client sends `force` with a change, whether or not the hello has `checksChanges`. */
  unaskedForce: 9,
  /** The bundled plugins have the parameters that accept an unsafe setting. */
  acceptingParameters: 9,
  /** The bundled sinks take notices, and have the parameters for a template and a client certificate. */
  pagerSinks: 9,
  /** A node cancels a start on request, and a coordinator stops a resource whose start was cancelled. */
  cancelledStarts: 9,
  /** `degradedBy` in the report of a monitor. */
  degradationCauses: 9,
  /** `doubt` in the outcome of an agent's call, and its mark in a result and in the operation history. */
  doubts: 9,
  /** `distrustedDevices` in a status report and in an observation. */
  distrustedDevices: 9,
  /** `failingSinks` in a status report. */
  failingSinks: 9,
  /** A coordinator retries failed starts, and keeps their records current. */
  retries: 9,
  /** A node keeps the list of problems, and tells its own. It does not ask for the `faults` of its peers. */
  problemList: 9,
  /** The cause `name` in the result of a preflight check on a remote node. */
  nameCauses: 9,
  /** A node serves the journal of a unit with the output of its resource. */
  journals: 9,
  /** A node has `ctx.network`, and its ip-address saves routes as objects. */
  networkCapability: 9,
  /** `renewsOnly` in the request for a health check. */
  bareRenewals: 9,
  /** A node writes the files and credentials of a resource, and keeps them from its agent. */
  ownedFiles: 9,
} as const;
