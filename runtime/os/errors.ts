// Error codes, exit codes and the error class for expected failures. Bugs are assertions instead: see kernel/assert.ts.

import { joinLines } from "../model/one-line.ts";

/** Exit codes by error category. They follow sysexits.h, so that systemd and scripts understand them. */
export const EXIT = {
  ok: 0,
  failed: 1,
  usage: 64,
  data: 65,
  unavailable: 69,
  /** A node that exits with this code stopped abruptly, and its peers fence it. */
  bug: 70,
  system: 71,
  cannotCreate: 73,
  io: 74,
  inUse: 75,
  permission: 77,
  config: 78,
} as const;

export type ExitCode = (typeof EXIT)[keyof typeof EXIT];
export type ErrorCategory = Exclude<keyof typeof EXIT, "ok">;

/** Some commands report a code in a second category; scripts may depend on either exit code. */
type ErrorEntry = readonly [category: ErrorCategory, meaning: string, secondCategory?: ErrorCategory];

export const ERROR_CODES = {
  // Node configuration and start-up
  "config-unreadable": ["config", "The node's configuration file cannot be read."],
  "config-not-json": ["config", "The node's configuration file is not valid JSON."],
  "config-unknown-key": ["config", "The node's configuration has an unknown key."],
  "config-invalid": ["config", "A value in the node's configuration is invalid."],
  "config-two-transports": ["config", "The node's configuration names more than one transport."],
  "config-lossy": ["config", "The node's configuration could lose data in a split brain."],
  watchdog: ["system", "The watchdog device is missing or unusable."],
  "key-unreadable": ["config", "A key file cannot be read."],
  "key-invalid": ["config", "A key file has the wrong format."],
  "key-permissions": ["permission", "Other users can read the cluster key."],
  "key-exists": ["cannotCreate", "The key file already exists."],
  "key-unwritable": ["cannotCreate", "The key file cannot be written."],
  "already-running": ["inUse", "Another process uses the state directory or the control socket."],
  "other-cluster": ["inUse", "Another cluster manager is active, or the backup is from another cluster.", "failed"],
  "port-used": ["inUse", "The port is in use."],
  "port-permission": ["permission", "Binding the port needs more privileges."],
  "address-missing": ["config", "This machine does not have the configured address."],
  "socket-failed": ["system", "A network socket cannot be opened."],
  "socket-path": ["cannotCreate", "The control socket cannot be created at its path."],
  "pulse-failed": ["system", "The network thread did not start."],
  // Files, store and backups
  "directory-unwritable": ["cannotCreate", "A directory cannot be created or written to."],
  "directory-permission": ["permission", "Access to a directory is denied."],
  "file-exists": ["cannotCreate", "The file already exists and was not overwritten.", "failed"],
  "file-unreadable": ["failed", "An input file cannot be read."],
  "file-unwritable": ["cannotCreate", "An output file cannot be written.", "failed"],
  "disk-full": ["io", "The state disk is full."],
  "disk-read-only": ["io", "The state disk is read-only."],
  "disk-failed": ["io", "The state disk reported an I/O error."],
  "store-damaged": ["io", "Stored state is corrupt."],
  "store-version": ["data", "The store was written by a newer release."],
  "store-not-empty": ["cannotCreate", "A restore would replace existing state."],
  "nothing-stored": ["failed", "The node has no configuration to back up yet."],
  "backup-exists": ["cannotCreate", "The backup file already exists."],
  "backup-unwritable": ["cannotCreate", "The backup file cannot be written."],
  "backup-unreadable": ["data", "The backup file cannot be read."],
  "backup-invalid": ["data", "The file is not a backup, or is corrupt."],
  "backup-version": ["data", "The backup was written by a newer release."],
  // Control API
  "not-running": ["unavailable", "No node is running on this machine."],
  "no-answer": ["unavailable", "The node did not respond in time."],
  "connection-lost": ["unavailable", "The connection to the node was closed."],
  "socket-permission": ["permission", "This user may not open the control socket."],
  "not-allowed": ["permission", "This user may not perform the operation."],
  "api-version": ["unavailable", "Client and node have incompatible control API versions."],
  "node-too-old": ["unavailable", "A node runs a release that lacks this feature.", "failed"],
  "request-invalid": ["usage", "The request or one of its arguments is invalid."],
  "request-unknown": ["usage", "The control API has no such method."],
  "request-too-large": ["data", "The request exceeds a size or time limit."],
  "reply-invalid": ["unavailable", "The node's response cannot be parsed."],
  "too-many-clients": ["unavailable", "The node has reached its connection limit."],
  "too-many-requests": ["unavailable", "The client has reached its request limit."],
  "internal-error": ["bug", "The node hit a bug while handling the request."],
  "needs-process": ["usage", "The node does not run this call of a Pacemaker tool. The caller runs it in a process."],
  stopping: ["unavailable", "The node is shutting down and accepts no new requests."],
  // Web console
  "tls-required": ["usage", "The console listens on an address other than loopback only with a certificate."],
  "foreign-origin": ["permission", "The request names another host, or comes from another web site."],
  "login-required": ["permission", "The browser is not logged in."],
  "session-ended": ["permission", "The console does not know the browser's session."],
  "token-invalid": ["permission", "The console does not know the token."],
  "token-expired": ["permission", "The token has expired."],
  "token-revoked": ["permission", "The token of the session was revoked."],
  "too-many-logins": ["permission", "Too many logins have failed within a minute."],
  // Arguments and confirmation
  usage: ["usage", "An argument is missing or invalid.", "failed"],
  "invalid-date": ["usage", "A date cannot be parsed."],
  "invalid-duration": ["usage", "A duration cannot be parsed."],
  "not-found": ["failed", "The named object does not exist."],
  ambiguous: ["failed", "The name matches several objects."],
  "not-confirmed": ["failed", "The operation was not confirmed."],
  // Edits of the configuration
  id: ["failed", "The name is not a valid id."],
  exists: ["failed", "The object or its id already exists."],
  twice: ["failed", "A name is given twice."],
  same: ["failed", "A constraint has the same resource on both sides."],
  circle: ["failed", "The change would create a cycle of order constraints."],
  rule: ["failed", "The rule of a constraint is invalid."],
  level: ["failed", "The fencing level is not a positive number."],
  operation: ["failed", "The operation definition is invalid."],
  needed: ["failed", "Other parts of the configuration depend on the object."],
  "not-a-group": ["failed", "The resource is not a group."],
  "not-a-member": ["failed", "A group can contain only primitives."],
  "not-primitive": ["failed", "The operation needs a primitive resource."],
  "not-promotable": ["failed", "The resource or its agent cannot be promoted."],
  taken: ["failed", "The resource already belongs to a group or clone."],
  member: ["failed", "The operation does not apply to a group member."],
  "no-group": ["failed", "The resource is not in a group."],
  cloned: ["failed", "The group is cloned."],
  "no-clone": ["failed", "The resource is not cloned."],
  overlap: ["failed", "A later change conflicts with the change to undo."],
  protected: ["failed", "The change touches data that only the cluster may write."],
  "bad-edit": ["failed", "An edit is malformed or does not apply to the CIB."],
  // Refusals by the cluster
  refused: ["failed", "The cluster refused the request with a code that this release does not know."],
  "bad-id": ["failed", "The request id is invalid."],
  "bad-value": ["failed", "A value in the request is invalid."],
  stale: ["failed", "The configuration changed concurrently."],
  busy: ["failed", "Too many requests are pending."],
  unavailable: ["failed", "The cluster has not formed a view, so the change was not submitted."],
  unknown: ["unavailable", "It is unknown whether the change was committed."],
  "no-quorum": ["failed", "The partition has no quorum.", "unavailable"],
  "no-coordinator": ["failed", "The cluster has no coordinator yet."],
  "coordinator-changed": ["failed", "The coordinator changed during the request; it may have taken effect."],
  "no-such-incident": ["failed", "The event history of the reachable nodes has no such incident."],
  "no-such-node": ["failed", "The cluster does not know the node."],
  "no-such-resource": ["failed", "The cluster does not know the resource."],
  "not-member": ["failed", "The node is not online."],
  "not-here": ["failed", "The resource is unknown or not yet probed on that node."],
  "node-is-up": ["failed", "The node is online, so it cannot be confirmed as down."],
  "fence-failed": ["failed", "Fencing failed."],
  "members-refused": ["failed", "The membership or key change was refused or is incomplete."],
  "quorum-loss": ["failed", "Stopping the node would cost the cluster its quorum."],
  unmanaged: ["failed", "The resource is unmanaged or in maintenance."],
  running: ["failed", "The operation needs a stopped resource."],
  stopped: ["failed", "The operation needs a running or enabled resource."],
  "reload-failed": ["failed", "The resource could not be reloaded."],
  vetoed: ["failed", "An agent vetoed the operation."],
  "veto-unknown": ["unavailable", "An agent could not be asked for its veto."],
  "agent-refused": ["failed", "The agent reported an error."],
  "agent-unknown": ["failed", "The agent returned no result.", "unavailable"],
  timeout: ["failed", "The agent or its node did not respond in time.", "unavailable"],
  interrupted: ["failed", "The operation or agent call was cancelled.", "unavailable"],
  // Waiting for a result
  held: ["failed", "The cluster settled without reaching the requested state."],
  "still-working": ["unavailable", "Waiting ended while the cluster was still working."],
  "still-starting": ["unavailable", "Waiting ended while resources were still starting."],
  "still-stopping": ["unavailable", "Waiting ended while resources were still stopping."],
  "still-moving": ["unavailable", "Waiting ended while resources were still moving."],
  "nodes-missing": ["unavailable", "Some nodes did not come online in time."],
  // Checks that print their own report
  "not-ready": ["failed", "Some node cannot be fenced."],
  "not-survived": ["failed", "The cluster would not survive the loss of some node."],
  "not-told": ["failed", "A test alert was not delivered."],
  findings: ["failed", "The health check found problems."],
  "docs-stale": ["failed", "The generated pages are out of date."],
  // Documents
  invalid: ["data", "The configuration is invalid.", "failed"],
  "not-a-cib": ["data", "The document is not a CIB."],
  "too-large": ["data", "The document exceeds a size limit.", "failed"],
  "packed-unreadable": ["data", "The compressed file is corrupt."],
  "unknown-encoding": ["data", "The file has an unsupported encoding."],
  "not-utf8": ["data", "The file is not valid UTF-8."],
  "xml-malformed": ["data", "The XML is not well-formed."],
  "xml-doctype": ["data", "The XML has a DOCTYPE, which is not accepted."],
  "xml-too-deep": ["data", "The XML is nested too deeply."],
  "xml-too-large": ["data", "The XML exceeds a size limit."],
  "xml-reserved-name": ["data", "The XML uses a reserved name."],
  "secrets-missing": ["data", "The document has redacted values in place of secrets."],
  "unknown-node": ["data", "The CIB has no such node."],
  "bad-index": ["data", "The index of simulation cases is invalid."],
  "unknown-family": ["failed", "The index has no such family of simulation cases."],
  "import-unknown": ["data", "The file to import has an unknown format."],
  "import-invalid": ["data", "The file to import has a syntax error."],
  "import-incomplete": ["data", "The file to import lacks required settings."],
  "import-transport": ["data", "The chosen transport does not fit the file to import."],
  // CIB validation: the code of the first problem
  "unknown-schema": ["data", "The CIB names an unknown schema.", "failed"],
  "unknown-element": ["data", "An element is unknown.", "failed"],
  "misplaced-element": ["data", "An element is not allowed at its position.", "failed"],
  "repeated-element": ["data", "An element may occur only once.", "failed"],
  empty: ["data", "An element lacks required children.", "failed"],
  "unknown-attribute": ["data", "An attribute is unknown.", "failed"],
  "missing-attribute": ["data", "A required attribute is missing.", "failed"],
  "missing-value": ["data", "A rule expression lacks its value.", "failed"],
  "invalid-value": ["data", "An attribute has an invalid value."],
  "invalid-option": ["data", "An option has an invalid value.", "failed"],
  incomplete: ["data", "Attributes are missing or exclude each other.", "failed"],
  "too-long": ["data", "A value is too long.", "failed"],
  "duplicate-id": ["data", "Two elements have the same id.", "failed"],
  "duplicate-node": ["data", "Two nodes have the same name.", "failed"],
  "duplicate-operation": ["data", "Two operations have the same name and interval.", "failed"],
  "id-and-reference": ["data", "An element has both id and id-ref.", "failed"],
  "template-and-class": ["data", "A resource names both a template and an agent.", "failed"],
  "dangling-reference": ["data", "A reference names an id that does not exist.", "failed"],
  "misdirected-reference": ["data", "A reference names the wrong kind of element.", "failed"],
  "not-a-fence-device": ["data", "A fencing level names a resource that is not a fence device.", "failed"],
  "unknown-parameter": ["data", "The agent has no such parameter."],
  "missing-parameter": ["data", "A required parameter of the agent is missing."],
  "invalid-parameter": ["data", "A parameter has an invalid value."],
  "unknown-operation": ["data", "The agent has no such operation."],
  "service-name": ["data", "The service name is invalid."],
  "clone-meta": ["data", "The clone's options do not fit its agent."],
  "exclusive-cloned": ["data", "The agent may run on only one node, but is cloned."],
  "agent-unsupported": ["data", "The agent does not work with Systole."],
  "fence-agent-refused": ["data", "The fence agent may not be used."],
  "not-done": ["data", "The configuration uses a feature that Systole does not implement."],
  // Plugins
  "plugin-invalid": ["config", "The plugin cannot be loaded or used.", "failed"],
  "plugin-not-found": ["data", "There is no such plugin."],
  "plugin-missing": ["data", "The plugin is not installed on this node."],
  "plugin-unreadable": ["data", "The plugin's file cannot be read."],
  "plugin-package": ["data", "The plugin's package is malformed."],
  "plugin-outside": ["data", "The plugin imports something outside its package."],
  "plugin-closed": ["data", "The plugin uses a module or global that the sandbox forbids."],
  "plugin-syntax": ["data", "The plugin has a syntax error."],
  "plugin-import": ["data", "The plugin threw an error while loading."],
  "plugin-kind": ["data", "The file exports no plugin, or one of another kind.", "failed"],
  "plugin-api": ["data", "The plugin needs another SDK version."],
  "plugin-manifest": ["data", "The plugin's definition is invalid."],
  "plugin-parameters": ["data", "The plugin's parameters are invalid."],
  "plugin-sandbox": ["data", "The sandbox is not available."],
  "plugin-excess": ["data", "The plugin exceeded a rate limit."],
  "plugin-writable": ["data", "Other users can modify the plugin's files."],
  "plugin-trust": ["data", "The plugin needs full trust, which was not granted."],
  "plugin-duplicate": ["failed", "A plugin of this name already exists.", "data"],
  "plugin-approval": ["failed", "The plugin's permissions are not approved.", "data"],
  "plugin-signature": ["failed", "The plugin's signature is missing or invalid.", "data"],
  "plugin-unproven": ["failed", "The new version failed its trial on running resources.", "data"],
  "plugin-lock": ["failed", "The plugin lock in the CIB is damaged or full.", "data"],
  "plugin-other-bytes": ["failed", "This version is already installed with different content."],
  "plugin-used": ["failed", "The configuration still uses the plugin."],
  "plugin-verify": ["failed", "Installed plugins do not match the lock."],
  "permission-denied": ["data", "The plugin did not declare the permission."],
  "permission-withheld": ["data", "The operator did not grant the permission."],
} as const satisfies Readonly<Record<string, ErrorEntry>>;

