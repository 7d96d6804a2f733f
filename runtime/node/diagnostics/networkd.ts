// Finds the virtual IPs that fail at a restart of systemd-networkd, which removes foreign addresses. The bundled agent
// adds its addresses again, but a script does not. Source: systemd.network(5).

import { readdir, readFile } from "node:fs/promises";
import { isIP } from "node:net";
import { networkInterfaces } from "node:os";
import { basename, join } from "node:path";
import { isInSubnet } from "../../../sdk/network.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { type Binding, bindingOn, isVirtualIpPlugin, virtualIpsOf } from "../../model/cib/virtual-ips.ts";
import { runnableOn } from "../../model/records/preflight/targets.ts";
import { momentNow } from "../../os/time-zone.ts";
import type { MachineResult } from "../../protocol/peer/health-check.ts";
import type { ConfiguredNode } from "../config/config.ts";
import { propertyOf } from "./own-unit.ts";

/** A drop-in hides those of the same name in earlier directories. */
const DIRECTORIES = ["/usr/lib", "/usr/local/lib", "/run", "/etc"].map((root) => `${root}/systemd/network`);
const KEEPING = /^(static|yes|true|on|1)$/;

const textAt = (path: string): Promise<string> => readFile(path, "utf8").catch(() => "");

function isNear(address: string, cidr: string | null): boolean {
  const [network = "", prefix] = cidr?.split("/") ?? [];
  return (
    prefix !== undefined && isIP(address) !== 0 && isInSubnet(address, { address: network, prefix: Number(prefix) })
  );
}

function devicesOf({ addresses, device }: Binding): string[] {
  if (device !== undefined) return [device];
  return Object.entries(networkInterfaces()).flatMap(([name, own = []]) =>
    own.some(({ cidr }) => addresses.some((address) => isNear(address, cidr))) ? [name] : [],
  );
}

/**
 * The path of the interface's .network file; empty unless systemd-networkd manages it. networkctl shows the same, but
 * needs D-Bus.
 */
async function networkFileOf(device: string): Promise<string> {
  const index = (await textAt(`/sys/class/net/${device}/ifindex`)).trim();
  return propertyOf(await textAt(`/run/systemd/netif/links/${index}`), "NETWORK_FILE");
}

async function keepsAddresses(networkFile: string): Promise<boolean> {
  const dropIns = new Map<string, string>();
  for (const directory of DIRECTORIES.map((path) => join(path, `${basename(networkFile)}.d`)))
    for (const name of await readdir(directory).catch(() => []))
      if (name.endsWith(".conf")) dropIns.set(name, join(directory, name));

  const paths = [networkFile, ...[...dropIns.keys()].sort().flatMap((name) => dropIns.get(name) ?? [])];
  const text = (await Promise.all(paths.map(textAt))).join("\n");
  return KEEPING.test([...text.matchAll(/^\s*KeepConfiguration[ \t]*=[ \t]*(\S*)/gm)].at(-1)?.[1] ?? "");
}

export async function networkdFindings(cib: Element, self: ConfiguredNode): Promise<MachineResult[]> {
  const moment = momentNow();
  const configuration = configurationAt(cib, moment);
  const resourceOfDevice = new Map(
    virtualIpsOf(configuration)
      // "lasting": a temporary ban, such as that of a move, does not exclude the node.
      .filter(runnableOn(cib, self.name, moment, "lasting"))
      .filter(({ config }) => !isVirtualIpPlugin(config, configuration))
      .flatMap((resource) => devicesOf(bindingOn(self, resource, configuration)).map((name) => [name, resource.id])),
  );

  const findings: MachineResult[] = [];
  for (const [device, resource] of resourceOfDevice) {
    const file = await networkFileOf(device);
    if (file === "" || (await keepsAddresses(file))) continue;

    const directory = `/etc/systemd/network/${basename(file)}.d`;
    const text = `A restart of systemd-networkd, as by an upgrade of systemd, removes the virtual IPs of ${device}. Then ${resource} fails, and what depends on it restarts. Set KeepConfiguration=static for that interface.`;
    const command = `mkdir -p ${directory} && printf '[Network]\\nKeepConfiguration=static\\n' > ${directory}/zz-systole.conf`;
    findings.push({ code: "address-not-kept", topic: "cluster", text, command });
  }
  return findings;
}
