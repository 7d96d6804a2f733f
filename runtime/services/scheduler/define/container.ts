// The parameters of a bundle's containers. Their bytes must not change: a different digest restarts every container.

import { childNamed, childrenNamed, type Element } from "../../../kernel/cib/element.ts";
import { flatMap } from "../../../kernel/objects.ts";
import { PACEMAKER_DAEMON, PACEMAKER_KEY_FILE, type ReplicaHost, replicaHosts } from "../../../model/cib/replicas.ts";
import { parseBoolean } from "../../../model/values/text.ts";

export const DEFAULT_CONTROL_PORT = "3121";
const LOG_DIRECTORY = "/var/log";
/** A digest does not tell the number of replicas, so every number up to this far above the present one is tried. */
const MAX_REMOVED_REPLICAS = 32;

/** What all containers of a bundle have in common. */
export interface Blueprint {
  readonly bundle: Element;
  /** Its <docker> or <podman>. */
  readonly engine: Element;
  readonly network: Element["attributes"];
  readonly hasContent: boolean;
  /** One for each replica: its name as a node, and its address. */
  readonly hosts: readonly ReplicaHost[];
}

interface Mount {
  readonly source: string;
  readonly target: string;
  readonly options?: string | undefined;
  /** The source belongs to one replica, and the agent creates it. */
  readonly isPrivate: boolean;
}

export function containerParameters(blueprint: Blueprint, host: ReplicaHost): Record<string, string | undefined> {
  const { engine, hasContent } = blueprint;
  const mounts = mountsOf(blueprint, host);

  return {
    image: engine.attributes["image"],
    allow_pull: "true",
    force_kill: "false",
    reuse: "false",
    run_opts: runOptions(blueprint, host, mounts),
    mount_points: flatMap(mounts, ({ source, isPrivate }) => (isPrivate ? [source] : [])).join(","),
    run_cmd: engine.attributes["run-command"] ?? (hasContent ? PACEMAKER_DAEMON : undefined),
    monitor_cmd: "/bin/true",
  };
}

/**
 * The `run_opts` that the container would have been started with under other numbers of replicas. They differ only in
 * the replicas that they list for /etc/hosts, so they are no reason to restart it: a surplus name does no harm, and the
 * container's monitor adds the missing ones (node/remote/replica-hosts.ts).
 */
export function* resizedOptions(blueprint: Blueprint, host: ReplicaHost): Iterable<ReadonlyMap<string, string>> {
  const { bundle, engine, network, hosts } = blueprint;
  if (network["ip-range-start"] === undefined) return;

  const mounts = mountsOf(blueprint, host);
  const possible = replicaHosts(bundle, engine, hosts.length + MAX_REMOVED_REPLICAS);
  for (let count = hosts.indexOf(host) + 1; count <= possible.length; count += 1)
    yield new Map([["run_opts", runOptions({ ...blueprint, hosts: possible.slice(0, count) }, host, mounts)]]);
}

function addsHosts(network: Blueprint["network"]): boolean {
  return parseBoolean(network["add-host"]) ?? true;
}

function runOptions(blueprint: Blueprint, host: ReplicaHost, mounts: readonly Mount[]): string {
  const { name: engine, attributes } = blueprint.engine;
  const { network, options } = attributes;

  const words = [
    engine === "docker" ? "--restart=no" : undefined,
    blueprint.network["ip-range-start"] === undefined ? undefined : `-h ${host.name}`,
    "-e PCMK_stderr=1",
    network === undefined ? undefined : `--net=${network}`,
    `-e PCMK_remote_port=${blueprint.network["control-port"] ?? DEFAULT_CONTROL_PORT}`,
    ...mounts.map(
      ({ source, target, options }) => `-v ${source}:${target}${options === undefined ? "" : `:${options}`}`,
    ),
    ...publishedPorts(blueprint, host),
    options,
    hostEntries(blueprint),
  ];
  return words.map((word) => (word === undefined ? "" : ` ${word}`)).join("");
}

function mountsOf({ bundle, hasContent }: Blueprint, host: ReplicaHost): Mount[] {
  const mappings = childrenNamed(childNamed(bundle, "storage"), "storage-mapping");
  const mounts = flatMap(mappings, ({ attributes }): Mount[] => {
    const { "source-dir": shared, "source-dir-root": root, "target-dir": target, options } = attributes;
    const source = shared ?? (root === undefined ? undefined : `${root}/${host.name}`);
    return source === undefined || target === undefined
      ? []
      : [{ source, target, options, isPrivate: shared === undefined }];
  });
  if (!hasContent) return mounts;

  const key = { source: PACEMAKER_KEY_FILE, target: PACEMAKER_KEY_FILE, isPrivate: false };
  const logs = { source: `/var/log/pacemaker/bundles/${host.name}`, target: LOG_DIRECTORY, isPrivate: true };
  return mounts.some(({ target }) => target === LOG_DIRECTORY) ? [...mounts, key] : [...mounts, key, logs];
}

function publishedPorts({ bundle, engine, network, hasContent }: Blueprint, { ip }: ReplicaHost): string[] {
  if (ip === undefined && engine.attributes["network"] === "host") return [];

  const mappings = childrenNamed(childNamed(bundle, "network"), "port-mapping").flatMap(({ attributes }) => {
    const { port, range, "internal-port": internal } = attributes;
    if (port !== undefined) return [`${port}:${internal ?? port}`];
    return range === undefined ? [] : [`${range}:${range}`];
  });
  const control = network["control-port"] ?? DEFAULT_CONTROL_PORT;
  if (hasContent) mappings.push(`${control}:${control}`);
  return mappings.map((mapping) => (ip === undefined ? `-p ${mapping}` : `-p ${ip}:${mapping}`));
}

function hostEntries({ network, hosts }: Blueprint): string {
  if (network["ip-range-start"] === undefined) return "";

  const entry = ({ name, ip }: ReplicaHost): string =>
    addsHosts(network) ? ` --add-host=${name}:${ip}` : ` --hosts-entry=${ip}=${name}`;
  return hosts.map(entry).join("");
}
