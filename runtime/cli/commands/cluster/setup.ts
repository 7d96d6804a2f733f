// Arguments and output of `systole cluster init`, `join` and `invite`.

import { FAILOVER_CHOICES, failoverChoiceLines } from "../../../client/cluster/failover-choices.ts";
import {
  awaitQuorum,
  type Command,
  type LaunchedNode,
  type LaunchOptions,
  launchFirstNode,
  launchNode,
} from "../../../client/cluster/launch.ts";
import type { Setting } from "../../../client/cluster/settings.ts";
import { initCluster, joinCluster, type MachineOptions } from "../../../client/cluster/setup.ts";
import { setUnfenced } from "../../../client/cluster/unfenced.ts";
import { usage } from "../../../client/errors.ts";
import { type IfMissing, requireSame } from "../../../client/existing/compare.ts";
import { existingNode } from "../../../client/existing/machine.ts";
import { invite } from "../../../client/members.ts";
import { queryCib } from "../../../client/session.ts";
import { readText } from "../../../formats/text.ts";
import type { Element } from "../../../kernel/cib/element.ts";
import { isUnfenced } from "../../../model/cib/unfenced-mode.ts";
import { quorumRequestOf } from "../../../model/records/quorum.ts";
import { TWO_NODE_REMEDY, twoNodesProblems, UNFENCED_REMARK, UNFENCED_REMEDY } from "../../../model/two-nodes.ts";
import type { NodeConfig } from "../../../node/config/config.ts";
import { MAX_CREDENTIAL_BYTES, readFileBounded } from "../../../os/bounded-read.ts";
import { errorText, SystoleError } from "../../../os/errors.ts";
import { readDevices, serves } from "../../../services/fencer/devices.ts";
import { callerOf } from "../../caller.ts";
import type { CliIo } from "../../io.ts";
import { printResult, printUnchanged, type SessionOptions, withClient } from "../../session.ts";
import { formatToken, readAddress, readValidity } from "../member/handlers.ts";
import { type ClusterFlags, clusterSettings, mergeSettings, readSettings } from "./setup-flags.ts";

const TWO_NODE_SETTING = `For the first two: ${TWO_NODE_REMEDY}`;

interface MachineFlags extends IfMissing {
  readonly json?: true;
  readonly node?: string;
  readonly address?: readonly string[];
  readonly dir: string;
  readonly start: boolean;
  readonly set?: readonly string[];
}

interface ChoiceFlags extends ClusterFlags {
  readonly unfenced?: true;
  readonly start: boolean;
  readonly json?: true;
}

function hasChosen({ twoNode, arbiter, unfenced }: ChoiceFlags, settings: readonly Setting[]): boolean {
  return (
    twoNode === true || unfenced === true || arbiter !== undefined || settings.some(({ path }) => path[0] === "quorum")
  );
}

/**
 * Asks how two nodes should fail over. Returns the flags with the answer added. Only an operator at a terminal who has
 * not chosen yet is asked.
 */
async function withChoice<Flags extends ChoiceFlags>(
  io: CliIo,
  flags: Flags,
  settings: readonly Setting[],
): Promise<Flags> {
  if (flags.unfenced && !flags.start)
    throw usage('--unfenced needs a running node. With --no-start, run "systole cluster unfenced on" after the start.');
  if (hasChosen(flags, settings) || !flags.start || flags.json || !io.inIsTerminal || !io.outIsTerminal) return flags;

  const items = FAILOVER_CHOICES.map(({ name, consequence }, at) => `  ${at + 1}. ${name}. ${consequence}\n`);
  io.out(`Two nodes fail over only with one of these:\n${items.join("")}`);
  const answer =
    (await io.ask("Choose 1, 2 or 3, or press Enter for a cluster of three or more nodes: "))?.trim() ?? "";
  if (answer === "") return flags;

  switch (FAILOVER_CHOICES[Number(answer) - 1]?.flags) {
    case "--two-node":
      return { ...flags, twoNode: true };
    case "--unfenced":
      return { ...flags, unfenced: true };
    case "--arbiter URL":
      throw usage("Start the arbiter first (docs/operate/quorum.md), then run this command with --arbiter URL.");
    case undefined:
      throw usage(`"${answer}" is not one of the choices.`);
  }
}

export interface InitFlags extends MachineFlags, ChoiceFlags {}

export interface JoinFlags extends MachineFlags {
  readonly tokenFile?: string;
}

export async function runInit(io: CliIo, flags: InitFlags, cluster: string): Promise<void> {
  const given = readSettings(flags.set);
  const options = await withChoice(io, flags, given);
  const { arbiterTokenFile } = options;
  const arbiterToken = arbiterTokenFile === undefined ? undefined : await readTokenFile(io, arbiterTokenFile);
  const settings = mergeSettings(clusterSettings(options, arbiterToken?.trim()), given);
  const machine = machineOptions(options, settings);
  const found = flags.ifMissing ? existingNode({ name: cluster }, machine) : undefined;
  if (found && (found.hasRun || !flags.start)) return confirmNode(io, flags, found);

  const config = found?.config ?? (await initCluster(cluster, machine));
  if (!options.start) return printWritten(io, options, config, []);
  const launched = await launchFirstNode(config, launchOptions(io));
  if (options.unfenced) await withClient(io, config, (session) => setUnfenced(session, true).apply());

  const { token, untilEpochMs } = launched;
  const node = config.self.name;
  const lines = [`The cluster ${cluster} runs, with ${node} as its first node. ${formatLaunch(config, launched)}`];
  if (options.unfenced) lines.push(UNFENCED_REMARK);
  else if (!hasChosen(options, given)) lines.push(...failoverChoiceLines("running"), TWO_NODE_SETTING);
  const next = `Run this on ${config.quorum.mode === "fence" ? "the second" : "each further"} machine, within an hour:\n  systole cluster join ${token}`;
  printResult(io, options, { changed: true, cluster, node, file: config.file, token, untilEpochMs }, next, lines);
}

