// Creates a cluster on this machine, or joins one: writes the node's key and configuration file.

import { accessSync, constants, existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { hostname } from "node:os";
import { dirname, join, resolve } from "node:path";
import { NAME, NAME_RULE } from "../../model/node-list.ts";
import { type NodeConfig, parseConfig, parseConfigFile } from "../../node/config/config.ts";
import { generationFile } from "../../node/config/generation.ts";
import { newKey, writeKeyFile } from "../../node/config/key.ts";
import { formatNodeFile } from "../../node/config/node-file.ts";
import { checkConfiguredPlugins } from "../../node/config/plugin-check.ts";
import { STORE_DIRECTORY } from "../../node/store/store.ts";
import { errorText, refused, SystoleError } from "../../os/errors.ts";
import { DEFAULT_DIRECTORY, DEFAULT_STATE_DIRECTORY } from "../../os/paths.ts";
import { readToken } from "../../protocol/joining.ts";
import { requestJoin } from "./join-request.ts";
import { isLocalAddress, localAddresses } from "./local-addresses.ts";
import { inherit, refuseClusterWide, type Setting, withSettings } from "./settings.ts";

interface Link {
  readonly address: string;
  readonly port?: number;
}

export interface MachineOptions {
  /** Defaults to the host name. */
  readonly node?: string | undefined;
  /** One address of this machine for each network between the nodes. */
  readonly links?: readonly Link[];
  /** Where to write the files. */
  readonly directory?: string;
  readonly settings?: readonly Setting[];
}

const KEY = "cluster.key";
const DEFAULT_PORT = 7405;

function nameOf(options: MachineOptions): string {
  return checkedName(options.node ?? hostname().split(".")[0] ?? "", "Name this machine with --node");
}

export function checkedName(name: string, remedy: string): string {
  if (new RegExp(NAME).test(name)) return name;
  const text = `"${name}" cannot be a name, so nothing was changed. ${remedy}: ${NAME_RULE}.`;
  throw new SystoleError("usage", text);
}

/** Refuses if an earlier cluster has left files behind: its key or state must not leak into the new one. */
function newConfigPath(options: MachineOptions): string {
  const directory = resolve(options.directory ?? DEFAULT_DIRECTORY);
  const file = join(directory, "node.json");
  const chosen = options.settings?.findLast(({ path }) => path[0] === "stateDirectory")?.value;
  const data = resolve(directory, typeof chosen === "string" ? chosen : pathsOf(options).stateDirectory);
  const destroy = `systole cluster destroy${directory === DEFAULT_DIRECTORY ? "" : ` --dir ${directory}`}`;

  if (existsSync(file)) {
    const remedy = `Its node is started with "systole node ${file}". If it has left that cluster, run "${destroy}" first`;
    throw refused(
      "file-exists",
      `${file} exists already: this machine belongs to a cluster. Nothing was changed. ${remedy}.`,
    );
  }

  const remoteFile = join(directory, "remote.json");
  if (existsSync(remoteFile)) {
    const remedy = `Remove it from its cluster with "systole remote remove", and delete the file`;
    throw refused(
      "file-exists",
      `${remoteFile} exists: this machine is a remote node. Nothing was changed. ${remedy}.`,
    );
  }

  const left = [join(directory, KEY), join(data, STORE_DIRECTORY)].filter((path) => existsSync(path));
  if (left.length === 0) return file;
  const text = `An earlier cluster, or an attempt that was interrupted, has left ${left.join(" and ")} here. Nothing was changed. If "${destroy}" was interrupted, repeat it. Otherwise move this away first.`;
  throw refused("file-exists", text);
}

/**
 * Rejects another machine's address now: otherwise the node would fail to start after the cluster has registered it.
 */
function checkedLinks({ links = [] }: MachineOptions): Link[] {
  const foreign = links.find((link) => !isLocalAddress(link.address));
  if (foreign === undefined) return [...links];

  const has = localAddresses().flatMap(({ internal, address }) => (internal ? [] : address));
  const text = `${foreign.address} is not an address of this machine, so nothing was changed. It has ${has.join(", ")}.`;
  throw new SystoleError("usage", text);
}

/** The given addresses, or else this machine's only IPv4 address. */
function ownLinks(options: MachineOptions): Required<Link>[] {
  const links = checkedLinks(options);
  if (links.length > 0) return links.map((link) => ({ port: DEFAULT_PORT, ...link }));
  const all = localAddresses();
  const found = all.filter(({ internal, family }) => !internal && family === "IPv4").map((entry) => entry.address);
  const [only] = found;
  if (only !== undefined && found.length === 1) return [{ address: only, port: DEFAULT_PORT }];
  const has = found.length === 0 ? "no IPv4 address" : `several addresses: ${found.join(", ")}`;
  const text = `This machine has ${has}. Use --address to name the one that the other nodes reach, once for each network between them. Nothing was changed.`;
  throw new SystoleError("usage", text);
}

export function makeDirectory(path: string): void {
  try {
    mkdirSync(path, { recursive: true, mode: 0o700 });
    accessSync(path, constants.W_OK);
  } catch (error) {
    throw refused(
      "file-unwritable",
      `Nothing can be written to ${path} (${errorText(error)}), so nothing was changed.`,
    );
  }
}

/** Writes both files or neither: a configuration without its key would look complete. */
function writeFiles(file: string, text: string, key: Uint8Array, generation?: number): NodeConfig {
  const config = parseConfig(text, file);
  makeDirectory(config.baseDirectory);
  makeDirectory(config.stateDirectory);
  if (generation === undefined) rmSync(generationFile(file), { force: true });
  else writeFileSync(generationFile(file), `${generation}\n`, { flush: true });
  writeKeyFile(config.keyFile, key);
  try {
    writeFileSync(file, text, { flag: "wx", mode: 0o600, flush: true });
  } catch (error) {
    for (const path of [file, config.keyFile]) rmSync(path, { force: true });
    throw error;
  }
  return config;
}

/** The default directory uses the system paths for state and socket; any other directory is self-contained. */
export function pathsOf({ directory = DEFAULT_DIRECTORY }: MachineOptions) {
  return resolve(directory) === DEFAULT_DIRECTORY
    ? { keyFile: KEY, stateDirectory: DEFAULT_STATE_DIRECTORY }
    : { keyFile: KEY, stateDirectory: "state", socket: "control.sock" };
}

/** Writes the files for the first node of a new cluster. */
export async function initCluster(cluster: string, options: MachineOptions = {}): Promise<NodeConfig> {
  checkedName(cluster, "Give the cluster another one");
  const file = newConfigPath(options);
  const node = nameOf(options);
  const nodes = [{ id: 1, name: node, links: ownLinks(options) }];
  const text = formatNodeFile(withSettings({ cluster, node, nodes, ...pathsOf(options) }, options.settings ?? []));
  const planned = parseConfig(text, file);
  if (planned.arbiter !== undefined) await checkConfiguredPlugins(planned);
  return writeFiles(file, text, newKey());
}

/**
 * Registers this machine with the cluster that issued the token, and writes its files. `notes` lists settings that were
 * not copied.
 */
export async function joinCluster(
  tokenText: string,
  options: MachineOptions = {},
): Promise<{ readonly config: NodeConfig; readonly notes: readonly string[] }> {
  const { settings = [] } = options;
  const token = readToken(tokenText);
  if (token === undefined)
    throw new SystoleError("usage", "This is not a token. Copy the whole token that the first node printed.");

  refuseClusterWide(settings);
  const file = newConfigPath(options);
  const node = nameOf(options);
  makeDirectory(dirname(file));

  const response = await requestJoin(token, { node, links: checkedLinks(options) });
  try {
    const { content, omitted } = inherit(parseConfigFile(response.config, file), pathsOf(options), settings);
    return {
      config: writeFiles(file, formatNodeFile(content), Buffer.from(response.key, "hex"), response.generation),
      notes: omitted.map((what) => `Not copied from the inviting node: ${what}. If needed here, set it in ${file}.`),
    };
  } catch (error) {
    const instead = response.generation === undefined ? `, or run "systole member remove ${node}" on another node` : "";
    const text = `${errorText(error)} The cluster still expects this machine. Correct this and run the command again${instead}.`;
    throw refused("file-unwritable", text);
  }
}
