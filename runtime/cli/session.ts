// One command's conversation with a node: connect, ask, change, say what came of it.

import { randomUUID } from "node:crypto";
import { type ApiClient, connectApi } from "../client/connection.ts";
import { createSession, queryCib, type Session, type VersionedCib } from "../client/session.ts";
import { applyEdits } from "../kernel/cib/edits.ts";
import { childNamed, type Element, withChildren } from "../kernel/cib/element.ts";
import type { ChangeOutcome, CibEdit, CibVersion } from "../kernel/messages.ts";
import { given } from "../kernel/objects.ts";
import type { EditResult } from "../model/edits/plan.ts";
import { joinLines } from "../model/one-line.ts";
import { differsOnlyInRecords, keepSafetyState, PLUGIN_LOCK } from "../model/records/safety-state.ts";
import { EXIT, SystoleError } from "../os/errors.ts";
import { lastWords } from "../os/exit-reason.ts";
import { changeParams } from "../protocol/control/change-check.ts";
import type { ApiParams } from "../protocol/control/schema.ts";
import { refuseIfVetoed, type VetoOptions, warnIfVetoed } from "./commands/resource/veto.ts";
import { askerFor } from "./confirm.ts";
import { CliFailure, refused } from "./failure.ts";
import { withFlagHint } from "./flag-hints.ts";
import type { CliIo } from "./io.ts";
import { socketPath } from "./options.ts";
import { whoAsks } from "./who-asks.ts";

/** How long the cluster may take to decide about a change: a view may form in between. */
const CHANGE_TIMEOUT_MS = 60_000;
/** How often a change is made anew because the configuration changed under it. */
const STALE_ATTEMPTS = 5;
/** How often a change is sent again because only the cluster's own records have changed. */
const REBASE_ATTEMPTS = 20;
/** The coordinator refuses for a version that this node may not have committed yet: how often it is polled for that, and the pause. */
const CATCH_UP_POLLS = 40;
const CATCH_UP_PAUSE_MS = 50;
/** Longest reason that is sent along with a change. */
const WHY_CHARACTERS = 500;
/** How often a change of unknown outcome is asked again, under the same id. */
const UNKNOWN_ATTEMPTS = 3;
const UNKNOWN_PAUSE_MS = 500;

/** Options that every command about a running node has. */
export interface SessionOptions {
  readonly socket?: string;
  readonly json?: true;
}

/** Options of the commands that change the configuration. */
export interface ChangeOptions extends SessionOptions, VetoOptions {
  /** Why, in the operator's words: stands in the history. */
  readonly reason?: string;
  /** Only show what would change, and what the cluster would do then. */
  readonly plan?: true;
  /** Do not ask before services stop or move. */
  readonly yes?: true;
  /** Return when the cluster has done what follows. */
  readonly wait?: boolean;
}

/** Who changes something, and why beyond what the command says. */
export interface Author {
  readonly who: string;
  readonly reason?: string;
  /** Sees what would follow before it is done. @throws CliFailure unless a person agrees */
  readonly agree?: (client: ApiClient, now: Element, next: Element) => Promise<void>;
  /** Asks the promoted instances that the change would demote. @throws CliFailure unless they agree */
  readonly checkVetoes: (client: ApiClient, now: Element, next: Element) => Promise<void>;
}

/** The author of what a command line asks for. A person at a terminal is asked; scripts are not. */
export function authorOf(io: CliIo, options: ChangeOptions): Author {
  const { reason, yes, json } = options;
  const isAsked = io.inIsTerminal && io.outIsTerminal && !yes && !json;
  return {
    who: whoAsks(io),
    checkVetoes: (client, now, next) => refuseIfVetoed(io, options, client, now, next),
    ...given({ reason, agree: isAsked ? askerFor(io) : undefined }),
  };
}

/** Connects, does the work, and ends the connection whatever happens. */
export async function withClient<T>(
  io: CliIo,
  options: SessionOptions,
  work: (session: Session) => Promise<T>,
): Promise<T> {
  const path = socketPath(io, options);
  const client = await connectApi(path).catch((error: unknown) => {
    throw withLastWords(error, path);
  });
  try {
    return await work(createSession(client, whoAsks(io)));
  } catch (error) {
    throw withFlagHint(error);
  } finally {
    client.close();
  }
}

/** Where no node runs because it was refused, that is what a person needs to know. */
function withLastWords(error: unknown, path: string): unknown {
  const words = error instanceof SystoleError && error.code === "not-running" ? lastWords(path) : undefined;
  if (words === undefined || !(error instanceof SystoleError)) return error;
  return new CliFailure(
    error.code,
    error.exitCode,
    `No node is running here. The last one ended with: ${joinLines(words)}`,
  );
}

