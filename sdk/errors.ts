// Errors that plugins throw, and the error codes of the plugin loader with their remedies.

/**
 * The OCF exit codes by name. The code determines the cluster's recovery:
 * - `generic` (1): retry, here or on another node
 * - `arguments` (2): the parameters cannot work on this node
 * - `unimplemented` (3): the agent does not support the operation
 * - `privileges` (4): the node's user lacks a permission
 * - `not-installed` (5): a required program or file is missing on this node
 * - `not-configured` (6): the parameters are invalid on every node
 */
export type AgentErrorCode =
  | "generic"
  | "arguments"
  | "unimplemented"
  | "privileges"
  | "not-installed"
  | "not-configured";

/** The OCF exit code of each AgentErrorCode. */
export const OCF_EXIT_CODES: Readonly<Record<AgentErrorCode, number>> = {
  generic: 1,
  arguments: 2,
  unimplemented: 3,
  privileges: 4,
  "not-installed": 5,
  "not-configured": 6,
};

/** The details of an AgentError. */
export interface AgentErrorOptions {
  readonly cause?: unknown;
  /** The system or TLS error code behind a failed capability call: `ENOENT`, `ECONNREFUSED`, `CERT_HAS_EXPIRED`. */
  readonly systemCode?: string | undefined;
  /** The plugin's permissions do not allow the request. */
  readonly denied?: boolean | undefined;
}

/** An error with an OCF code. Any other thrown value counts as `generic`. */
export class AgentError extends Error {
  override readonly name = "AgentError";
  readonly code: AgentErrorCode;
  /** See AgentErrorOptions. */
  declare readonly systemCode?: string;
  declare readonly denied?: true;

  /** `reason`: one sentence for `systole status`: what failed, why, and what to do. */
  constructor(code: AgentErrorCode, reason: string, options?: AgentErrorOptions) {
    super(reason, options);
    this.code = code;
    if (options?.systemCode !== undefined) this.systemCode = options.systemCode;
    if (options?.denied === true) this.denied = true;
  }
}

/**
 * Tests for an AgentError. Unlike `instanceof`, it works across bundles, each of which has its own copy of the class.
 */
export function isAgentError(error: unknown): error is AgentError {
  return (
    error instanceof Error &&
    error.name === "AgentError" &&
    "code" in error &&
    typeof error.code === "string" &&
    error.code in OCF_EXIT_CODES
  );
}

/** The error of `ctx.run` after its `timeoutMs`, on a node and in the conformance kit. */
export function commandTimeout(program: string, timeoutMs: number): AgentError {
  const seconds = Math.round(timeoutMs / 100) / 10;
  return new AgentError("generic", `${program} did not finish within ${seconds} s.`, { systemCode: "ETIMEDOUT" });
}

/** The remedy for each error code of the plugin loader. It ends the error message. */
export const PLUGIN_ERRORS = {
  "plugin-not-found":
    "Check the name with `systole plugin list`, or add the plugin's file to `plugins` in the node's configuration.",
  "plugin-unreadable": "Check that the file exists and that Systole's user may read it.",
  "plugin-package": "Use a package from `npm pack`, or name the directory or the file itself.",
  "plugin-outside":
    "Put its imports into the package's own directory (a package's dependencies into its own node_modules, listed as bundledDependencies).",
  "plugin-closed": "A plugin reaches the system only through `ctx`; declare what it needs in `permissions`.",
  "plugin-syntax": "Correct the error shown; in a plugin's project, `npm install && npm run types` finds more.",
  "plugin-import":
    "Loading a plugin must have no side effects: move the code that throws into a function that uses `ctx`.",
  "plugin-kind":
    "Export by default what defineDaemon, defineResourceAgent, defineFenceDevice, defineAlertSink, defineArbiter or defineTransport returned.",
  "plugin-api": "Use a release of the plugin for this release of Systole, or update Systole.",
  "plugin-duplicate": "Remove one of the two from `plugins` in the node's configuration, or rename it.",
  "plugin-missing":
    "Install it on this node with `systole plugin add PACKAGE`, from the same package and with the same release of Systole.",
  "plugin-fetching": "The node keeps retrying. If this lasts, check the links and the load of the other nodes.",
  "plugin-approval": "Review its permissions, and grant them with `systole plugin approve NAME`.",
  "plugin-trust": "Full trust lets a plugin do all that the node can do: grant it only to code that you have reviewed.",
  "plugin-writable": "Only root and the node's user may be able to change the files of a plugin.",
  "plugin-signature":
    "Sign it with `systole plugin sign`, or change `pluginSignatures` in the node's configuration to allow unsigned plugins.",
  "plugin-unproven":
    "Fix the cause and update it again, or roll back with `systole plugin rollback NAME`; the previous version keeps running meanwhile.",
  "plugin-lock": "See `systole plugin verify`; remove the plugin and add it again if nothing else helps.",
  "plugin-manifest": "Correct the named member of the plugin's definition.",
  "plugin-parameters":
    "Correct the instance attributes in the CIB; `systole plugin describe NAME` shows what is expected.",
  "plugin-sandbox":
    "Install the package `deno` for this platform beside Systole, or set `requireSandbox` to false in the node's configuration.",
  "plugin-excess":
    "Reduce the rate of these calls in the plugin: do not repeat a value that has not changed, and await each step before the next.",
  "permission-denied": "If the plugin should do this, add the line to its `permissions`.",
  "permission-withheld": "If the plugin should do this, grant it with `systole plugin approve NAME`.",
} as const;

export type PluginErrorCode = keyof typeof PLUGIN_ERRORS;
