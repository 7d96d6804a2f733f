// Loads and validates a node's configuration: a JSON file that is the same on every node except for the key "node".
// Each error is one line that says where it is, what follows, and what to write instead.

import { isIP } from "node:net";
import { dirname, normalize, resolve } from "node:path";
import type { Static, TSchema } from "typebox";
import * as Type from "typebox";
import { Compile } from "typebox/schema";
import { parseJson } from "../../formats/json.ts";
import { readText, TextError } from "../../formats/text.ts";
import { given } from "../../kernel/objects.ts";
import { configuredVotes } from "../../kernel/quorum/effective.ts";
import { refuseImpossible, refuseLossy } from "../../kernel/quorum/settings-check.ts";
import type { QuorumNode } from "../../kernel/quorum/types.ts";
import { didYouMean } from "../../model/nearest.ts";
import { caseTwinOf } from "../../model/node-list.ts";
import { readFileBounded, TooLargeError } from "../../os/bounded-read.ts";
import { errorText, SystoleError, systemCode } from "../../os/errors.ts";
import { AGENT_DIRECTORIES, DEFAULT_SOCKET, FENCE_DIRECTORIES } from "../../os/paths.ts";
import type { ArbiterSetting } from "../../plugin-host/contracts.ts";
import { readTrustedKey, type SignatureRules } from "../../plugin-host/signatures.ts";
import { type ConfigFile, configSchema, type MachineFile, PATTERN_RULES } from "../../protocol/config-schema.ts";
import type { VoteSettings } from "../../services/validation.ts";
import type { WatchdogSettings } from "../fencing/watchdog-device.ts";

/** Linux allows 108 bytes for a Unix socket path, including the final zero and the temporary suffix of listen.ts. */
const MAX_SOCKET_PATH_BYTES = 103;

/** A configuration file is a page or two. */
const MAX_CONFIG_BYTES = 1024 * 1024;

/** Pacemaker's alert agents: the installed ones, and those that administrators add. */
export const ALERT_DIRECTORIES = ["/usr/share/pacemaker/alerts", "/var/lib/pacemaker"];

/** True for an alert program that runs without an entry in `alertFolders`. */
export function isInAlertDirectory(path: string): boolean {
  return ALERT_DIRECTORIES.some((directory) => normalize(path).startsWith(`${directory}/`));
}

const DEFAULT_WATCHDOG = "/dev/watchdog";

export const DEFAULT_DETECTION_MS = 1_000;

/** The default number of heartbeats in one detection timeout. All but one may be lost. */
const HEARTBEATS_IN_DETECTION = 5;

export interface ConfiguredNode extends QuorumNode {
  readonly links: readonly { readonly address: string; readonly port: number }[];
}

/** Validated, with defaults filled in and absolute paths. */
export interface NodeConfig {
  readonly cluster: string;
  /** This node's entry in `nodes`. It is replaced when the node's address changes, as is `metrics`. */
  self: ConfiguredNode;
  /** Sorted by id. Every part of the node reads this one list, which node-settings.ts changes in place. */
  readonly nodes: ConfiguredNode[];
  readonly keyFile: string;
  readonly stateDirectory: string;
  readonly socket: string;
  readonly transport: { readonly name: string; readonly parameters: Readonly<Record<string, unknown>> };
  readonly heartbeatIntervalMs: number;
  readonly detectionTimeoutMs: number;
  /** A main thread that is silent for this long counts as hung, and the node stops sending heartbeats. */
  readonly mainSilenceMs: number;
  readonly persistTimeoutMs: number;
  /**
   * The quorum rules that the file asks for. Those in effect come from `quorumUnder`. node-settings.ts changes this
   * object in place.
   */
  readonly quorum: VoteSettings;
  /** How this node reaches the arbiter. The CIB says whether the arbiter has a vote. */
  arbiter?: ArbiterSetting | undefined;
  /** Batches recurring monitors that are due at nearly the same time. Default: true. */
  readonly gatherMonitors: boolean;
  readonly plugins: readonly string[];
  /** Local plugins that get full trust if they request it. */
  readonly trustedPlugins: readonly string[];
  /** Plugins in this directory are offered for approval. */
  readonly dropInDirectory: string;
  /** Directories whose programs an alert may name. Default: Pacemaker's. */
  readonly alertFolders: readonly string[];
  /** The directories of fence agents. */
  readonly fenceFolders: readonly string[];
  /** The directories of OCF agents. Each has one subdirectory for each provider. */
  readonly agentFolders: readonly string[];
  /** Variables for installed agents. Their values may be secret. */
  readonly agentEnvironment: Readonly<Record<string, string>>;
  readonly watchdog: WatchdogSettings;
  /** File that records every use of a permission by a plugin, and every control API request. Default: none. */
  readonly audit?: string;
  /** Whether the node's threads request real-time scheduling. Default: true. */
  readonly realTimePriority: boolean;
  /** Whether the status reports a denied scheduling priority as a problem. Default: true. */
  readonly warnWithoutPriority: boolean;
  /** The Unix group of each role. */
  readonly access: { readonly readOnly: string; readonly change: string };
  readonly sandbox: {
    /** Refuses to run plugins if Deno is missing. Default: true. */
    readonly requireSandbox: boolean;
    /** Runs plugins inside bubblewrap where it works. Default: true. */
    readonly wall?: boolean;
    /** The user of plugins when the node runs as root. Default: "nobody". */
    readonly uid?: number;
  };
  /** Signature requirements for the plugins that the cluster agrees on. Default: none. */
  readonly pluginSignatures: SignatureRules;
  /** Listen address for Prometheus metrics. Default: none. */
  metrics?: { readonly address: string; readonly port: number };
  readonly file: string;
  /** The directory of `file`. */
  readonly baseDirectory: string;
  readonly log: {
    readonly level: "debug" | "info" | "warn" | "error";
    readonly format: "json" | "human";
    readonly file?: string;
  };
}