export { queryCib };

/** What became of a change. */
export interface Changed {
  readonly changed: boolean;
  readonly summary: string;
  readonly notes: readonly string[];
  readonly version: CibVersion;
}

/** Looks at a change before the cluster is asked for it; throws what speaks against it. */
export type Check = (now: Element, next: Element) => Promise<void>;

/**
 * Makes a change out of the present CIB, and has the cluster do it. Made anew when the configuration changed in between.
 * @throws CliFailure when it is refused, or when it is unknown whether it was made.
 */
export async function change(
  client: ApiClient,
  author: Author,
  make: (cib: Element) => EditResult,
  check?: Check,
): Promise<Changed> {
  return (await changeCib(client, author, make, check)).done;
}

/** The CIB without a change and with it, both before the cluster has acted on it. */
export interface Change {
  readonly before: Element;
  readonly changed: Element;
}

/** As `change`, and with the CIBs that a command needs to wait for the result. */
export async function changeCib(
  client: ApiClient,
  author: Author,
  make: (cib: Element) => EditResult,
  check?: Check,
): Promise<Change & { readonly done: Changed }> {
  for (let attempt = 1; ; attempt += 1) {
    const base = await queryCib(client);
    const { version, cib } = base;
    const made = make(cib);
    if ("refused" in made) throw refused(made.code ?? "not-found", made.refused);
    const { edits, summary, notes } = made;
    if (edits.length === 0) return { done: { changed: false, summary, notes, version }, before: cib, changed: cib };
    const edited = applyEdits(cib, edits);
    if (!edited.ok) throw refused(edited.code, edited.reason);
    await check?.(cib, edited.cib);
    await author.agree?.(client, cib, edited.cib);
    const outcome = await requestChange(client, edits, base, { author, summary });
    if (outcome.outcome === "done")
      return { done: { changed: true, summary, notes, version: outcome.version }, before: cib, changed: edited.cib };
    if (outcome.outcome === "refused" && outcome.code === "stale" && attempt < STALE_ATTEMPTS) continue;
    throw changeFailure(outcome);
  }
}

/** Refusals of a node that can ask nobody: they speak of one asking only (`ChangeOutcome`). */
const OF_ONE_ASKING: ReadonlySet<string> = new Set(["no-quorum", "unavailable"]);

/**
 * Requests a change of `base`. All commands come through here, so this is where agents may veto. The cluster's own records, which change at any time,
 * do not make it stale.
 */
export async function requestChange(
  client: ApiClient,
  edits: readonly CibEdit[],
  base: VersionedCib,
  { author, summary }: { readonly author: Author; readonly summary: string },
): Promise<ChangeOutcome> {
  // A person may have taken minutes to agree.
  const { cib } = author.agree === undefined ? base : await queryCib(client);
  const edited = applyEdits(cib, edits);
  if (!edited.ok) return { outcome: "refused", code: cib === base.cib ? edited.code : "stale", reason: edited.reason };
  await author.checkVetoes(client, cib, edited.cib);
  const why = author.reason === undefined ? summary : `${author.reason} (${summary})`;
  // A value may be as long as it likes; its record in the log need not tell it whole.
  const record = { who: author.who, why: why.length > WHY_CHARACTERS ? `${why.slice(0, WHY_CHARACTERS)}…` : why };
  let current = base;
  for (let attempt = 1; ; attempt += 1) {
    const rebased = edits.map((edit) => (current === base ? edit : withRecordsOf(current.cib, edit)));
    const outcome = await sendChange(client, { id: randomUUID(), edits: rebased, base: current.version, ...record });
    if (outcome.outcome !== "refused" || outcome.code !== "stale" || attempt >= REBASE_ATTEMPTS) return outcome;
    const next = await cibAfter(client, current.version);
    if (next === undefined || !differsOnlyInRecords(base.cib, next.cib)) return outcome;
    current = next;
  }
}

/** A coordinator of an older release would take the outdated records in a whole configuration. */
function withRecordsOf(cib: Element, edit: CibEdit): CibEdit {
  if (edit.edit !== "replace-configuration") return edit;
  const kept = keepSafetyState(withChildren(cib, [edit.element]), cib, ({ kind }) => kind === PLUGIN_LOCK).cib;
  return { ...edit, element: childNamed(kept, "configuration") ?? edit.element };
}

/** The CIB once its configuration is no longer that version; undefined if this node does not get that far in time. */
async function cibAfter(client: ApiClient, { adminEpoch, epoch }: CibVersion): Promise<VersionedCib | undefined> {
  for (let poll = 1; poll <= CATCH_UP_POLLS; poll += 1) {
    const now = await queryCib(client);
    if (now.version.adminEpoch !== adminEpoch || now.version.epoch !== epoch) return now;
    await new Promise((resolve) => setTimeout(resolve, CATCH_UP_PAUSE_MS));
  }
  return undefined;
}

