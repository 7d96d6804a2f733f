// Applies the orders of the roster service (services/roster/) to the configuration file, the key files and the
// transport, and reports the resulting state. Also runs the steps that other nodes request directly.
//
// The roster is the list of nodes that the cluster has agreed on. The file may lag behind it
// (docs/internals/roster.md).

import { chmodSync, statSync } from "node:fs";
import type { NodeId } from "../../kernel/membership/view.ts";
import { given } from "../../kernel/objects.ts";
import { parseLineage } from "../../kernel/quorum/lineage.ts";
import type { QuorumRules } from "../../kernel/quorum/types.ts";
import { endpointsOf, entryOf, mergeLists, type NodeList, votesOf } from "../../model/node-list.ts";
import { rulesOf } from "../../model/records/quorum.ts";
import { checkWritable, writeFileAtomic } from "../../os/atomic-file.ts";
import { errorText } from "../../os/errors.ts";
import type { PluginHost } from "../../plugin-host/contracts.ts";
import type { SettingsStep } from "../../protocol/peer/settings.ts";
import type { Contact, RosterHostInput, RosterOrder } from "../../services/roster/contract.ts";
import type { ClusterKeys } from "../network/encryption.ts";
import type { NetworkLink } from "../network/worker-link.ts";
import { networkNode, networkPeers } from "../network/worker-settings.ts";
import { hasAddress } from "./addresses.ts";
import { type NodeConfig, parseConfig, readConfigText } from "./config.ts";
import { keyFingerprint } from "./key.ts";
import type { KeyFiles } from "./key-files.ts";
import { listOf, withNodes, withNodesAndMetrics, withQuorum, withReachableVotes } from "./node-file.ts";

export interface NodeSettingsDeps {
  readonly config: NodeConfig;
  readonly keys: KeyFiles;
  readonly plugins: Pick<PluginHost, "readArbiter" | "useArbiter">;
  readonly network: Pick<NetworkLink, "configure" | "post" | "takesPeers">;
}

/** The reason for a failure, phrased to follow the node's name; undefined on success. */
type FailureReason = string | undefined;

export class NodeSettings {
  readonly #deps: NodeSettingsDeps;
  #report: (input: RosterHostInput) => void = () => undefined;
  /** The network thread accepts one change at a time. */
  #queue: Promise<unknown> = Promise.resolve();
  /** The nodes in the file as this node last read or wrote it. A manual edit takes effect at the next start. */
  #file: NodeConfig["nodes"];
  #removed: NodeList = [];
  #contacts: readonly Contact[] = [];
  /** The keys that the network thread uses. */
  #keys: ClusterKeys;

  constructor(deps: NodeSettingsDeps) {
    this.#deps = deps;
    this.#file = [...deps.config.nodes];
    this.#keys = deps.keys.read();
  }

  start(report: (input: RosterHostInput) => void): void {
    this.#report = report;
    this.#reportFiles();
  }

  perform(order: RosterOrder): void {
    const { keys, network } = this.#deps;
    switch (order.order) {
      case "use-nodes":
        this.#removed = order.removed;
        // Drop the nodes' further addresses unless the transport is udp: no other can be opened once for each address.
        this.#contacts =
          this.#deps.config.transport.name === "udp"
            ? order.contacts
            : order.contacts.map((contact) => ({ ...contact, others: [] }));
        this.#useNodes(order.nodes);
        this.#runAndReport(order, () => this.#configureNetwork(this.#keys));
        break;
      case "write-nodes":
        this.#runAndReport(order, () => this.#writeEntries(order.entries, order.nodes));
        break;
      case "write-quorum":
        this.#runAndReport(order, () => this.#writeQuorum(order.rules));
        break;
      case "key":
        this.#runAndReport(order, () => keys[order.step](order.fingerprint) ?? this.#configureNetwork(keys.read()));
        break;
      case "use-votes":
        network.post({ type: "votes", votes: order.votes });
        break;
      case "announce":
        network.post({ type: "announce", announcement: order.announcement, to: order.to });
        break;
      case "notify-removed":
        network.post({ ...order, type: "notify-removed" });
        break;
    }
  }

