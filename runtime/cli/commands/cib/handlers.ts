// What the cib commands do.

import { estimateDowntime, interruptionText } from "../../../client/change/downtime.ts";
import type { ApiClient } from "../../../client/connection.ts";
import { patchsetToXml } from "../../../compat/diff.ts";
import { formatXml } from "../../../compat/xml.ts";
import { diffElements } from "../../../kernel/cib/diff.ts";
import { applyEdits } from "../../../kernel/cib/edits.ts";
import { childNamed, type Element, withChildren } from "../../../kernel/cib/element.ts";
import { durableDocument, formatVersion, versionOf, withVersion } from "../../../kernel/cib/version.ts";
import type { CibVersion, Patchset } from "../../../kernel/messages.ts";
import { capacityProblems } from "../../../model/capacity.ts";
import { didYouMean } from "../../../model/nearest.ts";
import { keepSafetyState } from "../../../model/records/safety-state.ts";
import { SECTIONS } from "../../../model/validate/grammar.ts";
import { type Problem, problemText, validateCib } from "../../../model/validate.ts";
import { EXIT } from "../../../os/errors.ts";
import { AGENT_FOLDERS, FENCE_FOLDERS } from "../../../os/paths.ts";
import { bundledManifest } from "../../../plugin-host/catalogue/bundled.ts";
import { checkUse } from "../../../plugin-host/catalogue/use-check.ts";
import { InstalledFenceAgents } from "../../../plugin-host/classes/installed-fence-agents.ts";
import { OcfAgents } from "../../../plugin-host/classes/installed-ocf-agents.ts";
import type { StatusReport } from "../../../protocol/control/schema.ts";
import { readCibFile, refuse, refuseInvalid } from "../../cib-file.ts";
import { CliFailure, refused } from "../../failure.ts";
import { type CliIo, renderOptions } from "../../io.ts";
import { describeChanges } from "../../render/changes.ts";
import {
  authorOf,
  type ChangeOptions,
  changeFailure,
  queryCib,
  requestChange,
  type SessionOptions,
  tell,
  withClient,
} from "../../session.ts";
import { tellAndWait } from "../../tell-change.ts";
import { whoAsks } from "../../who-asks.ts";
import { warnIfVetoed } from "../resource/veto.ts";
import { refuseBlotted, refuseUnusable } from "./agent-check.ts";
import { isNumber, numberedDocument, onlyRecordsChangedSince } from "./history.ts";
import { planAfter, withConfiguration } from "./plan.ts";
import { environmentProblems } from "./verify.ts";

const INDENT = { indent: "  " };

/** How often it is looked whether the view may act now, and how long apart. */
const JUDGED_ATTEMPTS = 8;
const JUDGED_PAUSE_MS = 250;

/** Prints the running CIB, or a section of it. */
export async function queryText(io: CliIo, options: SessionOptions & { readonly section?: string }): Promise<void> {
  const { version, cib } = await withClient(io, options, queryCib);
  const shown = options.section === undefined ? cib : sectionOf(cib, options.section);
  io.out(options.json ? `${JSON.stringify({ version, element: shown })}\n` : formatXml(shown, INDENT));
}

function sectionOf(cib: Element, name: string): Element {
  const configuration = childNamed(cib, "configuration");
  const found = childNamed(cib, name) ?? childNamed(configuration, name);
  if (found !== undefined) return found;
  const known = ["configuration", "status", ...SECTIONS];
  if (known.includes(name)) return { name, attributes: {}, children: [] };
  const hint = didYouMean(name, known);
  throw refused(
    "not-found",
    `There is no section "${name}".${hint === "" ? ` The sections are ${known.join(", ")}.` : hint}`,
  );
}

/** What the command was asked. */
export interface ApplyFlags extends ChangeOptions {
  readonly dryRun?: true;
  readonly force?: true;
  readonly plan?: true;
}