/** @throws SystoleError `config-unreadable`, `config-not-json`, and what `parseConfig` throws. */
export function loadConfig(file: string): NodeConfig {
  return parseConfig(readConfigText(file), file);
}

/** @throws SystoleError `config-unreadable`, `config-not-json` */
export function readConfigText(file: string): string {
  try {
    return readText(readFileBounded(file, MAX_CONFIG_BYTES), MAX_CONFIG_BYTES);
  } catch (error) {
    if (error instanceof TextError) throw notJson(file, `it ${error.message}`);

    const remedy =
      systemCode(error) === "ENOENT" || error instanceof TooLargeError
        ? "Check the path."
        : "Make it readable for the user that runs the node.";
    throw new SystoleError(
      "config-unreadable",
      `The configuration ${file} cannot be read, so the node does not start (${errorText(error)}). ${remedy}`,
    );
  }
}

function notJson(file: string, why: string): SystoleError {
  return new SystoleError(
    "config-not-json",
    `The configuration ${file} is not JSON, so the node does not start: ${why.replace(/\.$/, "")}.`,
  );
}

/**
 * `file` names the configuration in messages, and relative paths are resolved against its directory.
 * @throws SystoleError `config-not-json`, `config-unknown-key`, `config-invalid`, `config-two-transports`,
 * `config-lossy`, `socket-path`.
 */
export function parseConfig(text: string, file: string): NodeConfig {
  return withDefaults(parseConfigFile(text, file), text, file);
}

/** The keys as written, without defaults. Reads none of the files that they name. */
export function parseConfigFile(text: string, file: string): ConfigFile {
  const value = parseConfigJson(text, file);
  refuseTwoTransports(value, file);
  refuseLossyOptions(value, file);
  const config = validateConfig(configSchema, value, file);
  refuseContradictions(config, file);
  return config;
}

export function parseConfigJson(text: string, file: string): unknown {
  if (text.length > MAX_CONFIG_BYTES) throw invalid(file, "", `is larger than ${MAX_CONFIG_BYTES} bytes`);
  try {
    return parseJson(text);
  } catch (error) {
    throw notJson(file, errorText(error));
  }
}

export function invalid(file: string, where: string, what: string): SystoleError {
  const place = where === "" ? "" : `${where} `;
  return new SystoleError(
    "config-invalid",
    `In the configuration ${file}, ${place}${what}, so the node does not start. Correct it.`,
    { data: { fault: `${place}${what}` } },
  );
}

/** Two failure detectors can disagree, which causes a split brain. */
function refuseTwoTransports(value: unknown, file: string): void {
  if (typeof value !== "object" || value === null) return;
  const several =
    "transport" in value && Array.isArray(value.transport) ? value.transport.length > 1 : "transports" in value;
  if (!several) return;
  throw new SystoleError(
    "config-two-transports",
    `The configuration ${file} names several transports, so the node does not start: two failure detectors can disagree, which causes a split brain. Name one; it may use several links.`,
  );
}

