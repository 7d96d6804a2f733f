// `systole doctor`: prints the findings of the health check.

import { readinessLines } from "../../../advice/forecast/readiness.ts";
import { differenceTexts } from "../../../advice/forecast/readiness-evidence.ts";
import { type Checkup, checkHealthOffline, checkup, type NodeFinding } from "../../../client/diagnostics/doctor.ts";
import { hasCode, refused } from "../../../os/errors.ts";
import type { CliIo } from "../../io.ts";
import { printable } from "../../render/text.ts";
import { type SessionOptions, withClient } from "../../session.ts";

export interface DoctorOptions extends SessionOptions {
  readonly config: string;
}

export async function runDoctor(io: CliIo, options: DoctorOptions): Promise<void> {
  const {
    findings,
    readiness,
    warnings = [],
    deprecations = [],
    unused = [],
    fencingRisks = [],
    mistakes = [],
  } = await withClient(io, options, checkup).catch(async (error): Promise<Checkup> => {
    if (isDown(error)) return { findings: await checkHealthOffline(error, options.config) };
    throw error;
  });

  const caveats = readiness === undefined || readiness.verdict === "survives" ? [] : readinessLines(readiness);
  const advice = [...mistakes, ...fencingRisks, ...deprecations, ...unused];
  const allClear =
    caveats.length + warnings.length + advice.length === 0 ? "No problems found." : "No fault was found.";
  const notes = warnings.map((text) => `Note: ${text}`);
  const lines = [
    ...(findings.length === 0 ? [allClear, ...notes] : findings.flatMap(findingLines)),
    ...differenceTexts(readiness?.evidence).map((text) => `Note: ${text}`),
    ...advice.map((text) => `Warning: ${text}`),
    ...caveats.map(({ text }) => text),
  ];

  const lists = Object.entries({ deprecations, unused, fencingRisks, mistakes }).filter(([, list]) => list.length > 0);
  const report = { ok: findings.length === 0, findings, readiness, ...Object.fromEntries(lists) };
  if (options.json) io.out(`${JSON.stringify(report)}\n`);
  else io.out(`${lines.map(printable).join("\n")}\n`);
  if (findings.length > 0) throw refused("findings", "");
}

export function findingLines({ node, text, command }: NodeFinding): string[] {
  return [`${node}: ${text}`, `    ${command}`];
}

export function isDown(error: unknown): error is Error {
  return hasCode(error, "not-running");
}