export type ErrorCode = keyof typeof ERROR_CODES;

/** A code passed on from a lower layer or another node. A newer release may send one that the table lacks. */
export interface RelayedCode {
  readonly relayed: string;
}

export interface SystoleErrorOptions extends ErrorOptions {
  /** Lines to show below the message. */
  readonly details?: readonly string[];
  /** Machine-readable facts about the failure. */
  readonly data?: Readonly<Record<string, unknown>>;
  /** Overrides the category of the code. */
  readonly category?: ErrorCategory;
}

/** An expected failure. `message` is one line: what happened, why, and what to do. */
export class SystoleError extends Error {
  override readonly name = "SystoleError";
  readonly code: ErrorCode;
  /** Differs from `code` only for a relayed code that the table lacks. */
  readonly originalCode: string;
  readonly category: ErrorCategory;
  readonly details: readonly string[];
  readonly data: Readonly<Record<string, unknown>>;

  constructor(code: ErrorCode | RelayedCode, message: string, options: SystoleErrorOptions = {}) {
    super(joinLines(message), options);
    this.originalCode = typeof code === "string" ? code : code.relayed;
    this.code = isErrorCode(this.originalCode) ? this.originalCode : "refused";
    this.category = options.category ?? ERROR_CODES[this.code][0];
    this.details = options.details ?? [];
    this.data = options.data ?? {};
  }

