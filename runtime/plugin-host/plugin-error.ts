// The error types for expected failures of plugins and installed agents.

import { AgentError, type AgentErrorCode, PLUGIN_ERRORS, type PluginErrorCode } from "../../sdk/errors.ts";
import { oneLine } from "../model/one-line.ts";

interface PluginErrorOptions extends ErrorOptions {
  readonly isTransient?: boolean;
  /** Replaces the usual remedy of the code. */
  readonly remedy?: string;
}

/** An expected failure of a plugin. The message is one line, and ends with the code's remedy from sdk/errors.ts. */
export class PluginError extends Error {
  override readonly name = "PluginError";
  readonly code: PluginErrorCode;
  /** The message without the remedy. */
  readonly problem: string;
  /** A retry may succeed: a process exited or was too slow, perhaps because the machine was busy. */
  readonly isTransient: boolean;

  /** `what`: a sentence that names the file or the resource; the table's remedy is added. */
  constructor(code: PluginErrorCode, what: string, options: PluginErrorOptions = {}) {
    super(`${oneLine(what)} ${options.remedy ?? PLUGIN_ERRORS[code]}`, options);
    this.code = code;
    this.problem = oneLine(what);
    this.isTransient = options.isTransient ?? false;
  }
}

/** An error whose message begins with the id of a resource. */
export class ResourceError extends AgentError {
  /** The message without the id. */
  readonly problem: string;

  constructor(code: AgentErrorCode, id: string, problem: string) {
    super(code, `${id}: ${problem}`);
    this.problem = problem;
  }
}
