// Implements `systole patch`. Only one node is patched at a time: the node that has the "turn".

import { usage } from "../../../client/errors.ts";
import type { LinkOptions } from "../../../client/patch/link.ts";
import { abortPatch, finishPatch, type PatchResult, patchNode } from "../../../client/patch/patch.ts";
import { readRecord } from "../../../client/patch/record.ts";
import { queryReport } from "../../../client/session.ts";
import { given } from "../../../kernel/objects.ts";
import { patchFailure, patchStatus } from "../../../model/records/patch-turn.ts";
import { parseMilliseconds } from "../../../model/values/duration.ts";
import { SystoleError } from "../../../os/errors.ts";
import { callerOf } from "../../caller.ts";
import type { CliIo } from "../../io.ts";
import { applyOptions } from "../../run-change.ts";
import { printResult, type SessionOptions, socketPath, withClient } from "../../session.ts";
import { reboot, requireProgram, requireReturn, runCommand } from "./machine.ts";

interface PatchFlags extends SessionOptions {
  readonly reboot?: true;
  readonly timeout?: string;
  readonly status?: true;
  readonly abort?: true;
  readonly finish?: true;
}

/** Signals that count as Ctrl-C. They come from the stop of a timer's unit, and from a lost SSH connection. */
const END_SIGNALS = ["SIGTERM", "SIGHUP"] as const;

export async function patch(io: CliIo, flags: PatchFlags, command: readonly string[]): Promise<void> {
  const hasCommand = command.length > 0;
  if ([hasCommand, flags.status, flags.abort, flags.finish].filter(Boolean).length !== 1)
    throw usage('Give either a command after "--", or one of --status, --abort and --finish.');
  if (!hasCommand && (flags.reboot || flags.timeout !== undefined))
    throw usage("--reboot and --timeout need a command.");
  if (flags.status) return showTurn(io, flags);

  const { onProgress } = applyOptions(io, flags);
  const options = { socket: socketPath(io, flags), who: callerOf(io), ...given({ onProgress }) };
  const endTurn = flags.abort ? abortPatch : finishPatch;
  const result = await (hasCommand ? runInTurn(io, flags, command, options) : endTurn(options));
  printResult(io, flags, { ...result, changed: result.state !== "unchanged" }, result.summary);
}

async function runInTurn(
  io: CliIo,
  flags: PatchFlags,
  [program = "", ...words]: readonly string[],
  options: LinkOptions,
): Promise<PatchResult> {
  const timeoutMs = flags.timeout === undefined ? undefined : (parseMilliseconds(flags.timeout) ?? 0);
  if (timeoutMs !== undefined && timeoutMs <= 0)
    throw usage(`--timeout needs a duration such as 30min, not "${flags.timeout}".`);
  await requireProgram(io, program);
  if (flags.reboot) await withClient(io, flags, (session) => queryReport(session).then(() => requireReturn(io)));

  const ended = new AbortController();
  const end = (): void => ended.abort();
  // The handlers stay after the first signal: timeout(1) signals the process, and then its group.
  for (const name of END_SIGNALS) process.on(name, end);
  io.interrupted().addEventListener("abort", end);

  try {
    return await patchNode({
      ...options,
      ...given({ timeoutMs, reboot: flags.reboot && (async () => reboot(io)) }),
      signal: ended.signal,
      run: () => runCommand(io, program, words, flags.json ? process.stderr : process.stdout),
    });
  } finally {
    for (const name of END_SIGNALS) process.off(name, end);
  }
}

async function showTurn(io: CliIo, flags: PatchFlags): Promise<void> {
  const { cib, epochMs, node, standing } = await withClient(io, flags, queryReport);
  if (!standing?.established || !standing.primary)
    throw new SystoleError("still-working", `${node.name} has no quorum, so it cannot tell whose turn it is.`);

  const failure = patchFailure(cib, epochMs);
  if (failure !== undefined) throw new SystoleError("patch-halted", failure);

  const status = patchStatus(cib);
  const text = status?.text ?? "No node is being patched.";
  if (readRecord(cib).turn?.node === node.name) throw new SystoleError("still-working", text);
  printResult(io, flags, { patch: status }, text);
}
