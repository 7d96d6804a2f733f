// Prompts and output of `systole cluster stop` and `start`.

import { servicesToStart, startCluster } from "../../../client/cluster/start.ts";
import { type StopOptions, stopCluster } from "../../../client/cluster/stop.ts";
import { askForName } from "../../confirm.ts";
import type { CliIo } from "../../io.ts";
import { applyChange, applyOptions, printApplied, printPreview } from "../../run-change.ts";
import { type ChangeOptions, printResult, withClient } from "../../session.ts";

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
