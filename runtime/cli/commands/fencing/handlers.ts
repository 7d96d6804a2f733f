// What `systole fencing` does: one node asks all, and each reads the power of the others. Nothing is switched.

import { LOOK_TIMEOUT_MS } from "../../../node/fencing/power-check.ts";
import { EXIT } from "../../../os/errors.ts";
import type { ApiResult } from "../../../protocol/control/schema.ts";
import { CliFailure } from "../../failure.ts";
import type { CliIo } from "../../io.ts";
import { printable } from "../../render/text.ts";
import { type SessionOptions, withClient } from "../../session.ts";

/** The node waits for the others a little longer than a look takes. */
const TIMEOUT_MS = LOOK_TIMEOUT_MS + 15_000;
/** Devices that have their power from the server that they switch. */
const OF_THE_SERVER = /^(systole:(ipmi|redfish)|fence_(ipmilan\w*|idrac|drac5?|ilo\w*|imm|redfish|amt\w*))$/;

const MACHINES = {
  same: "switches the right machine, as its UUID or host name shows",
  other: "would switch ANOTHER MACHINE: its UUID is not that of this node. Correct pcmk_host_map, or the address",
} as const;

type FencingBoard = ApiResult<"fencing">;
type Device = FencingBoard["nodes"][number]["devices"][number];

/** Prints the board. Fails when a node cannot be fenced from everywhere. */
export async function showFencing(io: CliIo, options: SessionOptions): Promise<void> {
  const board = await withClient(io, options, (client) => client.call("fencing", {}, { timeoutMs: TIMEOUT_MS }));
  if (options.json) io.out(`${JSON.stringify(board)}\n`);
  else io.out(`${textOf(board).map(printable).join("\n")}\n`);
  if (isReady(board)) return;
  const said = "Not every node can be fenced from every other node. Correct what the list above names.";
  throw new CliFailure("not-ready", EXIT.failed, options.json ? "" : said);
}

/** A cluster of one node has nobody who could fence it, and nobody who needs to. */
function isReady({ nodes, silent, readers }: FencingBoard): boolean {
  if (nodes.length === 1) return true;
  if (nodes.some(({ name, devices }) => readers.includes(name) && devices.some(isWrong))) return false;
  const isRead = ({ readings, machine }: Device): boolean =>
    machine !== "other" && readings.every(({ power }) => power === "on" || power === "off");
  return silent.length === 0 && nodes.every(({ devices }) => devices.length > 0 && devices.every(isRead));
}

function textOf({ nodes, readers, silent }: FencingBoard): string[] {
  const lines = nodes.flatMap(({ name, devices }) => [
    name,
    ...devicesText(devices, { isRead: readers.some((reader) => reader !== name), isHere: readers.includes(name) }).map(
      (line) => `  ${line}`,
    ),
  ]);
  const missing =
    silent.length === 0 ? [] : [`No answer from ${silent.join(", ")}: what can be fenced from there is not known.`];
  return [
    ...lines,
    "",
    ...missing,
    ...(nodes.every(({ devices }) => devices.every(({ machine }) => machine === "same"))
      ? ["Nothing was switched."]
      : ["Nothing was switched. Only a test shows that a device switches the right machine: systole fence NODE"]),
  ];
}

/** It says "off" of a node that has just answered. */
function isWrong({ readings }: Device): boolean {
  return readings.some(({ power }) => power === "off");
}

function devicesText(
  devices: readonly Device[],
  { isRead, isHere }: { readonly isRead: boolean; readonly isHere: boolean },
): string[] {
  if (!isRead) return ["No other node is here that could fence it."];
  if (devices.length === 0)
    return ["No fence device can switch it. Add one, or correct its pcmk_host_map or pcmk_host_list."];
  const own = devices.every(({ type }) => OF_THE_SERVER.test(type))
    ? ["When this server loses all power, nothing can read that it is off. A device of another kind closes this gap."]
    : [];
  const wrong = devices
    .filter((device) => isHere && isWrong(device))
    .map(
      ({ id }) =>
        `${id} reads "off", but this node is on. If the node runs on another supply, as after a fence that failed halfway, switch this one on. Otherwise ${id} is WRONG: check its machine or outlet for the node (pcmk_host_map).`,
    );
  return [...devices.flatMap(deviceText), ...wrong, ...own];
}

/** Who has read the same stands in one line; each problem has its own. */
function deviceText({ id, type, machine, readings }: Device): string[] {
  const start = `${id} (${type})`;
  const whose = machine === undefined ? [] : [`${start} ${MACHINES[machine]}`];
  const powers = [...new Set(readings.flatMap(({ power }) => power ?? []))];
  const read = powers.map((power) => {
    const same = readings.filter((reading) => reading.power === power);
    const slowestMs = Math.max(...same.map(({ tookMs }) => tookMs));
    return `${start} reads "${power}" from ${same.map(({ from }) => from).join(", ")}, in ${slowestMs} ms at most`;
  });
  const failed = readings.flatMap(({ from, problem }) =>
    problem === undefined ? [] : [`${start} fails from ${from}: ${problem}`],
  );
  return [...whose, ...read, ...failed];
}
