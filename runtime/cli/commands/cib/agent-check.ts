// Before a configuration is applied, the node that is asked looks whether its plugins can run it.

import type { ApiClient } from "../../../client/connection.ts";
import { childNamed, type Element } from "../../../kernel/cib/element.ts";
import type { CibChange } from "../../../kernel/messages.ts";
import { BLOT } from "../../../model/secrets.ts";
import { type Problem, problemText } from "../../../model/validate.ts";
import { EXIT, SystoleError } from "../../../os/errors.ts";
import { CliFailure } from "../../failure.ts";
import { problemsOnFirstRelease } from "../../older-nodes.ts";
import type { Check } from "../../session.ts";

/** Plugins that do not run yet are started for it. */
const CHECK_TIMEOUT_MS = 60_000;

/** That there is no plugin is no reason to refuse a new resource: it may come later. */
const MAY_COME: ReadonlySet<string> = new Set(["plugin-missing", "agent-unsupported"]);

/** What a person who types a new resource has mistyped; in a configuration that has worked with such an agent, it may be meant. */
const MISTYPED: ReadonlySet<string> = new Set([...MAY_COME, "unknown-parameter", "missing-parameter"]);

const OF_CLONES: ReadonlySet<string> = new Set(["clone-meta", "exclusive-cloned"]);

/** How strictly to look, and how to say what is found. */
interface UseOptions {
  /** All is let through. */
  readonly force: boolean;
  /** A command has made the difference, so that also a warning about it is refused, and an old one is none of its business. */
  readonly typed?: boolean;
  /** How a problem is told. */
  readonly sentence?: (problem: Problem) => string;
}

/**
 * Warnings in words.
 * @throws CliFailure with what would stop something, or never start it; what was wrong before is let through.
 */
export async function refuseUnusable(
  client: ApiClient,
  next: Element,
  running: Element | undefined,
  { force, typed = false, sentence = problemText }: UseOptions,
): Promise<string[]> {
  const found = await problemsOf(client, next);
  if (found.length === 0) return [];
  const before = new Set((running === undefined ? [] : await problemsOf(client, running)).map(problemText));
  const known = new Set(running === undefined ? [] : resourceIds(running));
  const isRefused = (problem: Problem): boolean => {
    if (force || before.has(problemText(problem))) return false;
    if (problem.severity === "error" || (typed && MISTYPED.has(problem.code))) return true;
    return MAY_COME.has(problem.code) && known.has(problem.id ?? "");
  };
  const refused = found.filter(isRefused);
  if (refused.length === 0) {
    return found.filter((problem) => !typed || !before.has(problemText(problem))).map(sentence);
  }
  // A misspelt name also leaves the right one missing, which would only distract.
  const unknown = typed ? refused.filter(({ code }) => code === "unknown-parameter") : [];
  if (unknown.length > 0) {
    const texts = unknown.map(({ text }) => text.replace(/^\S+ has no parameter/, "Unknown parameter"));
    throw new CliFailure("unknown-parameter", EXIT.data, `${texts.join(" ")} Nothing was changed.`);
  }
  const count = refused.length === 1 ? "an error" : `${refused.length} errors`;
  throw new CliFailure(
    refused[0]?.code ?? "invalid",
    EXIT.data,
    `Nothing was changed, because of ${count}:`,
    refused.map((problem) => (typed ? problem.text : sentence(problem))),
  );
}

/** The same for the change that a command has made; warnings are added to `warnings`. */
export function checkTyped(client: ApiClient, force: boolean, warnings: string[] = []): Check {
  return async (now, next) => {
    const [running, configuration] = [now, next].map((cib) => childNamed(cib, "configuration"));
    if (configuration === undefined) return;
    warnings.splice(
      0,
      warnings.length,
      ...(await refuseUnusable(client, configuration, running, { force, typed: true })),
    );
  };
}

/** For commands that only rearrange resources: the paths of their other problems change, and those are not new. */
export function checkClones(client: ApiClient, warnings: string[]): Check {
  return async (now, next) => {
    const ofClones = async (cib: Element): Promise<readonly Problem[]> => {
      const configuration = childNamed(cib, "configuration");
      const found = configuration === undefined ? [] : await problemsOf(client, configuration);
      return found.filter(({ code }) => OF_CLONES.has(code));
    };
    const found = await ofClones(next);
    const before = new Set(found.length === 0 ? [] : (await ofClones(now)).map(({ text }) => text));
    const added = found.filter(({ text }) => !before.has(text));
    const error = added.find(({ severity }) => severity === "error");
    if (error !== undefined) throw new CliFailure(error.code, EXIT.data, `${error.text} Nothing was changed.`);
    warnings.splice(0, warnings.length, ...added.map(({ text }) => text));
  };
}

async function problemsOf(client: ApiClient, configuration: Element): Promise<readonly Problem[]> {
  try {
    return (await client.call("cib-check", { configuration }, { timeoutMs: CHECK_TIMEOUT_MS })).problems;
  } catch (error) {
    if (error instanceof SystoleError && error.code === "node-too-old")
      return problemsOnFirstRelease(configuration, client.hello.node);
    throw error;
  }
}

function resourceIds(element: Element): string[] {
  return [
    ...(element.name === "primitive" ? [element.attributes["id"] ?? ""] : []),
    ...element.children.flatMap(resourceIds),
  ];
}

/** Who took the file from a report, or may only look, has no passwords in it. To apply them would lose those that run. */
export function refuseBlotted(changes: readonly CibChange[], file: string): void {
  // Also inside a value, as in `--password ******`. A longer row of asterisks is the user's own text.
  const isRedacted = (value = ""): boolean => value.split(/[^*]+/).includes(BLOT);
  const isBlotted = ({ attributes, children }: Element): boolean =>
    isRedacted(attributes["value"]) || children.some(isBlotted);
  const isLoss = changes.some(
    (change) =>
      (change.operation === "create" && isBlotted(change.element)) ||
      (change.operation === "modify" && isRedacted(change.set["value"])),
  );
  if (!isLoss) return;
  const text = `Nothing was changed: ${file} has "${BLOT}" in the place of secrets. Take a file that root has written with "systole cib query", or write the secrets into this one.`;
  throw new CliFailure("secrets-missing", EXIT.data, text);
}
