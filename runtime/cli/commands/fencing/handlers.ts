// Prompts and output of `systole fence`, `fence confirm` and `fencing`.

import {
  confirmationWarning,
  confirmFenced,
  type DeviceStatus,
  fence,
  type RatedFencing,
  rateFencing,
} from "../../../client/fencing.ts";
import { asLines } from "../../../model/one-line.ts";
import { refused } from "../../../os/errors.ts";
import { askForName } from "../../confirm.ts";
import type { CliIo } from "../../io.ts";
import { applyOptions, printDangers } from "../../run-change.ts";
import { printResult, type SessionOptions, withClient } from "../../session.ts";

export interface FenceFlags extends SessionOptions {
  readonly action: "off" | "reboot" | "on";
  readonly yes?: true;
}

export async function runFence(io: CliIo, options: FenceFlags, name: string): Promise<void> {
  const { action, yes } = options;
  const effect = action === "on" ? "is switched on" : "loses power at once, with everything that runs there";
  const confirmNode = async (node: string): Promise<boolean> => {
    if (!yes) await askForName(io, "the node's name", node, `${node} ${effect}.`, `${node} was not fenced`);
    return true;
  };
  // The operator confirms by typing the node's name, so dangers are only printed, without the usual countdown.
  const onDanger = (dangers: readonly string[]): void => printDangers(io, dangers);
  const summary = await withClient(io, options, (session) =>
    fence(session, name, Object.assign(applyOptions(io, options), { action, confirmNode, onDanger })),
  );
  printResult(io, options, { summary }, summary);
}

export async function runConfirm(io: CliIo, options: FenceFlags, name: string): Promise<void> {
  const confirmNode = async (node: string): Promise<boolean> => {
    const warning = confirmationWarning(node);
    if (!options.yes) await askForName(io, "the node's name", node, warning, "nothing was confirmed");
    return true;
  };
  const summary = await withClient(io, options, (session) =>
    confirmFenced(session, name, Object.assign(applyOptions(io, options), { confirmNode })),
  );
  printResult(io, options, { summary }, summary);
}

export async function showFencing(io: CliIo, options: SessionOptions): Promise<void> {
  const rated = await withClient(io, options, rateFencing);
  io.out(asLines(options.json ? [JSON.stringify(await reportOf(rated))] : statusLines(rated)));
  const text = "Not every node can be fenced from every other node. Correct the problems listed above.";
  if (!rated.ready) throw refused("not-ready", options.json ? "" : text);
}

/** The report for `--json`. The checks are imported here because they are slow to load, and `fence` must be quick. */
async function reportOf({ board, report, ratings }: RatedFencing) {
  const { fencingProblems } = await import("../../../advice/checks/all.ts");
  return { ...board, problems: fencingProblems(report, ratings) };
}

function statusLines({ board: { nodes, silent }, ratings }: RatedFencing): string[] {
  const lines = nodes.flatMap(({ name, devices }) => {
    const notes = ratings.find(({ node }) => node === name)?.notes ?? [];
    return [name, ...[...devices.flatMap(deviceLines), ...notes].map((line) => `  ${line}`)];
  });
  const missing =
    silent.length === 0 ? [] : [`No answer from ${silent.join(", ")}: it is unknown what they can fence.`];
  return [
    ...lines,
    "",
    ...missing,
    ...(nodes.every(({ devices }) => devices.every(({ machine }) => machine === "same"))
      ? ["Nothing was switched."]
      : [
          "Nothing was switched. Only a test shows that a device switches the right machine: systole fence NODE --action reboot",
        ]),
  ];
}

/** Nodes with the same reading share a line; each failure has its own. */
function deviceLines({ id, type, machine, readings }: DeviceStatus): string[] {
  const start = `${id} (${type})`;
  const identity = machine === "same" ? [`${start} switches the right machine, as its UUID or host name shows`] : [];
  const powers = [...new Set(readings.flatMap(({ power }) => power ?? []))];
  const read = powers.map((power) => {
    const same = readings.filter((reading) => reading.power === power);
    const slowestMs = Math.max(...same.map(({ tookMs }) => tookMs));
    return `${start} reads "${power}" from ${same.map(({ from }) => from).join(", ")}, in ${slowestMs} ms at most`;
  });
  const failed = readings.flatMap(({ from, problem }) =>
    problem === undefined ? [] : [`${start} fails from ${from}: ${problem}`],
  );
  return [...identity, ...read, ...failed];
}
