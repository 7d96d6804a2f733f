// Destroys this machine's node: disables its unit, and sets its state and configuration aside.
//
// The node's file is renamed to `node.json.destroyed-TIME` first, and gets its name back last, in its new place. So the
// node cannot start with only a part of its files, and the next run finds and completes an interrupted run.

import { renameSync, rmSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { shellWords } from "../../../model/command-line.ts";
import { parseConfigFile, readConfigText } from "../../../node/config/config.ts";
import { syncDirectory } from "../../../os/atomic-file.ts";
import { errorText, refused, systemCode } from "../../../os/errors.ts";
import { clearExitReason } from "../../../os/exit-reason.ts";
import { DEFAULT_SOCKET } from "../../../os/paths.ts";
import { BootMemory, bootDirectory, recordedResources } from "../../../plugin-host/mod.ts";
import { entriesOf, isWithin, type Move, performMove, planMove } from "./directories.ts";
import { type LocalNode, requireDisarmed, requireExited, requireReleased } from "./evidence.ts";
import { disableUnit, readUnit, releaseUnits } from "./unit.ts";

const NODE_FILE = "node.json";
const INTERRUPTED = /^node\.json\.(destroyed-\w+)$/;

/** What Systole writes into each directory. */
const CONFIG_NAMES = /^(node\.json|node\.log|cluster\.key|control\.sock|plugins\.d)($|\.)/;
const STATE_NAMES =
  /^(cib|lock|incarnation|first-machine|fencing|plugins|secrets|replicas|watchdog-armed|events|availability|tickets)($|[.-])/;

export interface DestroyOptions {
  readonly directory: string;
  /** Go ahead although services may still run. */
  readonly keepServices?: boolean | undefined;
}

export interface DestructionPlan {
  readonly cluster: string;
  readonly node: string;
  readonly disablesUnit: boolean;
  readonly moves: readonly Move[];
  /** The services that the node has started since the boot, and not seen stopped. */
  readonly leftRunning: readonly string[];
  /** The cluster key, if it lies in neither directory. */
  readonly keptKeyFile: string | undefined;
  /** Shell commands, in their order. */
  readonly undo: readonly string[];
}

export interface Destruction {
  readonly plan: DestructionPlan;
  apply(): Promise<void>;
}

/**
 * Checks and plans the destruction; only `apply` changes anything. Undefined if the directory has no node.
 * @throws SystoleError if the node may not be destroyed
 */
export async function destroyNode(options: DestroyOptions): Promise<Destruction | undefined> {
  const directory = resolve(options.directory);
  const entries = entriesOf(directory);
  if (entries.includes("remote.json")) {
    const text = `This machine is a remote node, so nothing was changed. Remove it with "systole remote remove" on a member.`;
    throw refused("cluster-active", text);
  }

  const hasFile = entries.includes(NODE_FILE);
  const name = hasFile ? newName() : entries.map((entry) => INTERRUPTED.exec(entry)?.[1]).findLast(Boolean);
  if (name === undefined) return undefined;

  const marker = `${NODE_FILE}.${name}`;
  const local = readLocalNode(directory, hasFile ? NODE_FILE : marker);
  const unit = await readUnit(local.file);
  const startCommand = unit === undefined ? `systole node ${shellWords(local.file)}` : "systemctl start systole";
  const check = async (): Promise<void> => {
    await requireExited(local);

    // An interrupted run has passed the other checks already.
    if (!hasFile) return;

    requireDisarmed(local);
    await requireReleased(local, startCommand);
    if (!options.keepServices) requireNoServices(local);
  };
  await check();

  const moves = planMoves(local, name);
  const plan = {
    cluster: local.cluster,
    node: local.node,
    disablesUnit: unit?.isEnabled === true,
    moves,
    leftRunning: servicesOf(local),
    keptKeyFile: [directory, local.stateDirectory].includes(dirname(local.keyFile)) ? undefined : local.keyFile,
    undo: [...[...moves].reverse().map(undoCommand), unit ? "systemctl enable --now systole" : startCommand],
  };

  const apply = async (): Promise<void> => {
    // Check again: the operator may have taken any time to confirm.
    await check();
    if (plan.disablesUnit) await disableUnit();
    if (unit !== undefined) await releaseUnits();
    setAside(local, name, hasFile);
  };
  return { plan, apply };
}

function newName(): string {
  return `destroyed-${new Date().toISOString().replace(/[-:]|\.\d+/g, "")}`;
}

/** Reads the node's file, but none of the files that it names, because those may have moved already. */
function readLocalNode(directory: string, entry: string): LocalNode {
  const source = join(directory, entry);
  const { cluster, node, nodes, keyFile, stateDirectory, socket } = parseConfigFile(readConfigText(source), source);
  return {
    cluster,
    node,
    file: join(directory, NODE_FILE),
    keyFile: resolve(directory, keyFile),
    stateDirectory: resolve(directory, stateDirectory),
    socket: resolve(directory, socket ?? DEFAULT_SOCKET),
    nodeCount: nodes.length,
  };
}

function servicesOf(local: LocalNode): string[] {
  const recorded = recordedResources(local.stateDirectory).map(({ id }) => id);
  return [...new Set([...recorded, ...new BootMemory(bootDirectory(local, local.node)).resources()])].sort();
}

function requireNoServices(local: LocalNode): void {
  const services = servicesOf(local);
  if (services.length === 0) return;
  const text = `Nothing was changed, because node ${local.node} has left services running: ${services.join(", ")}. Stop them by hand, unless they are to run without a cluster. Then add --keep-services.`;
  throw refused("unmanaged", text);
}

/**
 * The moves of the state directory and then of the configuration directory. A state directory directly inside the
 * latter moves with it.
 */
function planMoves({ file, keyFile, stateDirectory, socket }: LocalNode, name: string): Move[] {
  const directory = dirname(file);
  const isSeparate = ![stateDirectory, dirname(stateDirectory)].includes(directory);
  const isOwn = (path: string): boolean =>
    [keyFile, stateDirectory, socket].includes(path) ||
    (dirname(path) === directory && CONFIG_NAMES.test(basename(path))) ||
    (dirname(path) === stateDirectory && STATE_NAMES.test(basename(path)));

  const state = isSeparate ? planMove(stateDirectory, name, isOwn) : undefined;
  if (state !== undefined && state.entries === undefined && isWithin(directory, stateDirectory)) {
    const text = `${directory} lies inside the state directory, so nothing was changed. Move it out of there first.`;
    throw refused("directory-unwritable", text);
  }
  return [state, planMove(directory, name, isOwn)].flatMap((move) => move ?? []);
}

function setAside(local: LocalNode, name: string, hasFile: boolean): void {
  const directory = dirname(local.file);
  const marker = `${NODE_FILE}.${name}`;
  try {
    if (hasFile) renameSync(local.file, join(directory, marker));
    syncDirectory(directory);

    // Delete the records of this boot, so that a later node with the same name does not take them for its own.
    rmSync(bootDirectory(local, local.node), { recursive: true, force: true });
    clearExitReason(local.socket);

    for (const move of planMoves(local, name)) {
      performMove(move, marker);
      if (move.from === directory) renameSync(join(move.to, marker), join(move.to, NODE_FILE));
    }
  } catch (error) {
    if (systemCode(error) === "") throw error;
    const text = `Node ${local.node} is not destroyed completely: ${errorText(error)}. Correct this, or move that path away by hand, and repeat the command.`;
    throw refused("directory-unwritable", text);
  }
}

function undoCommand({ from, to, entries }: Move): string {
  return entries === undefined ? shellWords("mv", "-T", to, from) : `mv ${shellWords(to)}/* ${shellWords(from)}`;
}
