// Reads the containers, addresses, ports and storage of a <bundle>, under the names that a configuration file gives
// them.

import { childNamed, childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { engineOf } from "./replicas.ts";

export type PortMapping = number | { readonly port: number; readonly inside?: number } | { readonly range: string };

export interface StorageMapping {
  readonly source: string;
  readonly target: string;
  readonly perReplica?: boolean;
  readonly options?: string;
}

/** See `BundleOptions` of systole/config. */
export interface ContainerOptions {
  readonly image: string;
  readonly replicas?: number;
  readonly replicasPerHost?: number;
  readonly promoted?: number;
  readonly command?: string;
  readonly network?: string;
  readonly options?: string;
  readonly firstAddress?: string;
  readonly netmask?: number;
  readonly interface?: string;
  readonly controlPort?: number;
  readonly ports?: readonly PortMapping[];
  readonly storage?: readonly StorageMapping[];
}

/** As written, without defaults. */
export function containerOptions(bundle: Element): ContainerOptions {
  const engine = engineOf(bundle)?.attributes ?? {};
  const network = childNamed(bundle, "network");
  const addresses = network?.attributes ?? {};
  const ports = childrenNamed(network, "port-mapping").map(portOf);
  const storage = childrenNamed(childNamed(bundle, "storage"), "storage-mapping").map(storageOf);

  return {
    image: engine["image"] ?? "",
    ...given({
      replicas: numberOf(engine["replicas"]),
      replicasPerHost: numberOf(engine["replicas-per-host"]),
      promoted: numberOf(engine["promoted-max"] ?? engine["masters"]),
      command: engine["run-command"],
      network: engine["network"],
      options: engine["options"],
      firstAddress: addresses["ip-range-start"],
      netmask: numberOf(addresses["host-netmask"]),
      interface: addresses["host-interface"],
      controlPort: numberOf(addresses["control-port"]),
    }),
    ...(ports.length > 0 && { ports }),
    ...(storage.length > 0 && { storage }),
  };
}

function numberOf(text: string | undefined): number | undefined {
  return text !== undefined && /^\d{1,15}$/.test(text) ? Number(text) : undefined;
}

function portOf({ attributes }: Element): PortMapping {
  const port = numberOf(attributes["port"]);
  const inside = numberOf(attributes["internal-port"]);
  if (port === undefined) return { range: attributes["range"] ?? "" };
  return inside === undefined ? port : { port, inside };
}

function storageOf({ attributes }: Element): StorageMapping {
  const { "source-dir": shared, "source-dir-root": root = "", "target-dir": target = "", options } = attributes;
  return { source: shared ?? root, target, ...(shared === undefined && { perReplica: true }), ...given({ options }) };
}
