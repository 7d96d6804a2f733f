// Makes the output of a failed command an AgentError too, so that an uncaught one is reported with a code and in one
// line.

import type { ProcessOutput } from "zx/core";
import type { AgentErrorCode } from "../../mod.ts";
import { isAgentError } from "../../mod.ts";

const QUOTED_CHARACTERS = 400;

export interface Failure {
  readonly code: AgentErrorCode;
  readonly message: string;
  readonly denied?: true | undefined;
  readonly systemCode?: string | undefined;
}

export function failureOfError(error: unknown): Failure {
  if (!isAgentError(error)) return { code: "generic", message: error instanceof Error ? error.message : String(error) };
  const { code, message, denied, systemCode } = error;
  return { code, message, denied, systemCode };
}

/** Names the program but not its arguments, which may be secret. */
export function failureOfExit(output: ProcessOutput, program: string): Failure {
  const how =
    output.signal === null ? `failed with exit code ${output.exitCode}` : `was terminated by ${output.signal}`;
  const text = output.stderr
    .trim()
    .slice(-QUOTED_CHARACTERS - 1)
    .replaceAll("\n", " ");
  const quoted = text.length > QUOTED_CHARACTERS ? `...${text.slice(-QUOTED_CHARACTERS)}` : text;
  return { code: "generic", message: `${program} ${how}${quoted === "" ? "." : `: ${quoted}`}` };
}

/** `origin`: the stack trace of the command's call site. */
export function markFailure(output: Error, failure: Failure, origin: { readonly stack?: string }): void {
  const frames = (origin.stack ?? "").split("\n").filter((line) => /^\s+at /.test(line));
  const stack = [`AgentError: ${failure.message}`, ...frames].join("\n");
  for (const [name, value] of Object.entries({ ...failure, name: "AgentError", stack }))
    if (value !== undefined) Object.defineProperty(output, name, { value, configurable: true, writable: true });
}
