// Handlers of the cib commands.

import { acceptLoss, querySection, replaceConfiguration, withConfigurationOf } from "../../../client/cib/document.ts";
import { readDocument } from "../../../client/cib/history.ts";
import { verifyCib } from "../../../client/cib/verify.ts";
import { queryCib } from "../../../client/session.ts";
import { patchsetToXml } from "../../../formats/diff.ts";
import { formatXml } from "../../../formats/xml.ts";
import { diffElements } from "../../../kernel/cib/diff.ts";
import type { Element } from "../../../kernel/cib/element.ts";
import { durableDocument, formatVersion, versionOf } from "../../../kernel/cib/version.ts";
import type { Patchset } from "../../../kernel/messages.ts";
import { validateChangedView } from "../../../model/acl/validate.ts";
import { asLines, oneLine } from "../../../model/one-line.ts";
import type { Diagnostic } from "../../../model/validate/diagnostic.ts";
import { problemText, validateCib } from "../../../model/validate.ts";
import { abridged } from "../../../model/values/wording.ts";
import { SystoleError } from "../../../os/errors.ts";
import { readCibFile, refuse } from "../../cib-file.ts";
import type { CliIo } from "../../io.ts";
import { applyChange, printApplied } from "../../run-change.ts";
import { type ChangeOptions, printResult, type SessionOptions, withClient } from "../../session.ts";
import { printDryRun, renderDiff } from "./dry-run.ts";
import { isNumber } from "./history.ts";

const INDENT = { indent: "  " };

export async function queryText(io: CliIo, options: SessionOptions & { readonly section?: string }): Promise<void> {
  const result = await withClient(io, options, (session) => querySection(session, options.section));
  if (options.json) io.out(`${JSON.stringify(result)}\n`);
  else io.data(formatXml(result.element, INDENT));
}

const UNCHANGED = "Nothing to change: the running configuration is the same.";

export interface ApplyFlags extends ChangeOptions {
  readonly dryRun?: true;
  readonly force?: true;
}

export async function applyFile(io: CliIo, options: ApplyFlags, file: string): Promise<void> {
  const document = await readCibFile(io, file);
  await refuseInvalidFile(io, options, document, file);
  await withClient(io, options, async (session) => {
    const change = await replaceConfiguration(session, document, { source: file, force: options.force === true });
    const draft = await change.draft();
    const { warnings } = draft;
    if (options.plan || options.dryRun) {
      if (draft.edits.length > 0) return printDryRun(io, options, change, warnings);
      return printResult(io, options, { changes: [], warnings, changed: false, version: draft.version }, UNCHANGED);
    }

    const diff = renderDiff(io, draft);
    await printApplied(io, options, await applyChange(io, options, change), {
      data: ({ changed, version }) => ({ changes: diff.plain, warnings, changed, version }),
      lines: ({ changed, version }) =>
        changed
          ? [...warnings, ...diff.lines, `Applied; the configuration is now ${formatVersion(version)}.`]
          : [UNCHANGED],
    });
  });
}

/**
 * Refuses a file with errors. A user whose view is limited by ACLs may have a file that is invalid only because parts
 * are hidden, so the file is validated against the running CIB. If no node answers, it is validated alone.
 */
async function refuseInvalidFile(io: CliIo, options: SessionOptions, document: Element, file: string): Promise<void> {
  const problems = validateCib(document);
  if (!problems.some(({ severity }) => severity === "error")) return;

  const running = await withClient(io, options, queryCib).catch(() => undefined);
  refuse(running === undefined ? problems : validateChangedView(document, running.cib), file);
}