/** Options of other cluster managers, in lower case and without "_": why each is refused, and what to do instead. */
const LOSSY_OPTIONS: Readonly<Record<string, string>> = {
  lastmanstanding:
    'with last_man_standing the expected votes follow the nodes that are left, so the last one continues alone, and two partitions that shrank separately cause a split brain. Leave it out: a node that stays away is taken out of "nodes", and the cluster takes its vote away while it has a majority',
  lastmanstandingwindow: "it belongs to last_man_standing, which is refused. Leave both out",
  allowdownscale:
    'with allow_downscale the expected votes shrink with each node that leaves, so the nodes that left can start again as a cluster of their own. Leave it out: a node that is to go for good is taken out of "nodes", and the cluster takes its vote away',
  autotiebreakernode:
    "the tie is always broken by the node with the lowest id: nodes that name different ones would both win it. Use autoTieBreaker alone, and give that node the lowest id",
  device:
    'a quorum device is called an arbiter here, and works differently (a register that the nodes read and write). Name one as "quorum.arbiter", with "plugin" and "parameters"',
};

/**
 * Refuses `LOSSY_OPTIONS` with their own message instead of "unknown key": whoever writes such an option relies on what
 * it does in another cluster manager.
 */
function refuseLossyOptions(value: unknown, file: string): void {
  if (typeof value !== "object" || value === null || !("quorum" in value)) return;
  const { quorum: section } = value;
  if (typeof section !== "object" || section === null) return;
  for (const key of Object.keys(section)) {
    const why = LOSSY_OPTIONS[key.replaceAll("_", "").toLowerCase()];
    if (why === undefined) continue;
    const text = `The configuration ${file} has "quorum.${key}", which could lose acknowledged changes, so the node does not start: ${why}.`;
    throw new SystoleError("config-lossy", text);
  }
}

/**
 * Refuses a key that the schema lacks. This runs before validation, which would report a misspelled key as a missing
 * key.
 */
function refuseUnknownKeys(schema: TSchema, value: unknown, where: string, file: string): void {
  if (Array.isArray(value) && Type.IsArray(schema)) {
    for (const [index, item] of value.entries()) refuseUnknownKeys(schema.items, item, `${where}[${index}]`, file);
  }
  if (typeof value !== "object" || value === null || !Type.IsObject(schema)) return;
  const known = Object.keys(schema.properties);
  for (const [key, member] of Object.entries(value)) {
    const inner = schema.properties[key];
    const at = where === "" ? key : `${where}.${key}`;
    if (inner !== undefined) refuseUnknownKeys(inner, member, at, file);
    else {
      const hint = didYouMean(key, known) || ` Known keys there: ${known.join(", ")}.`;
      throw new SystoleError(
        "config-unknown-key",
        `The configuration ${file} has the unknown key "${at}", so the node does not start.${hint}`,
      );
    }
  }
}

export function validateConfig<Schema extends TSchema>(schema: Schema, value: unknown, file: string): Static<Schema> {
  refuseUnknownKeys(schema, value, "", file);
  const validator = Compile(schema);
  if (validator.Check(value)) return value;

  const [, errors] = validator.Errors(value);
  const [first] = errors;
  const where = (first?.instancePath ?? "")
    .slice(1)
    .split("/")
    .map((part) => (/^\d+$/.test(part) ? `[${part}]` : `.${part}`))
    .join("")
    .replace(/^\./, "");
  throw invalid(
    file,
    where === "" ? "the top level" : `"${where}"`,
    first === undefined ? "is wrong" : reasonOf(first),
  );
}

/** The reason for a validation error. A failed pattern is described in words, where the validator would quote it. */
function reasonOf({ params, message }: { readonly params: object; readonly message: string }): string {
  return ("pattern" in params && PATTERN_RULES.get(String(params.pattern))) || message;
}