/** Makes the running configuration the one in the file. */
export async function applyFile(io: CliIo, options: ApplyFlags, file: string): Promise<void> {
  const given = await readCibFile(io, file);
  const warnings = refuseInvalid(given, file).map(problemText);
  const wanted = childNamed(given, "configuration");
  if (wanted === undefined) throw refused("invalid", "There is no <configuration> to apply.");
  await withClient(io, options, async (client) => {
    const { version, cib } = await queryCib(client);
    const running = childNamed(cib, "configuration");
    const { cib: guarded, kept } = keepSafetyState(withChildren(cib, [wanted]), cib);
    const configuration = childNamed(guarded, "configuration") ?? wanted;
    if (kept.length > 0) warnings.push(keptText(kept));
    const changes = running === undefined ? [] : diffElements(running, configuration);
    refuseBlotted(changes, file);
    const words = describeChanges(changes, running, renderOptions(io));
    const isNew = (childNamed(running, "resources")?.children ?? []).length === 0;
    const base = options.force || isNew ? version : baseOf(given, version);
    const report = { changes: words.plain, warnings };
    if (changes.length === 0) {
      const lines = ["Nothing to change: the running configuration is the same."];
      return tellAndWait(io, options, client, { data: { ...report, changed: false, version }, lines });
    }
    const isCurrent = base.adminEpoch === version.adminEpoch && base.epoch === version.epoch;
    if (!isCurrent && !(await onlyRecordsChangedSince(client, base, cib))) throw stale(base, version);
    warnings.push(...(await refuseUnusable(client, configuration, running, { force: options.force === true })));
    if (options.plan) {
      await warnIfVetoed(io, options, client, cib, withConfiguration(cib, configuration));
      const planned = planAfter(cib, configuration);
      const interruptions = await estimateDowntime(client, planned.data.actions);
      const lines = [...warnings, ...words.lines, ...planned.lines, ...interruptions.map(interruptionText)];
      return tell(
        io,
        options,
        { ...report, ...planned.data, interruptions, changed: false, version },
        "Nothing was changed (--plan).",
        lines,
      );
    }
    if (options.dryRun) {
      return tell(io, options, { ...report, changed: false, version }, "Nothing was changed (--dry-run).", [
        ...warnings,
        ...words.lines,
      ]);
    }
    const edits = [{ edit: "replace-configuration", element: configuration } as const];
    const author = authorOf(io, options);
    const next = applyEdits(cib, edits);
    if (next.ok) await author.agree?.(client, cib, next.cib);
    const record = { author, summary: `cib apply ${file}` };
    const outcome = await requestChange(client, edits, { version, cib }, record);
    if (outcome.outcome !== "done") throw changeFailure(outcome);
    const done = `Applied; the configuration is now ${formatVersion(outcome.version)}.`;
    await tellAndWait(io, options, client, {
      data: { ...report, changed: true, version: outcome.version },
      lines: [...warnings, ...words.lines, done],
      before: cib,
      changed: next.ok ? next.cib : undefined,
    });
  });
}

function keptText(kept: readonly string[]): string {
  return `Kept as they are, because the cluster maintains them: ${kept.join(", ")}.`;
}

/** What the file was made from (a new cluster takes the configuration of another one): its own version where it carries one, otherwise what runs now. */
function baseOf(given: Element, running: CibVersion): CibVersion {
  return given.attributes["epoch"] === undefined ? running : versionOf(given);
}

function stale(base: CibVersion, running: CibVersion): CliFailure {
  return new CliFailure(
    "stale",
    EXIT.failed,
    `Nothing was changed: the file was made from configuration ${formatVersion(base)}, and ${formatVersion(running)} runs now. To apply it would undo the changes in between. Run "systole cib query" again and repeat your edit. "systole cib diff FILE" shows the difference; --force applies the file all the same.`,
  );
}