  /** Runs a step that a node has requested for a change of the key, quorum rules, addresses or nodes. Never rejects. */
  async runStep(step: SettingsStep): Promise<FailureReason> {
    if (step.what === "key") return this.#learnKey(step);
    if (step.what === "quorum") return this.#runQuorumStep(step);

    const nodes = step.nodes.map((node) => ({ ...node, links: [...node.links] }));
    return step.what === "addresses" ? this.#checkAddresses(nodes) : this.#enqueue(() => this.#checkNodes(nodes));
  }

  /**
   * The step `write` changes the quorum rules in the file. The other step only checks that this node could use them.
   */
  async #runQuorumStep({ step, rules, arbiter }: Extract<SettingsStep, { what: "quorum" }>): Promise<FailureReason> {
    const { config, plugins } = this.#deps;
    if (step === "write") {
      const problem = await this.#enqueue(() => this.#writeQuorum(rules, arbiter));
      this.#reportFiles();
      return problem;
    }

    const read = arbiter && (await plugins.readArbiter(arbiter));
    if (read !== undefined && "reason" in read) return `it cannot use the arbiter: ${read.reason}`;
    if (read?.outcome === "read" && parseLineage(read.text)?.cluster !== config.cluster)
      return "the arbiter's register belongs to something else. Give this cluster a register of its own";

