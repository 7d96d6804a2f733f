// Asks the connected node whether its agents can run a configuration. The node enforces the same rules on each
// change; the client needs them for previews and warnings.

import type { Problem } from "../../advice/problem.ts";
import { diagnosticProblem } from "../../advice/table.ts";
import { childNamed, type Element } from "../../kernel/cib/element.ts";
import type { CibChange } from "../../kernel/messages.ts";
import { KEPT_SECRET } from "../../model/as-code/kept-secrets.ts";
import { idOf, subtree } from "../../model/cib/elements.ts";
import { BLOT } from "../../model/secrets.ts";
import { type Diagnostic, problemText } from "../../model/validate.ts";
import { watchdogUse } from "../../model/watchdog.ts";
import { SHORT_TIMEOUT } from "../../model/watchdog-timeout.ts";
import { invalidData, SystoleError } from "../../os/errors.ts";
import { introduced, isBlocking } from "../../protocol/control/change-check.ts";
import type { Connection } from "../connection.ts";
import type { Check, CibPair } from "./types.ts";

/** The node has to start the plugins that are not running yet. */
const CHECK_TIMEOUT_MS = 60_000;

/** The codes of the problems that can concern how a resource is cloned. */
const OF_CLONES: ReadonlySet<string> = new Set(["clone-meta", "exclusive-cloned", "not-promotable", "unsafe-setting"]);

interface CheckOptions {
  /** Turns all problems into warnings. */
  readonly force: boolean;
  /** The change edits single elements: likely typos are refused, and existing warnings are not repeated. */
  readonly isTargeted?: boolean;
  /** The digests of offered bundles, which `next` is to run with. */
  readonly plugins?: readonly string[];
  readonly format?: (problem: Diagnostic<string>) => string;
}

/**
 * Checks the configuration `next` against the agents, and returns the warnings. Problems that `running` has too never
 * cause a refusal.
 * @throws SystoleError for new problems that would stop a resource or keep it from starting, or that are unsafe
 */
export async function refuseUnusable(
  connection: Connection,
  next: Element,
  running: Element | undefined,
  { force, isTargeted = false, plugins = [], format = problemText }: CheckOptions,
): Promise<Problem[]> {
  const found = await agentDiagnostics(connection, next, plugins);
  if (found.length === 0) return [];

  const before = running === undefined ? [] : await agentDiagnostics(connection, running);
  const added = introduced(found, before, next);
  const existing = subtree(running).filter(({ name }) => name === "primitive");
  const scope = { isTargeted, existingIds: new Set(existing.map(idOf)) };
  const refused = added.filter((problem) => !force && isBlocking(problem, scope));
  if (refused.length === 0)
    return (isTargeted ? added : found).map((problem) => diagnosticProblem(problem, format(problem)));

  // A misspelt name also leaves the right one missing, so the misspelling is the cause to report.
  const unknown = isTargeted ? refused.filter(({ code }) => code === "unknown-parameter") : [];
  if (unknown.length > 0) {
    const names = namesOf(next, new Set(unknown.flatMap(({ id }) => id ?? []))).map((name) => ` "${name}"`);
    const text = `Unknown parameter${unknown.length === 1 ? "" : "s"}${names.join(",")}. Nothing was changed.`;
    throw invalidData(
      "unknown-parameter",
      text,
      refused.map((problem) => problem.text),
    );
  }

  const count = refused.length === 1 ? "an error" : `${refused.length} errors`;
  throw refusal(
    refused[0]?.code ?? "invalid",
    `Nothing was changed, because of ${count}:`,
    refused.map((problem) => (isTargeted ? problem.text : format(problem))),
  );
}

/** The exit code of `not-promotable` is 1, unlike that of the other problems. */
function refusal(code: string, text: string, details: readonly string[] = []): SystoleError {
  return code === "not-promotable"
    ? new SystoleError(code, text, { details })
    : invalidData({ relayed: code }, text, details);
}