function refuseContradictions(config: ConfigFile, file: string): void {
  const duplicate = (values: readonly string[]): string | undefined =>
    values.find((value, at) => values.indexOf(value) !== at);
  const { nodes, metrics } = config;

  if (metrics !== undefined && isIP(metrics.address) === 0)
    throw invalid(file, `"metrics.address"`, `is "${metrics.address}", which is not an IP address`);

  const id = duplicate(nodes.map((node) => `${node.id}`));
  if (id !== undefined) throw invalid(file, `"nodes"`, `has the id ${id} twice`);
  const sameName = duplicate(nodes.map((node) => node.name));
  if (sameName !== undefined) throw invalid(file, `"nodes"`, `has the name ${sameName} twice`);

  const [first] = nodes;
  for (const node of nodes) {
    for (const { address } of node.links) {
      if (config.transport === undefined && isIP(address) === 0)
        throw invalid(file, `the address "${address}" of node ${node.name}`, "is not an IP address");
    }
    if (first !== undefined && node.links.length !== first.links.length) {
      const counts = `${node.name} has ${node.links.length} links and ${first.name} has ${first.links.length}`;
      throw invalid(file, `${counts},`, "and every node must have the same number");
    }
  }

  const address = duplicate(nodes.flatMap((node) => node.links.map((link) => `${link.address} port ${link.port}`)));
  if (address !== undefined) throw invalid(file, `"nodes"`, `has the address ${address} twice`);

  if (!nodes.some((node) => node.name === config.node)) {
    const names = nodes.map((node) => node.name);
    const hint = didYouMean(config.node, names) || ` It has ${names.join(", ")}.`;
    throw new SystoleError(
      "config-invalid",
      `In the configuration ${file}, "node" is ${config.node}, which is not in "nodes", so the node does not start.${hint}`,
    );
  }
}

/**
 * The error for node names that differ only in case, if there are any. It is not raised by parsing: earlier releases
 * accepted such names, and a node that has run must still start.
 */
export function caseTwinError({ nodes, file }: NodeConfig): SystoleError | undefined {
  const names = nodes.filter((node) => caseTwinOf(nodes, node)).map(({ name }) => name);
  if (names.length === 0) return undefined;
  const text = `In the configuration ${file}, the names ${names.join(", ")} differ only in case, so the cluster cannot tell these nodes apart. Rename or remove one.`;
  return new SystoleError("config-invalid", text);
}

function withDefaults(config: ConfigFile, text: string, file: string): NodeConfig {
  const baseDirectory = dirname(resolve(file));
  const absolute = (given: string): string => resolve(baseDirectory, given);
  const nodes = config.nodes
    .map(({ id, name, votes = 1, links }) => ({ id, name, votes, links, place: locateNode(name, text, file) }))
    .sort((a, b) => a.id - b.id);
  const self = nodes.find((node) => node.name === config.node);
  if (self === undefined) throw invalid(file, `"node"`, `is not in "nodes"`);

  const { access = {} } = config;
  return {
    ...machineSettings(config, file),
    self,
    nodes,
    transport: { name: config.transport?.name ?? "udp", parameters: config.transport?.parameters ?? {} },
    ...timing(config, file),
    quorum: { ...quorum(config, nodes, file), self: self.id },
    ...arbiter(config, file),
    gatherMonitors: config.gatherMonitors ?? true,
    dropInDirectory: absolute(config.dropInDirectory ?? "plugins.d"),
    alertFolders: config.alertFolders?.map(absolute) ?? ALERT_DIRECTORIES,
    fenceFolders: config.fenceFolders?.map(absolute) ?? FENCE_DIRECTORIES,
    access: { readOnly: access.readOnly ?? access.look ?? "systole", change: access.change ?? "systole-admin" },
    ...given({ metrics: config.metrics }),
  };
}

/** The settings that members and remote nodes have in common. */
export type MachineSettings = Pick<NodeConfig, keyof MachineFile | "file" | "baseDirectory">;

export function machineSettings(config: MachineFile, file: string): MachineSettings {
  const baseDirectory = dirname(resolve(file));
  const absolute = (given: string): string => resolve(baseDirectory, given);
  const { log = {}, sandbox = {} } = config;
  return {
    cluster: config.cluster,
    keyFile: absolute(config.keyFile),
    stateDirectory: absolute(config.stateDirectory),
    socket: socketPath(absolute(config.socket ?? DEFAULT_SOCKET)),
    plugins: config.plugins ?? [],
    trustedPlugins: config.trustedPlugins ?? [],
    agentFolders: config.agentFolders?.map(absolute) ?? AGENT_DIRECTORIES,
    agentEnvironment: config.agentEnvironment ?? {},
    watchdog: { ...config.watchdog, device: absolute(config.watchdog?.device ?? DEFAULT_WATCHDOG) },
    ...(config.audit === undefined ? {} : { audit: absolute(config.audit) }),
    realTimePriority: config.realTimePriority ?? true,
    warnWithoutPriority: config.warnWithoutPriority ?? true,
    sandbox: {
      requireSandbox: sandbox.requireSandbox ?? true,
      ...given({ wall: sandbox.bubblewrap ?? sandbox.wall, uid: sandbox.uid }),
    },
    pluginSignatures: signatureRules(config, absolute, file),
    file: resolve(file),
    baseDirectory,
    log: {
      level: log.level ?? "info",
      format: log.format ?? "json",
      ...(log.file === undefined ? {} : { file: absolute(log.file) }),
    },
  };
}