    return this.#enqueue(() => {
      const text = withQuorum(readConfigText(config.file), rules, arbiter ?? config.arbiter);
      parseConfig(text, config.file);
      checkWritable(config.file, text, { preserve: true, durable: true });
      return undefined;
    });
  }

  #writeQuorum(rules: QuorumRules, arbiter = this.#deps.config.arbiter): FailureReason {
    const { config, plugins } = this.#deps;
    const { file } = config;
    const text = withQuorum(readConfigText(file), rules, arbiter);
    const written = parseConfig(text, file);

    // Other users must not read the arbiter's token.
    if (written.arbiter !== undefined) chmodSync(file, statSync(file).mode & 0o770);
    writeFileAtomic(file, text, { preserve: true, durable: true });

    Object.assign(config.quorum, written.quorum, { nodes: config.nodes, self: config.self.id });
    config.arbiter = written.arbiter;
    plugins.useArbiter(written.arbiter);
    return undefined;
  }

  async #checkAddresses(nodes: NodeList): Promise<FailureReason> {
    const { self, file } = this.#deps.config;
    for (const { address } of entryOf(nodes, self.id)?.links ?? []) {
      if (self.links.some((link) => link.address === address) || (await hasAddress(address))) continue;
      return `its machine does not have the address ${address}. Add that beside the old one first, or stop the node`;
    }

    return this.#enqueue(() => {
      const text = withNodesAndMetrics(readConfigText(file), file, nodes);
      parseConfig(text, file);
      checkWritable(file, text, { preserve: true, durable: true });
      return undefined;
    });
  }

  #runAndReport({ order }: RosterOrder, work: () => FailureReason | Promise<FailureReason>): void {
    void this.#enqueue(work).then((problem) => this.#reportFiles(order, problem));
  }

  #enqueue(work: () => FailureReason | Promise<FailureReason>): Promise<FailureReason> {
    const done = this.#queue.then(work).catch(errorText);
    this.#queue = done;
    return done;
  }

  #reportFiles(order?: RosterOrder["order"], problem?: FailureReason): void {
    const { key, otherKey } = this.#keys;
    const fingerprints = { key: keyFingerprint(key), ...given({ otherKey: otherKey && keyFingerprint(otherKey) }) };
    const files = { nodes: listOf(this.#file), quorum: rulesOf(this.#deps.config.quorum), ...fingerprints };
    const { takesPeers } = this.#deps.network;
    this.#report({ type: "roster", report: "files", files, takesPeers, ...given({ order, problem }) });
  }

  /** Replaces the content of `config.nodes` in place, because every part of the node reads that one array. */
  #useNodes(list: NodeList): void {
    const { config } = this.#deps;
    const used = list.map((node) => {
      const place = this.#file.find(({ id, name }) => id === node.id && name === node.name)?.place;
      return { ...node, votes: votesOf(node), ...given({ place }) };
    });
    config.nodes.splice(0, config.nodes.length, ...used);
    config.self = { ...config.self, links: entryOf(list, config.self.id)?.links ?? config.self.links };
  }

  /**
   * Writes the nodes with the ids `entries` to the file. Its other entries stay: they may have been edited since the
   * start.
   */
  #writeEntries(entries: readonly NodeId[], nodes: NodeList): FailureReason {
    const changed = nodes.filter(({ id }) => entries.includes(id));
    const rewrite = (list: NodeConfig["nodes"]) =>
      mergeLists(
        changed,
        listOf(list).filter(({ id }) => !entries.includes(id)),
      );
    const { config } = this.#deps;
    const { file } = config;
    const present = readConfigText(file);
    const list = rewrite(parseConfig(present, file).nodes);
    const text = withReachableVotes(present, file, list);
    const written = withNodesAndMetrics(text, file, list);

    const { metrics } = parseConfig(written, file);
    // `#file` gets only these entries, because manual edits of the others take effect at the next start.
    const known = parseConfig(withNodes(text, rewrite(this.#file)), file).nodes;
    writeFileAtomic(file, written, { preserve: true, durable: true });
    this.#file = known;
    if (text !== present) Object.assign(config.quorum, { expectedVotes: undefined });
    this.#useNodes(listOf(config.nodes));
    if (metrics !== undefined && entries.includes(config.self.id)) config.metrics = metrics;
    return undefined;
  }

  #checkNodes(nodes: NodeList): FailureReason {
    const { config, network } = this.#deps;
    if (!network.takesPeers) {
      return `it uses the transport ${config.transport.name}, which has its own list of nodes. Add or remove the node there, then change "nodes" in the configuration files and restart the nodes one after the other`;
    }
    const present = readConfigText(config.file);
    // The file may have been edited since the start. This throws if it is invalid now.
    parseConfig(present, config.file);
    const text = withNodes(withReachableVotes(present, config.file, nodes), nodes);
    const next = parseConfig(text, config.file);
    if (next.self.id !== config.self.id || `${endpointsOf(next.self)}` !== `${endpointsOf(config.self)}`)
      return `its own id or address would change. Change them in ${config.file}, and start it again`;
    checkWritable(config.file, text, { preserve: true, durable: true });
    return undefined;
  }

  async #learnKey({ fingerprint, key }: Extract<SettingsStep, { what: "key" }>): Promise<FailureReason> {
    const { keys } = this.#deps;
    const bytes = key === undefined ? undefined : Buffer.from(key, "hex");
    const problem = await this.#enqueue(() => keys.learn(fingerprint, bytes) ?? this.#configureNetwork(keys.read()));
    this.#reportFiles();
    return problem;
  }

  async #configureNetwork(keys: ClusterKeys): Promise<FailureReason> {
    const { config, network } = this.#deps;
    // A backend with its own node list is opened once, for the nodes in the file. The other nodes of the roster can
    // still be fenced.
    const peers = networkPeers(network.takesPeers ? config.nodes : this.#file, config.self.id, this.#contacts);
    const removed = networkPeers(this.#removed, config.self.id, []);
    const problem = await network.configure({
      ...keys,
      self: networkNode(config.self, this.#contacts),
      peers,
      removed,
    });
    if (problem === undefined) this.#keys = keys;
    return problem;
  }
}