/** The check for a change of single elements, such as the creation or update of a resource. */
export function checkAgents(connection: Connection, force: boolean, format = problemText): Check {
  return async (now, next) => {
    const [running, configuration] = [now, next].map((cib) => childNamed(cib, "configuration"));
    return configuration === undefined
      ? []
      : refuseUnusable(connection, configuration, running, { force, isTargeted: true, format });
  };
}

/**
 * The check for changes that only rearrange resources. It looks only at problems of clones.
 */
export function checkClones(connection: Connection): Check {
  return async (now, next) => {
    const ofClones = async (cib: Element): Promise<readonly Diagnostic<string>[]> => {
      const configuration = childNamed(cib, "configuration");
      const found = configuration === undefined ? [] : await agentDiagnostics(connection, configuration);
      return found.filter(({ code }) => OF_CLONES.has(code));
    };
    const found = await ofClones(next);
    const added = found.length === 0 ? [] : introduced(found, await ofClones(now), next);
    const error = added.find((problem) => isBlocking(problem, { isTargeted: true, existingIds: new Set() }));
    if (error !== undefined) throw refusal(error.code, `${error.text} Nothing was changed.`);
    return added.map((problem) => diagnosticProblem(problem, problem.text));
  };
}

/**
 * Warns if a change of properties makes the watchdog timeout too short. The node is asked, because only it knows the
 * detection timeout that the watchdog timeout must allow for.
 */
export async function timeoutWarnings(connection: Connection, { before, after }: CibPair): Promise<Problem[]> {
  const [old, wanted] = [before, after].map((cib) => watchdogUse(cib));
  const configuration = childNamed(after, "configuration");
  const isSame = old?.totalMs === wanted?.totalMs && old?.isDerived === wanted?.isDerived;
  if (configuration === undefined || wanted === undefined || isSame) return [];

  const problems = await agentDiagnostics(connection, configuration);
  return problems
    .filter(({ code }) => code === SHORT_TIMEOUT)
    .map((problem) => diagnosticProblem(problem, problem.text));
}

export async function agentDiagnostics(
  connection: Connection,
  configuration: Element,
  plugins: readonly string[] = [],
): Promise<readonly Diagnostic<string>[]> {
  const params = { configuration, ...(plugins.length > 0 && { plugins: [...plugins] }) };
  return (await connection.call("cib-check", params, { timeoutMs: CHECK_TIMEOUT_MS })).problems;
}

/** The `name` attributes of the elements with these ids. */
function namesOf({ attributes: { id = "", name }, children }: Element, ids: ReadonlySet<string>): string[] {
  return ids.has(id) && name !== undefined ? [name] : children.flatMap((child) => namesOf(child, ids));
}

/** Refuses placeholders that would overwrite real passwords. A file from a report or from a read-only user has them. */
export function refuseRedacted(changes: readonly CibChange[], file: string): void {
  // `secret:kept` is replaced by the cluster's value only where it is the whole value.
  if (setsValue(changes, (value) => value !== KEPT_SECRET && value.includes(KEPT_SECRET))) {
    const text = `Nothing was changed: ${file} has ${KEPT_SECRET} inside a longer value, but it can only stand for a whole, unchanged value. Write the whole value with its password, or put that value into a file on every node and name the file: secret:file:/etc/systole/NAME`;
    throw invalidData("secrets-missing", text);
  }
  // The asterisks of redaction count also inside a value, as in `--password ******`. A longer row of asterisks is the
  // user's own text.
  if (!setsValue(changes, (value) => value.split(/[^*]+/).includes(BLOT))) return;
  const text = `Nothing was changed: ${file} has "${BLOT}" instead of secrets. Use a file that root has written with "systole cib query", or write the secrets into this one.`;
  throw invalidData("secrets-missing", text);
}

function setsValue(changes: readonly CibChange[], matches: (value: string) => boolean): boolean {
  const hasMatch = ({ attributes, children }: Element): boolean =>
    matches(attributes["value"] ?? "") || children.some(hasMatch);
  return changes.some(
    (change) =>
      (change.operation === "create" && hasMatch(change.element)) ||
      (change.operation === "modify" && matches(change.set["value"] ?? "")),
  );
}