/** Prints the patchset between two files or changes of the history, or from the running CIB to a file. */
export async function diffFiles(
  io: CliIo,
  options: SessionOptions,
  file: string,
  other: string | undefined,
): Promise<void> {
  if (file === "-" && other === "-") {
    throw new SystoleError("usage", "Standard input can be only one of the two CIBs. Name a file for the other.");
  }

  const read = (name: string): Promise<Element> =>
    isNumber(name) ? withClient(io, options, (session) => readDocument(session, Number(name))) : readCibFile(io, name);
  const pair = async (first: Element): Promise<[Element, Element]> => {
    if (other !== undefined) return [first, withRootOf(await read(other), first)];
    const { cib } = await withClient(io, options, queryCib);
    // The history stores no status, so a change is compared with the stored part of the running CIB. A file is shown as
    // the change that applying it would make.
    return isNumber(file) ? [first, durableDocument(cib)] : [cib, withConfigurationOf(cib, first)];
  };

  const [before, after] = await pair(await read(file));
  const patchset: Patchset = {
    source: versionOf(before),
    target: versionOf(after),
    changes: diffElements(before, after),
  };

  if (options.json) io.out(`${JSON.stringify(patchset)}\n`);
  else if (patchset.changes.length > 0) io.data(formatXml(patchsetToXml(patchset, after), INDENT));
}

/** Gives `cib` the root attributes of `other` if it has none, as when its file held only a <configuration>. */
function withRootOf(cib: Element, other: Element): Element {
  return Object.keys(cib.attributes).length === 0 ? { ...cib, attributes: other.attributes } : cib;
}

export async function recover(io: CliIo, options: SessionOptions & { readonly acceptLoss?: true }): Promise<void> {
  if (options.acceptLoss !== true) {
    const text =
      "Nothing was done: starting without a majority of intact stores can lose acknowledged changes. Bring the missing nodes back, or add --accept-loss.";
    throw new SystoleError("usage", text);
  }
  const quorumState = await withClient(io, options, acceptLoss);
  const text =
    quorumState?.primary !== true || quorumState.rivalry !== undefined
      ? `Accepted, but that alone is not enough yet. It lapses in 10 minutes, or when a node joins or leaves. ${quorumState?.rivalry ?? quorumState?.reason ?? "The node is still starting."}`
      : "The cluster has quorum. See what it does with systole status.";
  printResult(io, options, { accepted: true }, text);
}

/** Codes of warnings about an agent, unit or program. Their text is the same for everything that uses it. */
const OF_AGENTS: ReadonlySet<string> = new Set(["plugin-missing", "program-missing", "agent-unsupported"]);
const MAX_NAMED_USERS = 20;
const MAX_LINE_CHARACTERS = 4_096;

/** One line for each warning. Warnings about the same agent share a line, which names the agent's users. */
function warningLines(problems: readonly Diagnostic<string>[]): string[] {
  const groups = new Map<unknown, { first: Diagnostic<string>; users: string[] }>();
  for (const problem of problems.filter(({ severity }) => severity === "warning")) {
    const key = OF_AGENTS.has(problem.code) ? problem.text : problem;
    const group = groups.get(key) ?? { first: problem, users: [] };
    group.users.push(problem.id ?? problem.path);
    groups.set(key, group);
  }

  return [...groups.values()].map(({ first, users }) =>
    users.length === 1
      ? problemText(first)
      : oneLine(`${abridged(users, MAX_NAMED_USERS)}: ${first.text}`, MAX_LINE_CHARACTERS),
  );
}

export async function verifyFile(io: CliIo, options: { readonly json?: true }, file: string): Promise<void> {
  const problems = await verifyCib(await readCibFile(io, file));
  const valid = !problems.some((problem) => problem.severity === "error");
  if (options.json) {
    io.out(`${JSON.stringify({ ok: valid, problems })}\n`);
    if (!valid) throw new SystoleError("invalid", "");
    return;
  }
  for (const line of warningLines(problems)) io.out(asLines([`warning: ${line}`]));
  refuse(problems, file);
  io.out(problems.length === 0 ? "The CIB is valid.\n" : "The CIB is valid, with warnings.\n");
}
