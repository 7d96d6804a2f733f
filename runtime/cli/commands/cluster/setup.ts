// What `systole cluster init`, `join` and `invite` do.

import { accessSync, constants, existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { BlockList, isIPv6 } from "node:net";
import { hostname, networkInterfaces } from "node:os";
import { dirname, join, resolve } from "node:path";
import type { ApiClient } from "../../../client/connection.ts";
import { readText } from "../../../compat/text.ts";
import { NAME } from "../../../model/node-list.ts";
import { lacksFailover, TWO_NODE_REMEDY } from "../../../model/two-nodes.ts";
import { parseMilliseconds } from "../../../model/values/duration.ts";
import { type NodeConfig, parseConfig, parseConfigFile } from "../../../node/config/config.ts";
import { newKey, writeKeyFile } from "../../../node/config/key.ts";
import { nodeFileText } from "../../../node/config/node-file.ts";
import { checkConfiguredPlugins } from "../../../node/config/plugin-check.ts";
import { STORE_FOLDER } from "../../../node/store/backup.ts";
import { MAX_CREDENTIAL_BYTES, readFileBounded } from "../../../os/bounded-read.ts";
import { EXIT, errorText } from "../../../os/errors.ts";
import { DEFAULT_FOLDER } from "../../../os/paths.ts";
import { readToken } from "../../../protocol/joining.ts";
import { CliFailure } from "../../failure.ts";
import type { CliIo } from "../../io.ts";
import { type SessionOptions, tell, withClient } from "../../session.ts";
import { whoAsks } from "../../who-asks.ts";
import { readAddress } from "../member/handlers.ts";
import { askToJoin } from "./join-client.ts";
import {
  type ClusterFlags,
  clusterSettings,
  inherit,
  mergeSettings,
  readMachineSettings,
  readSettings,
  type Setting,
  withSettings,
} from "./setup-settings.ts";
import { startThisNode } from "./start-node.ts";
import { setInitialStickiness } from "./stickiness.ts";

/** What is said of this machine. */
export interface MachineFlags {
  readonly json?: true;
  readonly node?: string;
  readonly address?: readonly string[];
  readonly dir: string;
  readonly start: boolean;
  readonly set?: readonly string[];
}

export interface InitFlags extends MachineFlags, ClusterFlags {}

export interface JoinFlags extends MachineFlags {
  readonly tokenFile?: string;
}

const KEY = "cluster.key";
/** Where the data of a node is: in the usual folder, and in any other one. */
const USUAL_DATA = "/var/lib/systole";
const OWN_DATA = "state";
/** Where nodes talk, if nobody says it. */
const DEFAULT_PORT = 7405;
/** A new node waits for the others before it has quorum. */
const TOGETHER_TIMEOUT_MS = 60_000;
const LOOK_EVERY_MS = 200;
const FIRST_TOKEN_MS = 60 * 60_000;

function failure(code: string, text: string): CliFailure {
  return new CliFailure(code, EXIT.failed, text);
}

function nameOf(options: MachineFlags): string {
  return checkedName(options.node ?? hostname().split(".")[0] ?? "", "Name this machine with --node");
}

function checkedName(name: string, how: string): string {
  if (new RegExp(NAME).test(name)) return name;
  const text = `"${name}" cannot be a name, so nothing was changed. ${how}: up to 64 letters, digits, ".", "_" and "-", with a letter or digit at both ends.`;
  throw new CliFailure("usage", EXIT.usage, text);
}

/** Where the configuration is to be. What an earlier cluster has left there must not get into this one. */
function fileIn(options: MachineFlags, settings: readonly Setting[]): string {
  const folder = resolve(options.dir);
  const file = join(folder, "node.json");
  const chosen = settings.findLast(({ path }) => path[0] === "stateDirectory")?.value;
  const data = resolve(folder, typeof chosen === "string" ? chosen : placesIn(options).stateDirectory);
  if (existsSync(file)) {
    const how = `Its node is started with "systole node ${file}". If it has left that cluster, delete ${file}, ${join(folder, KEY)} and ${data} first`;
    throw failure(
      "file-exists",
      `${file} exists already: this machine belongs to a cluster. Nothing was changed. ${how}.`,
    );
  }
  const left = [join(folder, KEY), join(data, STORE_FOLDER)].filter((path) => existsSync(path));
  if (left.length === 0) return file;
  const text = `An earlier cluster, or an attempt that was interrupted, has left ${left.join(" and ")} here. Nothing was changed. Delete this first.`;
  throw failure("file-exists", text);
}

/** The addresses that were given. With one of another machine the node could not start, after the cluster has been told of it. */
function givenLinks({ address = [] }: MachineFlags): ReturnType<typeof readAddress>[] {
  const links = address.map(readAddress);
  const own = new BlockList();
  const all = Object.values(networkInterfaces()).flatMap((entries) => entries ?? []);
  for (const each of all) own.addAddress(each.address, familyOf(each.address));
  const foreign = links.find((link) => !own.check(link.address, familyOf(link.address)));
  if (foreign === undefined) return links;
  const has = all.filter(({ internal }) => !internal).map((each) => each.address);
  const text = `${foreign.address} is no address of this machine, so nothing was changed. It has ${has.join(", ")}.`;
  throw new CliFailure("usage", EXIT.usage, text);
}

function familyOf(address: string): "ipv4" | "ipv6" {
  return isIPv6(address) ? "ipv6" : "ipv4";
}

/** The addresses that were given, or the only one that this machine has. */
function ownLinks(options: MachineFlags): { readonly address: string; readonly port: number }[] {
  const links = givenLinks(options);
  if (links.length > 0) return links.map((link) => ({ port: DEFAULT_PORT, ...link }));
  const all = Object.values(networkInterfaces()).flatMap((entries) => entries ?? []);
  const found = all.filter(({ internal, family }) => !internal && family === "IPv4").map((entry) => entry.address);
  const [only] = found;
  if (only !== undefined && found.length === 1) return [{ address: only, port: DEFAULT_PORT }];
  const has = found.length === 0 ? "no IPv4 address" : `several addresses: ${found.join(", ")}`;
  const text = `This machine has ${has}. Say with --address at which one the other nodes reach it, once for each network between them. Nothing was changed.`;
  throw new CliFailure("usage", EXIT.usage, text);
}

function makeFolder(path: string): void {
  try {
    mkdirSync(path, { recursive: true, mode: 0o700 });
    accessSync(path, constants.W_OK);
  } catch (error) {
    throw failure(
      "file-unwritable",
      `Nothing can be written to ${path} (${errorText(error)}), so nothing was changed.`,
    );
  }
}

/** Writes key and configuration, as one: a configuration without its key would look finished. */
function writeFiles(file: string, text: string, key: Uint8Array): NodeConfig {
  const config = parseConfig(text, file);
  makeFolder(config.baseDirectory);
  makeFolder(config.stateDirectory);
  writeKeyFile(config.keyFile, key);
  try {
    writeFileSync(file, text, { flag: "wx", mode: 0o600, flush: true });
  } catch (error) {
    for (const path of [file, config.keyFile]) rmSync(path, { force: true });
    throw error;
  }
  return config;
}

/** In the usual folder, data and socket are where the system wants them; any other folder has everything in it. */
function placesIn(options: MachineFlags) {
  return resolve(options.dir) === DEFAULT_FOLDER
    ? { keyFile: KEY, stateDirectory: USUAL_DATA }
    : { keyFile: KEY, stateDirectory: OWN_DATA, socket: "control.sock" };
}

/** Waits until the node belongs to a cluster that may act. */
async function untilMember(client: ApiClient): Promise<number> {
  const untilMs = performance.now() + TOGETHER_TIMEOUT_MS;
  for (;;) {
    const { standing } = await client.call("status", {});
    if (standing?.established === true && standing.primary) return standing.view.members.length;
    if (performance.now() > untilMs) {
      const text = `The node runs, but is not in a cluster with quorum yet. "systole status" says what it waits for.`;
      throw new CliFailure("no-quorum", EXIT.unavailable, text);
    }
    await new Promise((wait) => setTimeout(wait, LOOK_EVERY_MS));
  }
}

/** Begins a cluster of one node. */
export async function initCluster(io: CliIo, options: InitFlags, cluster: string): Promise<void> {
  checkedName(cluster, "Give the cluster another one");
  const { arbiterTokenFile } = options;
  const arbiterToken = arbiterTokenFile === undefined ? undefined : await readTokenFile(io, arbiterTokenFile);
  const settings = mergeSettings(clusterSettings(options, arbiterToken?.trim()), readSettings(options.set));
  const file = fileIn(options, settings);
  const node = nameOf(options);
  const nodes = [{ id: 1, name: node, links: ownLinks(options) }];
  const text = nodeFileText(withSettings({ cluster, node, nodes, ...placesIn(options) }, settings));
  const planned = parseConfig(text, file);
  if (planned.arbiter !== undefined) await checkConfiguredPlugins(planned);
  const config = writeFiles(file, text, newKey());
  if (!options.start) return tell(io, options, { file }, `${file} is written. Start the node: systole node ${file}`);
  const { client, how } = await startThisNode(config);
  try {
    await untilMember(client);
    await setInitialStickiness(io, client);
    const { token, untilEpochMs } = await client.call("invite", { who: whoAsks(io), forMs: FIRST_TOKEN_MS });
    const lines = [`The cluster ${cluster} runs, with ${node} as its first node. ${how}`];
    const next = `Run this on ${config.quorum.twoNode ? "the second" : "each further"} machine, within an hour:\n  systole cluster join ${token}`;
    tell(io, options, { cluster, node, file, token, untilEpochMs }, next, lines);
  } finally {
    client.close();
  }
}

/** The token as it was given: as the argument, on stdin or in a file. */
async function tokenText(io: CliIo, word: string | undefined, file: string | undefined): Promise<string> {
  const source = file ?? word;
  if (source === undefined || (word !== undefined && file !== undefined)) {
    const text = `Give the token once: as the argument, as "-" on stdin, or with --token-file. "systole cluster invite" makes one.`;
    throw new CliFailure("usage", EXIT.usage, text);
  }
  return file === undefined && source !== "-" ? source : readTokenFile(io, source);
}

async function readTokenFile(io: CliIo, source: string): Promise<string> {
  try {
    const bytes =
      source === "-" ? await io.readStdin(MAX_CREDENTIAL_BYTES) : readFileBounded(source, MAX_CREDENTIAL_BYTES);
    return readText(bytes, MAX_CREDENTIAL_BYTES);
  } catch (error) {
    const from = source === "-" ? "stdin" : source;
    throw failure(
      "file-unreadable",
      `The token cannot be read from ${from} (${errorText(error)}). Nothing was changed.`,
    );
  }
}

/** Takes this machine into a cluster. */
export async function joinCluster(io: CliIo, options: JoinFlags, word: string | undefined): Promise<void> {
  const token = readToken(await tokenText(io, word, options.tokenFile));
  if (token === undefined)
    throw new CliFailure("usage", EXIT.usage, "This is no token. Copy the whole word that the first node showed.");
  const settings = readMachineSettings(options.set);
  const file = fileIn(options, settings);
  const node = nameOf(options);
  makeFolder(dirname(file));
  const answer = await askToJoin(token, { node, links: givenLinks(options) });
  const { config, omitted } = afterAdmission(node, () => {
    const { content, omitted } = inherit(parseConfigFile(answer.config, file), placesIn(options), settings);
    return { config: writeFiles(file, nodeFileText(content), Buffer.from(answer.key, "hex")), omitted };
  });
  const notes = omitted.map((what) => `Not copied from the inviting node: ${what}. If needed here, set it in ${file}.`);
  const { cluster } = answer;
  if (!options.start)
    return tell(io, options, { file }, `${file} is written. Start the node: systole node ${file}`, notes);
  const { client, how } = await startThisNode(config);
  try {
    const count = await untilMember(client);
    tell(
      io,
      options,
      { cluster, node, file, nodes: count },
      `${node} belongs to ${cluster} now, which has ${count} nodes here.`,
      [how, ...notes, ...twoNodeNotes(config)],
    );
  } finally {
    client.close();
  }
}

function twoNodeNotes(config: NodeConfig): string[] {
  if (lacksFailover(config)) return [`Two nodes cannot go on when one fails. ${TWO_NODE_REMEDY} Or add a third node.`];
  return config.quorum.twoNode ? ["Failover between two nodes needs a fence device: systole fence-device create"] : [];
}

/** The cluster knows the node already, whatever happens to its files. */
function afterAdmission<Result>(node: string, write: () => Result): Result {
  try {
    return write();
  } catch (error) {
    const text = `${errorText(error)} The cluster expects ${node} all the same. Correct this and run the command again, or run "systole member remove ${node}" on another node.`;
    throw failure("file-unwritable", text);
  }
}

/** Makes a token. */
export async function invite(io: CliIo, options: SessionOptions & { readonly for: string }): Promise<void> {
  const forMs = parseMilliseconds(options.for);
  if (forMs === undefined || forMs <= 0)
    throw new CliFailure("usage", EXIT.usage, `"${options.for}" is no duration. Write one such as 10min or 2h.`);
  const done = await withClient(io, options, (client) => client.call("invite", { who: whoAsks(io), forMs }));
  const until = new Date(done.untilEpochMs).toISOString().replace("T", " ").slice(0, 16);
  tell(io, options, done, `Run this on each new machine, until ${until} UTC:\n  systole cluster join ${done.token}`);
}