/** A request whose outcome is unknown is repeated under the same id, so it is never made twice. */
async function sendChange(client: ApiClient, request: ApiParams<"cib-change">["change"]): Promise<ChangeOutcome> {
  for (let attempt = 1; ; attempt += 1) {
    const outcome = await client.call("cib-change", changeParams(client.hello, request, true), {
      timeoutMs: CHANGE_TIMEOUT_MS,
    });
    // What was unknown stays unknown when a node then refuses only for itself.
    if (attempt > 1 && outcome.outcome === "refused" && OF_ONE_ASKING.has(outcome.code)) {
      return { outcome: "unknown", reason: `An earlier request has no answer yet, and now: ${outcome.reason}` };
    }
    if (outcome.outcome !== "unknown" || attempt >= UNKNOWN_ATTEMPTS) return outcome;
    await new Promise((resolve) => setTimeout(resolve, UNKNOWN_PAUSE_MS));
  }
}

/** The failure that a refused or unknown outcome is. */
export function changeFailure(outcome: Exclude<ChangeOutcome, { outcome: "done" }>): CliFailure {
  if (outcome.outcome === "refused") {
    const exitCode = outcome.code.startsWith("invalid") ? EXIT.data : EXIT.failed;
    return new CliFailure(outcome.code, exitCode, `Refused, nothing was changed: ${outcome.reason}`);
  }
  return new CliFailure(
    "unknown",
    EXIT.unavailable,
    `It is unknown whether the change was made: ${outcome.reason} Look with "systole status" or "systole cib query" before you ask again.`,
  );
}

/** Prints what came of a command: the sentence behind the lines, or the data. */
export function tell(
  io: CliIo,
  options: SessionOptions,
  data: object,
  text: string,
  lines: readonly string[] = [],
): void {
  if (options.json) io.out(`${JSON.stringify({ ok: true, ...data })}\n`);
  else io.out(`${[...lines, text].join("\n")}\n`);
}

/** For --plan: prints what a change would do, and changes nothing. */
export async function preview(
  io: CliIo,
  options: ChangeOptions,
  client: ApiClient,
  make: (cib: Element) => EditResult,
  check?: Check,
  /** What `check` collects. */
  warnings: readonly string[] = [],
): Promise<undefined> {
  const { version, cib } = await queryCib(client);
  const made = make(cib);
  if ("refused" in made) throw refused(made.code ?? "not-found", made.refused);
  const edited = applyEdits(cib, made.edits);
  if (!edited.ok) throw refused(edited.code, edited.reason);
  await check?.(cib, edited.cib);
  await warnIfVetoed(io, options, client, cib, edited.cib);
  // The scheduler is large.
  const { previewOf } = await import("./commands/cib/plan.ts");
  const { lines, data } = previewOf(io, cib, edited.cib);
  const { estimateDowntime, interruptionText } = await import("../client/change/downtime.ts");
  const interruptions = await estimateDowntime(client, data.actions);
  const shown = made.edits.length === 0 ? [made.summary] : [...lines, ...interruptions.map(interruptionText)];
  // The other notes report what was done.
  const notes = made.notes.filter((note) => note.startsWith("Warning:"));
  const report = { ...data, interruptions, changed: false, version, ...(notes.length > 0 && { notes }) };
  tell(io, options, report, "Nothing was changed (--plan).", [...warnings, ...notes, ...shown]);
}

/** A request without its id and author, which are filled in here. */
type Asked<T> = T extends unknown ? Omit<T, "id" | "who"> : never;

/** Asks the services for something, one after the other, and prints the answers. */
export async function requestAndTell(
  io: CliIo,
  options: SessionOptions,
  prepare: (cib: Element) => readonly Asked<ApiParams<"request">["request"]>[],
): Promise<void> {
  const texts: string[] = [];
  await withClient(io, options, async (client) => {
    const { cib } = await queryCib(client);
    for (const asked of prepare(cib)) {
      const request = { ...asked, id: randomUUID(), who: whoAsks(io) };
      const outcome = await client.call("request", { request }, { signal: io.interrupted() });
      if (outcome.outcome === "refused") {
        const mayBeDone = outcome.code === "coordinator-changed";
        throw refused(outcome.code, mayBeDone ? outcome.reason : `Not done: ${outcome.reason}`);
      }
      texts.push(outcome.text);
    }
  });
  const summary = texts.join("\n");
  tell(io, options, { summary }, summary);
}
