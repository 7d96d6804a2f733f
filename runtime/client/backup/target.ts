// The node that a restore is for: its existing configuration file, or a new one from the backup.

import { dirname, resolve } from "node:path";
import { memberOnlyText } from "../../model/cib/member-only.ts";
import { rosterOf } from "../../model/records/roster.ts";
import { type NodeConfig, parseConfig, parseConfigFile, readConfigText } from "../../node/config/config.ts";
import { formatNodeFile } from "../../node/config/node-file.ts";
import { refused, SystoleError } from "../../os/errors.ts";
import type { ConfigFile } from "../../protocol/config-schema.ts";
import { isLocalAddress } from "../cluster/local-addresses.ts";
import { inherit } from "../cluster/settings.ts";
import { pathsOf } from "../cluster/setup.ts";
import type { BackupKeys } from "./encryption.ts";
import type { Backup } from "./file.ts";

export interface Target {
  readonly text: string;
  readonly content: ConfigFile;
  readonly config: NodeConfig;
  /** Settings of the backup's machine that have no counterpart here, as `key (value)`. */
  readonly omitted: readonly string[];
}

export function existingTarget(path: string, node: string | undefined): Target {
  const target = parse(readConfigText(path), path);
  if (node === undefined || node === target.content.node) return { ...target, omitted: [] };

  const text = `${path} is the file of ${target.content.node}, not of ${node}, so nothing was restored. Check that this is the right machine. If so, move that file away, and add --overwrite.`;
  throw refused("file-exists", text);
}

/**
 * Builds the configuration file for `node` from the file in the backup. The list of nodes comes from the backup's
 * roster; paths and devices are adapted as for a machine that joins.
 */
export function newTarget(path: string, node: string, backup: Backup, keys: BackupKeys | undefined): Target {
  const saved = keys?.nodeFile ?? backup.settings?.content;
  if (saved === undefined) {
    const text = `${path} does not exist, and this backup has no node's file, so nothing was restored. Write the file first: see docs/reference/configuration.md.`;
    throw new SystoleError("config-unreadable", text);
  }

  const original = parseConfigFile(saved, "in the backup");
  const { nodes } = rosterOf(backup.snapshot.cib) ?? original;
  const names = nodes.map(({ name }) => name);
  const refusal = memberOnlyText(backup.snapshot.cib, node, "replace");
  if (refusal !== undefined) throw refused("not-found", `Nothing was restored: ${refusal}`);
  if (!names.includes(node))
    throw refused("not-found", `The backup has no node ${node}, so nothing was restored. It has ${names.join(", ")}.`);

  const { keyFile, stateDirectory, socket, watchdog } = original;
  const isSamePlace = resolve(path) === backup.settings?.path;
  const paths = isSamePlace ? { keyFile, stateDirectory, socket } : pathsOf({ directory: dirname(path) });
  const devices = node === original.node ? [{ path: ["watchdog"], value: watchdog }] : [];
  const { content, omitted } = inherit({ ...original, node, nodes }, paths, devices);
  const target = parse(formatNodeFile(content), path);

  refuseOtherMachine(target.config);
  return { ...target, omitted };
}

/** The node's addresses that this machine lacks. All of 127.0.0.0/8 is local, although no interface lists it. */
export function missingAddresses({ links }: NodeConfig["self"]): string[] {
  return links.flatMap(({ address }) => (address.startsWith("127.") || isLocalAddress(address) ? [] : address));
}

/**
 * Refuses if this machine has an address of another node and none of the node that is restored. A machine without any
 * node's address passes, because its network may be configured later.
 */
function refuseOtherMachine({ self, nodes, file }: NodeConfig): void {
  const isHere = (node: NodeConfig["self"]) => missingAddresses(node).length < node.links.length;
  const owner = nodes.find(isHere)?.name;
  if (owner === undefined || isHere(self)) return;

  const text = `This machine has an address of ${owner} and none of ${self.name}, so nothing was restored. Use --node ${owner}. If the nodes have new addresses, write ${file} first: see docs/operate/backup.md.`;
  throw new SystoleError("address-missing", text);
}

/** Parses a node's file without loading the keys for plugin signatures, which may not be on this machine yet. */
function parse(text: string, path: string): Pick<Target, "text" | "content" | "config"> {
  const content = parseConfigFile(text, path);
  return { text, content, config: parseConfig(JSON.stringify({ ...content, pluginSignatures: undefined }), path) };
}
