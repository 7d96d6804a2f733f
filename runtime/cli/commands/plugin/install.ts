// Prompts and output of the commands that change or verify the cluster's plugins.

import { bundlePlugin, readSignatures, type SignedBundle } from "../../../client/plugins/bundle.ts";
import {
  addPlugin,
  approvePlugin,
  type PluginOptions,
  type PluginResult,
  removePlugin,
  rollbackPlugin,
  updatePlugin,
  verifyPlugins,
} from "../../../client/plugins/install.ts";
import { type Approver, type Review, ReviewError } from "../../../client/plugins/review.ts";
import type { Session } from "../../../client/session.ts";
import { parseMilliseconds } from "../../../model/values/duration.ts";
import { refused, SystoleError } from "../../../os/errors.ts";
import { askYes } from "../../confirm.ts";
import { type CliIo, renderOptions } from "../../io.ts";
import { applyOptions } from "../../run-change.ts";
import { type ChangeOptions, printResult, type SessionOptions, withClient } from "../../session.ts";
import { parameterChangeLines } from "./format-parameters.ts";
import { reviewData, reviewLines, verificationLines } from "./format-review.ts";

/** The flags of all these commands; each has a subset. */
export interface PluginFlags extends ChangeOptions {
  readonly kind?: string;
  readonly bundled?: true;
  readonly sha512?: string;
  readonly signature?: readonly string[];
  readonly without?: readonly string[];
  readonly pending?: true;
  readonly update?: true;
  readonly force?: true;
  readonly revert?: true;
  readonly canary?: true;
  readonly for?: string;
}

export async function runAdd(io: CliIo, flags: PluginFlags, spec: string): Promise<void> {
  const signed = await signedBundle(flags, spec);
  printInstalled(io, flags, await withApproval(io, flags, (session, options) => addPlugin(session, signed, options)));
}

export async function runUpdate(io: CliIo, flags: PluginFlags, spec: string): Promise<void> {
  const canaryMs = canaryMsOf(flags);
  const signed = await signedBundle(flags, spec);
  const update = (session: Session, options: PluginOptions) =>
    updatePlugin(session, signed, Object.assign(options, { canaryMs }));
  printInstalled(io, flags, await withApproval(io, flags, update));
}

export async function runApprove(io: CliIo, flags: PluginFlags, name: string): Promise<void> {
  printInstalled(io, flags, await withApproval(io, flags, (session, options) => approvePlugin(session, name, options)));
}

export async function runRollback(io: CliIo, flags: PluginFlags, name: string): Promise<void> {
  const { warnings, ...done } = await withApproval(io, flags, (session, options) =>
    rollbackPlugin(session, name, options),
  );
  printResult(io, flags, done, done.summary, [
    ...parameterChangeLines(done.parameters, renderOptions(io)),
    ...warnings,
  ]);
}

export async function runRemove(io: CliIo, flags: PluginFlags, name: string): Promise<void> {
  const { warnings, ...done } = await withApproval(io, flags, (session, options) =>
    removePlugin(session, name, options),
  );
  printResult(io, flags, done, [done.summary, ...warnings].join("\n"));
}

export async function runVerify(io: CliIo, flags: SessionOptions, name: string | undefined): Promise<void> {
  const plugins = await withClient(io, flags, (session) => verifyPlugins(session, name));
  const ok = plugins.every(({ good }) => good);
  io.out(
    `${flags.json ? JSON.stringify({ ok, plugins }) : verificationLines(plugins, renderOptions(io)).join("\n")}\n`,
  );
  if (!ok) throw refused("plugin-verify", flags.json ? "" : "A plugin does not match the cluster's plugin lock.");
}

async function signedBundle(flags: PluginFlags, spec: string): Promise<SignedBundle> {
  return { signatures: readSignatures(flags.signature), bundle: await bundlePlugin(spec, flags) };
}

function canaryMsOf({ canary, for: duration = "" }: PluginFlags): number {
  if (!canary) return 0;
  const ms = parseMilliseconds(duration);
  if (ms !== undefined && ms > 0) return ms;
  throw new SystoleError("usage", `"${duration}" is not a duration. Example: --for 30s.`);
}

function linesOf(io: CliIo, flags: PluginFlags, review: Review): string[] {
  return reviewLines(review, { without: flags.without ?? [], canaryMs: canaryMsOf(flags) }, renderOptions(io));
}

function defaultQuestion({ name, candidate, installed }: Review): string {
  return candidate && installed ? `Update ${name}?` : `Grant ${name} these permissions?`;
}

/** Returns the function that approves a review, by --yes or by a prompt. Undefined if the operator cannot be asked. */
export function approverOf(io: CliIo, flags: PluginFlags, question = defaultQuestion): Approver | undefined {
  const prompt = (review: Review): Promise<boolean> => {
    io.err(`${linesOf(io, flags, review).join("\n")}\n`);
    return askYes(io, question(review));
  };
  return flags.yes ? () => true : io.inIsTerminal && !flags.json ? prompt : undefined;
}

/** Adds the plugin's review to a `ReviewError`, since the review explains the refusal. Other errors are unchanged. */
export function withReview(io: CliIo, flags: PluginFlags, error: unknown): unknown {
  if (!(error instanceof ReviewError)) return error;

  const noTerminal =
    "Nothing was changed: the plugin needs your approval, and there is no terminal to ask. Check its permissions and any warnings, then add --yes.";
  return new SystoleError(error.code, error.code === "plugin-approval" ? noTerminal : error.message, {
    category: "failed",
    details: flags.json ? [] : linesOf(io, flags, error.review),
    data: { review: reviewData(error.review) },
  });
}

/** Runs an operation on a session, with the operator as the approver of the plugin's permissions. */
export function withApproval<Result>(
  io: CliIo,
  flags: PluginFlags,
  operation: (session: Session, options: PluginOptions) => Promise<Result>,
  question = defaultQuestion,
): Promise<Result> {
  const options = Object.assign(applyOptions(io, flags), flags, { approve: approverOf(io, flags, question) });
  return withClient(io, flags, (session) => operation(session, options)).catch((error: unknown) => {
    throw withReview(io, flags, error);
  });
}

/** Prints the result. Prints the review too, unless a prompt has shown it. */
function printInstalled(io: CliIo, flags: PluginFlags, { review, warnings: _, ...done }: PluginResult): void {
  const lines = review !== undefined && (flags.yes || flags.pending) ? linesOf(io, flags, review) : [];
  const offer = review?.candidate?.offer;
  const identity = offer && { kind: offer.plugin.kind, name: offer.plugin.name, sha512: offer.sha512 };
  const text = offer && !done.changed ? `${done.summary}\nThis node has the plugin now.` : done.summary;
  printResult(io, flags, { ...done, ...identity }, text, lines);
}
