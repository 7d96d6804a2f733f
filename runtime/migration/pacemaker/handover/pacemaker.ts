// Reads and changes the running Pacemaker, through its own commands.

import { readFileSync } from "node:fs";
import { findNodeState } from "../../../formats/simulate/status-edit.ts";
import { parseXml } from "../../../formats/xml.ts";
import type { Element } from "../../../kernel/cib/element.ts";
import { SystoleError } from "../../../os/errors.ts";
import { clusterNodes } from "../convert/state.ts";
import { runPacemakerTool } from "../source/pacemaker-tools.ts";
import { isInMaintenance } from "./configuration.ts";
import { hasReached, type Step } from "./journal.ts";
import { type Manager, POSITION_ATTRIBUTE } from "./managers.ts";
import { isPacemakerRunning } from "./pacemaker-stack.ts";
import { commandError, until } from "./units.ts";

export const PACEMAKER_DIRECTORY = "/var/lib/pacemaker";
export const CIB_DIRECTORY = `${PACEMAKER_DIRECTORY}/cib`;

type ToolOptions = Parameters<typeof runPacemakerTool>[2];

/**
 * Pacemaker's side of the exchange of positions, by which each node announces its last step of a handover
 * (sequence.ts). The attribute is private: it is not in the CIB, and causes no transition.
 */
export const pacemaker: Manager = {
  name: "Pacemaker",
  async publish(position) {
    if (!isPacemakerRunning()) return;
    await runPacemakerTool("attrd_updater", ["--private", "--name", POSITION_ATTRIBUTE, "--update", position]);
  },
  async positions() {
    const output = await answerOf("attrd_updater", ["--query", "--all", "--name", POSITION_ATTRIBUTE]);
    const lines = (output ?? "").matchAll(/ host="([^"]*)" value="([^"]*)"/g);
    return new Map([...lines].map(([, node = "", position = ""]) => [node, position]));
  },
};

/** @throws SystoleError `migration-step` if it fails */
export async function runTool(name: string, words: readonly string[], options?: ToolOptions): Promise<string> {
  const { code, stdout, stderr } = await runPacemakerTool(name, words, options);
  if (code !== 0) throw commandError(`${name} ${words[0]}`, stderr || stdout);
  return stdout;
}

async function answerOf(name: string, words: readonly string[]): Promise<string | undefined> {
  if (!isPacemakerRunning()) return undefined;
  const { code, stdout } = await runPacemakerTool(name, words);
  return code === 0 ? stdout : undefined;
}

/** Undefined while Pacemaker does not answer. */
export async function liveCib(): Promise<Element | undefined> {
  const xml = await answerOf("cibadmin", ["--query"]);
  return xml === undefined ? undefined : parseXml(xml);
}

/** The CIB on disk, with which Pacemaker would start. Undefined if it cannot be read. */
export function storedCib(): Element | undefined {
  try {
    return parseXml(readFileSync(`${CIB_DIRECTORY}/cib.xml`, "utf8"));
  } catch {
    return undefined;
  }
}

/**
 * Requires Pacemaker to run until the snapshot is taken (the step `frozen`). Until then, a handover reads Pacemaker's
 * state, and reaches the other nodes through it.
 * @throws SystoleError `pacemaker-unreachable`
 */
export function requirePacemaker(done: Step): void {
  if (hasReached(done, "frozen") || isPacemakerRunning()) return;
  throw new SystoleError(
    "pacemaker-unreachable",
    "Pacemaker is not running on this node. Start it, and run this again.",
  );
}

export function awaitCib(): Promise<Element> {
  return until("Pacemaker has not answered", liveCib);
}

/** The CIB once all nodes are online, and the controller has nothing left to do. */
export function idleCib(nodes: readonly string[]): Promise<Element> {
  return until(`Pacemaker has not become idle with ${nodes.join(", ")} online`, async () => {
    const cib = await liveCib();
    if (cib === undefined || !nodes.every((node) => findNodeState(cib, node)?.attributes["join"] === "member"))
      return false;

    const leader = clusterNodes(cib).find(({ id }) => id === cib.attributes["dc-uuid"]);
    const state = leader && (await answerOf("crmadmin", ["--status", leader.name]));
    return state?.includes("S_IDLE") === true && liveCib();
  });
}

export async function setMaintenance(isWanted: boolean): Promise<void> {
  if (isInMaintenance(await awaitCib()) === isWanted) return;
  await runTool("crm_attribute", ["--type", "crm_config", "--name", "maintenance-mode", "--update", `${isWanted}`]);
  await until("maintenance-mode has not changed", async () => isInMaintenance(await awaitCib()) === isWanted);
}
