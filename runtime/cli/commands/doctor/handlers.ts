// `systole doctor`: prints the findings of the health check.

import { checkHealth, checkHealthOffline, type NodeFinding } from "../../../client/diagnostics/doctor.ts";
import { hasCode, refused } from "../../../os/errors.ts";
import type { CliIo } from "../../io.ts";
import { printable } from "../../render/text.ts";
import { type SessionOptions, withClient } from "../../session.ts";

export interface DoctorOptions extends SessionOptions {
  readonly config: string;
}

export async function runDoctor(io: CliIo, options: DoctorOptions): Promise<void> {
  const findings = await withClient(io, options, checkHealth).catch((error: unknown) => {
    if (isDown(error)) return checkHealthOffline(error, options.config);
    throw error;
  });
  if (options.json) io.out(`${JSON.stringify({ ok: findings.length === 0, findings })}\n`);
  else if (findings.length === 0) io.out("Nothing is wrong.\n");
  else io.out(`${findings.flatMap(findingLines).map(printable).join("\n")}\n`);
  if (findings.length > 0) throw refused("findings", "");
}

export function findingLines({ node, text, command }: NodeFinding): string[] {
  return [`${node}: ${text}`, `    ${command}`];
}

export function isDown(error: unknown): error is Error {
  return hasCode(error, "not-running");
}