/** The line that names a node, for messages about configuration files that contradict each other. */
function locateNode(node: string, text: string, file: string): string {
  const entry = new RegExp(`"name"\\s*:\\s*"${node.replaceAll(".", "\\.")}"`);
  const at = text.split("\n").findIndex((line) => entry.test(line));
  return at < 0 ? file : `line ${at + 1} of ${file}`;
}

function signatureRules(config: MachineFile, absolute: (path: string) => string, file: string): SignatureRules {
  const { policy, keys = [] } = config.pluginSignatures ?? { policy: "off" as const };
  if (policy === "require" && keys.length === 0) {
    throw invalid(file, `"pluginSignatures"`, "requires signatures and names no key, so no plugin could ever run");
  }
  return { policy, keys: keys.map((key) => readTrustedKey(absolute(key))) };
}

function socketPath(given: string): string {
  if (Buffer.byteLength(given) <= MAX_SOCKET_PATH_BYTES) return given;
  throw new SystoleError(
    "socket-path",
    `The control socket ${given} has ${Buffer.byteLength(given)} bytes in its path and the system allows ${MAX_SOCKET_PATH_BYTES}, so the node does not start. Set "socket" to a shorter one.`,
  );
}

function timing(config: ConfigFile, file: string) {
  const detectionTimeoutMs = config.detectionTimeoutMs ?? DEFAULT_DETECTION_MS;
  const heartbeatIntervalMs = config.heartbeatIntervalMs ?? Math.round(detectionTimeoutMs / HEARTBEATS_IN_DETECTION);
  if (heartbeatIntervalMs * 3 > detectionTimeoutMs) {
    const what = `is ${heartbeatIntervalMs}: three of them do not fit into the detection time of ${detectionTimeoutMs} ms, and one lost datagram would look like a node failure`;
    throw invalid(file, `"heartbeatIntervalMs"`, what);
  }
  return {
    heartbeatIntervalMs,
    detectionTimeoutMs,
    mainSilenceMs: config.mainSilenceMs ?? Math.max(3 * detectionTimeoutMs, 3_000),
    persistTimeoutMs: config.persistTimeoutMs ?? 2_000,
  };
}

/** Reads the arbiter's setting. Refuses it beside another tie breaker, because that could cause a split brain. */
function arbiter(config: ConfigFile, file: string): { readonly arbiter?: ArbiterSetting } {
  const { arbiter: named, twoNode, autoTieBreaker } = config.quorum ?? {};
  if (named === undefined) return {};
  const other = twoNode === true ? "twoNode" : autoTieBreaker === true ? "autoTieBreaker" : undefined;
  if (other !== undefined) {
    const what = `cannot be combined with "quorum.${other}": the arbiter replaces it. Remove ${other}`;
    throw invalid(file, `"quorum.arbiter"`, what);
  }
  return { arbiter: { plugin: named.plugin, parameters: named.parameters ?? {} } };
}

/**
 * The quorum mode that a `quorum` section means. If it has both `twoNode` and `autoTieBreaker`, the first applies up to
 * three votes (a pair that may have grown by a node), and the second above that.
 */
export function modeIn(section: NonNullable<ConfigFile["quorum"]>, nodes: readonly QuorumNode[]): VoteSettings["mode"] {
  if (section.arbiter !== undefined) return "arbiter";
  if (section.autoTieBreaker && !(section.twoNode && configuredVotes({ nodes }) <= 3)) return "lowest-id";
  return section.twoNode ? "fence" : "majority";
}

function quorum(config: ConfigFile, nodes: readonly ConfiguredNode[], file: string): NodeConfig["quorum"] {
  const { expectedVotes, waitForAll, acceptLoss = false } = config.quorum ?? {};
  const settings = { nodes, mode: modeIn(config.quorum ?? {}, nodes), waitForAll, expectedVotes, acceptLoss };

  const impossible = refuseImpossible(settings);
  if (impossible !== undefined) throw new SystoleError("config-invalid", `In the configuration ${file}: ${impossible}`);
  const lossy = refuseLossy({ ...settings, fencing: true });
  if (lossy !== undefined) throw new SystoleError("config-lossy", `The configuration ${file} is refused: ${lossy}`);
  return settings;
}
