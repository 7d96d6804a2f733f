// Prompts and output of `systole cluster stop`, `start` and `wait`.

import { awaitReady } from "../../../client/cluster/ready.ts";
import { servicesToStart, startCluster } from "../../../client/cluster/start.ts";
import { type StopOptions, stopCluster } from "../../../client/cluster/stop.ts";
import { usage } from "../../../client/errors.ts";
import { askForName } from "../../confirm.ts";
import type { CliIo } from "../../io.ts";
import { applyChange, applyOptions, printApplied, printPreview } from "../../run-change.ts";
import { type ChangeOptions, printResult, type SessionOptions, socketPath, withClient } from "../../session.ts";
import { readValidity } from "../member/handlers.ts";

export interface StopFlags extends ChangeOptions, StopOptions {}

export interface StartFlags extends ChangeOptions {
  readonly without?: string;
}

export async function runStop(io: CliIo, flags: StopFlags): Promise<void> {
  await withClient(io, flags, async (session) => {
    const stop = await stopCluster(session, flags);
    if (flags.plan) return printPreview(io, { ...flags, forceSwitchover: true }, stop.hold);
    const { services, leftRunning } = stop;
    const { cluster } = session.hello;
    const effect = `${services.length} services of the cluster ${cluster} stop${flags.keepNodes ? "" : ", and then all nodes"}.`;
    if (!flags.yes) await askForName(io, "the cluster's name", cluster, effect, "nothing was stopped");
    const { nodes, summary } = await stop.apply(applyOptions(io, flags));
    printResult(io, flags, { services, leftRunning, nodes }, summary);
  });
}

export async function runStart(io: CliIo, flags: StartFlags): Promise<void> {
  await withClient(io, flags, async (session) => {
    const without = (flags.without ?? "").split(",").flatMap((name) => name.trim() || []);
    const change = await startCluster(session, { without });
    if (flags.plan) return printPreview(io, flags, change);
    const applied = await applyChange(io, flags, change);
    const wait = flags.wait === true && applied.changed && servicesToStart(applied.before).length > 0;
    // The warnings concern only the plan.
    const view = { lines: () => [applied.summary], settledKey: "runs" };
    await printApplied(io, { ...flags, wait }, { ...applied, warnings: [], deferred: [] }, view);
  });
}

export interface WaitFlags extends SessionOptions {
  readonly nodes?: string;
  readonly timeout: string;
}

export async function runWait(io: CliIo, flags: WaitFlags): Promise<void> {
  if (flags.nodes !== undefined && !/^[1-9]\d*$/.test(flags.nodes))
    throw usage(`--nodes needs a positive number, not "${flags.nodes}".`);

  const nodes = flags.nodes === undefined ? undefined : Number(flags.nodes);
  await awaitReady(socketPath(io, flags), { nodes, timeoutMs: readValidity(flags.timeout) });
  printResult(io, flags, {}, "The cluster is ready.");
}
