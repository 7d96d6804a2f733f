// Compares the files of this machine with a request to make it a member or a remote node.

import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { loadConfig, parseConfigJson, readConfigText } from "../../node/config/config.ts";
import { loadRemoteConfig } from "../../node/config/remote-config.ts";
import { STORE_DIRECTORY } from "../../node/store/store.ts";
import { DEFAULT_DIRECTORY } from "../../os/paths.ts";
import { readToken } from "../../protocol/joining.ts";
import { type Setting, valueAt, withSettings } from "../cluster/settings.ts";
import type { MachineOptions } from "../cluster/setup.ts";
import { connectApi } from "../connection.ts";
import { describeInvitation } from "../remote/join.ts";
import { QUERY_TIMEOUT_MS } from "../timeouts.ts";
import { hasLinks, isAsStated, type Matches, requireSame } from "./compare.ts";

function settingMatches(file: string, settings: readonly Setting[] = []): Matches {
  const present = parseConfigJson(readConfigText(file), file);
  const stated = withSettings({}, settings);
  return Object.fromEntries(
    settings.map(({ path }) => [path.join("."), isDeepStrictEqual(valueAt(present, path), valueAt(stated, path))]),
  );
}

/** Undefined if this machine has no node. @throws SystoleError `exists` */
export function existingNode(cluster: { readonly name?: string; readonly token?: string }, options: MachineOptions) {
  const { directory = DEFAULT_DIRECTORY, links = [] } = options;
  const file = resolve(directory, "node.json");
  if (!existsSync(file)) return undefined;

  const config = loadConfig(file);
  // Even a token that has expired has the address of the member that issued it.
  const inviter = readToken(cluster.token ?? "");
  const isInviterKnown =
    !inviter || config.nodes.some((node) => node.links.some((link) => hasLinks([inviter], [link])));
  const matches = {
    cluster: isAsStated(cluster.name, config.cluster) && isInviterKnown,
    name: isAsStated(options.node, config.self.name),
    addresses: links.length === 0 || hasLinks(links, config.self.links),
    ...settingMatches(file, options.settings),
  };
  const summary = requireSame(`Node ${config.self.name} of ${config.cluster}`, matches, `Its settings are in ${file}.`);
  return { config, summary, hasRun: existsSync(join(config.stateDirectory, STORE_DIRECTORY)) };
}

/**
 * Describes this machine's remote node if it is as requested. Undefined unless the node is connected, because its files
 * do not show whether a join was completed.
 * @throws SystoleError `exists`
 */
export async function existingRemoteMachine(tokenText: string, options: MachineOptions) {
  const file = resolve(options.directory ?? DEFAULT_DIRECTORY, "remote.json");
  if (!existsSync(file)) return undefined;

  const { cluster, node, socket } = loadRemoteConfig(file);
  const token = readToken(tokenText);
  const invited = token && (await describeInvitation(token).catch(() => undefined));
  const matches = {
    ...(invited && "node" in invited && { cluster: invited.cluster === cluster, name: invited.node === node }),
    ...settingMatches(file, options.settings),
  };
  const summary = requireSame(`Node ${node} of ${cluster}`, matches, `Its settings are in ${file}.`);

  // Test the connection with `crm_node --quorum`: the remote daemon has no status method, but relays Pacemaker's tools
  // to the member that it is connected to.
  const request = { name: "crm_node", words: [Buffer.from("--quorum").toString("hex")] };
  const response = await connectApi(socket)
    .then((connection) =>
      connection.call("cluster-tool", request, { timeoutMs: QUERY_TIMEOUT_MS }).finally(() => connection.close()),
    )
    .catch(() => undefined);
  return response?.code === 0 ? { cluster, node, file, state: "online", summary } : undefined;
}