  get exitCode(): ExitCode {
    return EXIT[this.category];
  }
}

/** An error in the category "failed", whatever the default of its code: the request was understood and refused. */
export function refused(code: ErrorCode | RelayedCode, message: string, details: readonly string[] = []): SystoleError {
  return new SystoleError(code, message, { category: "failed", details });
}

/** An error in the category "data", whatever the default of its code: a document or plugin is invalid. */
export function invalidData(
  code: ErrorCode | RelayedCode,
  message: string,
  details: readonly string[] = [],
): SystoleError {
  return new SystoleError(code, message, { category: "data", details });
}

/** Returns the result of a lookup or edit of the model, or throws its refusal. */
export function orThrow<T extends object>(result: T | Refusal): T {
  if (isRefusal(result)) throw refused({ relayed: result.code ?? "not-found" }, result.refused);
  return result;
}

interface Refusal {
  readonly refused: string;
  readonly code?: string;
}

function isRefusal(result: object): result is Refusal {
  return "refused" in result;
}

export function hasCode(error: unknown, ...codes: readonly ErrorCode[]): error is SystoleError {
  return error instanceof SystoleError && codes.includes(error.code);
}

/** Checks a code that came over a socket or from another thread. */
export function isErrorCode(code: string): code is ErrorCode {
  return Object.hasOwn(ERROR_CODES, code);
}

/** The errno name of a system error (ENOENT, EADDRINUSE, …), or "" if it has none. */
export function systemCode(error: unknown): string {
  return error instanceof Error && "code" in error && typeof error.code === "string" ? error.code : "";
}

/** The message of any thrown value, on one line. */
export function errorText(error: unknown): string {
  return joinLines(error instanceof Error ? error.message : String(error));
}
