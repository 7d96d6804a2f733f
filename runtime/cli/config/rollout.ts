// `config plan` and `config apply` with several hosts: takes the sites in turn, and stops at the first one that fails
// or that is not healthy after the change.

import { needsAction, type Problem, problemLine } from "../../advice/problem.ts";
import { checkStatus } from "../../client/diagnostics/check.ts";
import { usage } from "../../client/errors.ts";
import type { Session } from "../../client/session.ts";
import { asLines } from "../../model/one-line.ts";
import { refused, SystoleError } from "../../os/errors.ts";
import { CommandExit, failureData } from "../failure.ts";
import type { CliIo } from "../io.ts";
import { applyOptions } from "../run-change.ts";
import { type SessionOptions, withClient } from "../session.ts";
import { type ApplyFlags, applyFile, DIFFERS, planFile } from "./handlers.ts";

/** A site's entry in the list of --json. It grows as the work proceeds, so that a failure shows what was done before. */
type Entry = Record<string, unknown>;

/** The work at one site. `record` adds members to the site's entry. */
type Turn = (session: Session, record: (data: object) => void) => Promise<void>;

export async function planSites(io: CliIo, options: SessionOptions, hosts: readonly string[], file: string) {
  const entries = await takeInTurn(io, options, hosts, async (session, record) => {
    const { data, lines } = await planFile(io, options, session, file);
    record(data);
    if (!options.json) io.out(asLines(lines));
  });
  if (entries.some(({ same }) => !same)) throw new CommandExit(DIFFERS);
}

export async function applySites(io: CliIo, options: ApplyFlags, hosts: readonly string[], file: string) {
  if (options.wait === false) throw usage("With several hosts, each site is awaited, so --no-wait cannot be used.");

  await takeInTurn(io, options, hosts, async (session, record) => {
    const { problems: before } = await checkStatus(session);
    const { applied, data, lines } = await applyFile(io, options, session, file);
    record(data);
    if (!options.json) io.out(asLines(lines));

    const now = await applied.settled(applyOptions(io, options));
    record({ now });
    if (!options.json) io.out(`${now}\n`);

    await requireHealthy(session, before);
  });
}

async function takeInTurn(io: CliIo, options: SessionOptions, hosts: readonly string[], turn: Turn): Promise<Entry[]> {
  // The first wait takes over Ctrl-C. Without this signal, Ctrl-C would then not keep the next site from changing.
  const signal = io.interrupted();
  const entries: Entry[] = [];
  for (const [at, host] of hosts.entries()) {
    const entry: Entry = { host, ok: true };
    entries.push(entry);
    if (!options.json) io.out(`${at === 0 ? "" : "\n"}Site ${host} (${at + 1} of ${hosts.length}):\n`);

    try {
      const record = (data: object): void => void Object.assign(entry, data);
      await withClient(io, { ...options, host, signal }, (session) => turn(session, record));
    } catch (error) {
      if (!(error instanceof SystoleError)) throw error;
      if (!options.json) throw withProgress(error, hosts, at);

      Object.assign(entry, failureData(error), { ok: false });
      const skipped = hosts.slice(at + 1).map((later) => ({ host: later, ok: false, skipped: true }));
      io.out(`${JSON.stringify([...entries, ...skipped])}\n`);
      throw new CommandExit(error.exitCode);
    }
  }

  if (options.json) io.out(`${JSON.stringify(entries)}\n`);
  return entries;
}

/**
 * Refuses a problem that is new, or critical. A critical problem counts even if it is older than the change, because a
 * second run would otherwise pass the site that the first one has broken, and break the next.
 */
async function requireHealthy(session: Session, before: readonly Problem[]): Promise<void> {
  const isKnown = (found: Problem) =>
    before.some(({ code, subject }) => code === found.code && subject === found.subject);
  const { problems: after } = await checkStatus(session);
  const problems = after.filter(needsAction).filter((found) => found.level === 2 || !isKnown(found));
  if (problems.length === 0) return;
  const text =
    "The site matches the file, but is not healthy. Fix these problems or undo the change, before you go on:";
  throw refused("findings", text, problems.map(problemLine));
}

function withProgress(error: SystoleError, hosts: readonly string[], at: number): SystoleError {
  const { originalCode, message, category, details } = error;
  const listed = (some: readonly string[]): string => some.join(", ") || "none";
  const progress = `Stopped at ${hosts[at]}. Done: ${listed(hosts.slice(0, at))}. Not tried: ${listed(hosts.slice(at + 1))}.`;
  return new SystoleError({ relayed: originalCode }, message, { category, details: [...details, progress] });
}
