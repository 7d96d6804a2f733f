// `npm run soak -- chaos`: real nodes under random faults, observed from outside. This is the launcher: it parses
// options, and creates and cleans up the output directory.

import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { runInNamespaces } from "../../lab/namespaces.ts";
import { requires } from "../../lab/requires.ts";
import { FAULT_KINDS, type FaultKind, isFaultKind, needsRemoteNode } from "./plan.ts";
import { CHAOS } from "./rig.ts";

/** Two nodes need an arbiter or a special rule, which is out of scope here. */
const MIN_NODES = 3;
const MAX_NODES = 9;
const MAX_REMOTE_NODES = 9;

/** Options of campaign.ts. */
export interface CampaignOptions {
  readonly folder: string;
  readonly program: string;
  readonly minutes: number;
  readonly nodes: number;
  readonly remotes: number;
  readonly seed: number;
  readonly firstRound: number;
  /** Busy loops that run throughout the campaign. */
  readonly loops: number;
  readonly kinds: readonly FaultKind[];
  /** An injected bug that must be detected: the fence device reports "off" without cutting power. */
  readonly lyingFence: boolean;
  /** Keep logs, stores and the timeline even without a violation. */
  readonly keep: boolean;
}

/** A campaign leaves this file in its directory if the output is to be kept. */
export const TIMELINE_FILE = "story.txt";

/** Runs the campaign. Returns true if it found no violation. */
export async function chaos(args: readonly string[], program: string): Promise<boolean> {
  const missing = requires(...CHAOS);
  const options = missing === false ? readOptions(args) : `The chaos campaign cannot run: ${missing}.`;
  if (typeof options === "string") {
    process.stderr.write(`${options}\n`);
    return false;
  }
  return await runCampaign("chaos", new URL("./campaign.ts", import.meta.url), { ...options, program });
}

/** Runs a program in namespaces, with these options and a new directory as `folder`. Returns true if it succeeds. */
export async function runCampaign(name: string, campaign: URL, options: object): Promise<boolean> {
  const directory = mkdtempSync(join(tmpdir(), `systole-${name}-`));
  try {
    return (await runInNamespaces(fileURLToPath(campaign), [JSON.stringify({ ...options, folder: directory })])) === 0;
  } finally {
    if (existsSync(join(directory, TIMELINE_FILE)))
      process.stdout.write(`Logs, stores and the whole story are in ${directory}\n`);
    else rmSync(directory, { recursive: true, force: true });
  }
}

/** Returns the options, or an error message. */
function readOptions(args: readonly string[]): Omit<CampaignOptions, "folder" | "program"> | string {
  const text = { type: "string" } as const;
  const flag = { type: "boolean", default: false } as const;
  const known = {
    minutes: text,
    nodes: text,
    remotes: text,
    seed: text,
    loops: text,
    round: text,
    faults: text,
    "lying-fence": flag,
    keep: flag,
  };
  try {
    const { values } = parseArgs({ args: [...args], options: known });
    const remotes = number("remotes", values.remotes ?? "0", 0, MAX_REMOTE_NODES);
    const possible = FAULT_KINDS.filter((kind) => remotes > 0 || !needsRemoteNode(kind));
    const kinds = values.faults?.split(",") ?? possible;
    const unknown = kinds.find((kind) => !isFaultKind(kind));
    if (unknown !== undefined) return `There is no fault "${unknown}". Those there are: ${FAULT_KINDS.join(", ")}.`;
    const impossible = kinds.filter(isFaultKind).find((kind) => !possible.includes(kind));
    if (impossible !== undefined) return `The fault "${impossible}" needs a remote node. Add --remotes 1.`;

    return {
      minutes: number("minutes", values.minutes ?? "5", 0, 10_000),
      nodes: number("nodes", values.nodes ?? "3", MIN_NODES, MAX_NODES),
      remotes,
      seed: number("seed", values.seed ?? "1", 0, 2 ** 31),
      firstRound: number("round", values.round ?? "1", 1, 1_000_000),
      loops: number("loops", values.loops ?? "0", 0, 1_000),
      kinds: kinds.filter(isFaultKind),
      lyingFence: values["lying-fence"],
      keep: values.keep,
    };
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

function number(name: string, text: string, least: number, most: number): number {
  const value = Number(text);
  if (value >= least && value <= most) return value;
  throw new Error(`--${name} takes a number from ${least} to ${most}, not "${text}".`);
}