export async function runJoin(io: CliIo, options: JoinFlags, argument: string | undefined): Promise<void> {
  const token = await tokenText(io, argument, options.tokenFile);
  const machine = machineOptions(options, readSettings(options.set));
  const found = options.ifMissing ? existingNode({ token }, machine) : undefined;
  if (found && (found.hasRun || !options.start)) return confirmNode(io, options, found);

  const { config, notes } = found ? { ...found, notes: [] } : await joinCluster(token, machine);
  if (!options.start) return printWritten(io, options, config, notes);

  const launched = await launchNode(config, launchOptions(io));
  const { cib } = await withClient(io, config, queryCib);
  const { cluster, file, self } = config;
  const text = `${self.name} belongs to ${cluster} now, which has ${launched.members} nodes here.`;
  const lines = [
    formatLaunch(config, launched),
    ...notes,
    ...(isUnfenced(cib) ? [UNFENCED_REMARK] : twoNodeNotes(config, cib)),
  ];
  printResult(io, options, { changed: true, cluster, node: self.name, file, nodes: launched.members }, text, lines);
}

/**
 * Reports, for `--if-missing`, that the node exists already. Does not start the node: it may have been stopped for
 * repairs, or removed from its cluster.
 */
async function confirmNode(io: CliIo, flags: InitFlags, found: { config: NodeConfig; summary: string }): Promise<void> {
  const { config, summary } = found;
  const { cluster, self, file } = config;
  const nodes = flags.start ? await withClient(io, config, awaitQuorum) : undefined;
  if (flags.unfenced) {
    const matches = { "unfenced mode": isUnfenced((await withClient(io, config, queryCib)).cib) };
    requireSame(`The cluster ${cluster}`, matches, "To preview the switch: systole cluster unfenced on --plan");
  }

  printUnchanged(io, flags, { cluster, node: self.name, file, nodes, summary });
}

export async function runInvite(io: CliIo, options: SessionOptions & { readonly for: string }): Promise<void> {
  const forMs = readValidity(options.for);
  const done = await withClient(io, options, (session) => invite(session, forMs));
  printResult(io, options, done, formatToken("each new machine", done));
}

function machineOptions({ node, address = [], dir }: MachineFlags, settings: readonly Setting[]): MachineOptions {
  return { node, links: address.map(readAddress), directory: dir, settings };
}

function launchOptions(io: CliIo): LaunchOptions {
  return { command: ownCommand(), who: callerOf(io) };
}

/** The command line that runs this program again. */
export function ownCommand(): Command {
  return [process.execPath, ...process.execArgv, process.argv[1] ?? ""];
}

function printWritten(io: CliIo, options: MachineFlags, { file }: NodeConfig, notes: readonly string[]): void {
  printResult(io, options, { changed: true, file }, `${file} is written. Start the node: systole node ${file}`, notes);
}

function formatLaunch({ file }: NodeConfig, { logFile }: LaunchedNode): string {
  if (logFile === undefined) return `It runs as the unit "systole", and starts with the machine.`;
  return `It runs in the background and writes to ${logFile}. After a reboot: systole node ${file}`;
}

interface JoinedNode extends Pick<NodeConfig, "quorum"> {
  readonly self: { readonly name: string };
}

/** Advice after a join: what the cluster still lacks to fail over between two nodes. */
export function twoNodeNotes(config: JoinedNode, cib: Element): string[] {
  // The new node may not have its vote yet.
  const quorum = { ...(quorumRequestOf(cib)?.wanted ?? config.quorum), nodes: config.quorum.nodes };
  if (twoNodesProblems({ quorum }).length > 0)
    return [
      `If one of the two nodes fails, the other has no quorum. ${TWO_NODE_REMEDY} Or add a third node.`,
      UNFENCED_REMEDY,
    ];

  const { name } = config.self;
  const devices = readDevices(cib);
  if (quorum.mode !== "fence" || devices.some((device) => serves(device, name))) return [];
  if (devices.length > 0 || config.quorum.nodes.length > 2)
    return [`Failover needs a fence device for ${name}, too. "systole status" says if it has none.`];
  return ["Failover between two nodes needs a fence device: systole fence-device create"];
}

/** Returns the token of a join, from the argument, standard input or a file. `invite` is the command that makes one. */
export async function tokenText(
  io: CliIo,
  argument: string | undefined,
  file: string | undefined,
  invite = "systole cluster invite",
): Promise<string> {
  const source = file ?? argument;
  if (source === undefined || (argument !== undefined && file !== undefined)) {
    const text = `Give the token once: as the argument, as "-" on stdin, or with --token-file. "${invite}" makes one.`;
    throw new SystoleError("usage", text);
  }
  return file === undefined && source !== "-" ? source : readTokenFile(io, source);
}

export async function readTokenFile(io: CliIo, source: string): Promise<string> {
  try {
    const bytes =
      source === "-" ? await io.readStdin(MAX_CREDENTIAL_BYTES) : readFileBounded(source, MAX_CREDENTIAL_BYTES);
    return readText(bytes, MAX_CREDENTIAL_BYTES);
  } catch (error) {
    const from = source === "-" ? "stdin" : source;
    throw new SystoleError(
      "file-unreadable",
      `The token cannot be read from ${from} (${errorText(error)}). Nothing was changed.`,
    );
  }
}