/** Prints the patchset between two files or changes of the history, or from the running CIB to a file. */
export async function diffFiles(
  io: CliIo,
  options: SessionOptions,
  file: string,
  other: string | undefined,
): Promise<void> {
  if (file === "-" && other === "-") {
    throw new CliFailure(
      "usage",
      EXIT.usage,
      "Standard input can be only one of the two CIBs. Name a file for the other.",
    );
  }
  const read = (which: string): Promise<Element> =>
    isNumber(which) ? numberedDocument(io, options, Number(which)) : readCibFile(io, which);
  const first = await read(file);
  const { before, after } =
    other === undefined
      ? isNumber(file)
        ? { before: first, after: durableDocument((await withClient(io, options, queryCib)).cib) }
        : fromRunning((await withClient(io, options, queryCib)).cib, first)
      : { before: first, after: named(await read(other), first) };
  const patchset: Patchset = {
    source: versionOf(before),
    target: versionOf(after),
    changes: diffElements(before, after),
  };
  if (options.json) io.out(`${JSON.stringify(patchset)}\n`);
  else if (patchset.changes.length > 0) io.out(formatXml(patchsetToXml(patchset, after), INDENT));
}

/** A <configuration> that stood alone in its file says nothing of the root, so the other's root counts. */
function named(cib: Element, other: Element): Element {
  return Object.keys(cib.attributes).length === 0 ? { ...cib, attributes: other.attributes } : cib;
}

/** What applying the file would do to the running CIB: another configuration, one version on. */
function fromRunning(running: Element, given: Element): { before: Element; after: Element } {
  const configuration = childNamed(given, "configuration");
  const children = running.children.map((child) => (child.name === "configuration" ? (configuration ?? child) : child));
  const after: Element = { ...running, children };
  if (diffElements(running, after).length === 0) return { before: running, after: running };
  const version = versionOf(running);
  return { before: running, after: withVersion(after, { ...version, epoch: version.epoch + 1, numUpdates: 0 }) };
}

/** Lets the cluster start from what is left. */
export async function recover(io: CliIo, options: SessionOptions & { readonly acceptLoss?: true }): Promise<void> {
  if (options.acceptLoss !== true) {
    const text =
      "Nothing was done: starting without a majority of intact stores can lose acknowledged changes. Bring the missing nodes back, or add --accept-loss.";
    throw new CliFailure("usage", EXIT.usage, text);
  }
  const standing = await withClient(io, options, async (client) => {
    await client.call("start-override", { who: whoAsks(io) });
    return standingAfter(client);
  });
  const text =
    standing?.primary === false
      ? `Accepted, but that alone is not enough yet. ${standing.reason}`
      : "The cluster may start from the stores that are here. See what it does with systole status.";
  tell(io, options, { accepted: true }, text);
}

/** How things stand once the view has been judged anew, which takes moments; what is missing is told when it takes longer. */
async function standingAfter(client: ApiClient): Promise<StatusReport["standing"]> {
  for (let attempt = 1; ; attempt += 1) {
    const { standing } = await client.call("status", {});
    if (standing?.primary === true || attempt >= JUDGED_ATTEMPTS) return standing;
    await new Promise((resolve) => setTimeout(resolve, JUDGED_PAUSE_MS));
  }
}

/** Checks a file. */
export async function verifyFile(io: CliIo, options: { readonly json?: true }, file: string): Promise<void> {
  const cib = await readCibFile(io, file);
  const problems = [
    ...validateCib(cib),
    ...capacityProblems(cib),
    ...(await unusable(cib)),
    ...environmentProblems(cib),
  ];
  const valid = !problems.some((problem) => problem.severity === "error");
  if (options.json) {
    io.out(`${JSON.stringify({ ok: valid, problems })}\n`);
    if (!valid) throw new CliFailure("invalid", EXIT.data, "");
    return;
  }
  for (const problem of problems) if (problem.severity === "warning") io.out(`warning: ${problemText(problem)}\n`);
  refuse(problems, file);
  io.out(problems.length === 0 ? "The CIB is valid.\n" : "The CIB is valid, with warnings.\n");
}

/** What the plugins of the release and the agents of this machine cannot run, where the document is one. */
async function unusable(cib: Element): Promise<readonly Problem[]> {
  const configuration = childNamed(cib, "configuration");
  const installed = new OcfAgents(AGENT_FOLDERS, {});
  const fenceAgents = new InstalledFenceAgents(FENCE_FOLDERS);
  return configuration === undefined
    ? []
    : await checkUse(
        configuration,
        bundledManifest,
        (agent) => installed.look(agent),
        (type) => fenceAgents.look(type),
      );
}
