// Maps resources to the real objects that they manage: addresses, disks and services.
// Two cluster managers may refer to one object by different names and agents, and may have different objects that look
// alike.

import { childNamed, childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { primitivesIn } from "../../model/cib/resources.ts";

/** Agents that only monitor or do nothing, so several clusters may share them. */
const HARMLESS = new Set([
  ...["ping", "pingd", "ethmonitor", "ifspeed", "SysInfo", "ClusterMon", "MailTo", "attribute", "Dummy", "dummy"],
  ...["HealthCPU", "HealthIOWait", "HealthSMART", "Stateful", "stateful", "http-check", "script-check"],
]);

/** A disk named by UUID or label. */
const NAMED_DISK = /^(?:-U\s*|-L\s*|UUID=|LABEL=)"?([^\s"]+)"?$/;

/**
 * The objects of each resource, by resource id. `cib` may be just the configuration. `resolve` follows symbolic links.
 */
export function managedObjects(
  cib: Element,
  resolve: (path: string) => string,
): ReadonlyMap<string, readonly string[]> {
  const resources = childNamed(cib.name === "configuration" ? cib : childNamed(cib, "configuration"), "resources");
  const templates = new Map(childrenNamed(resources, "template").map((one) => [one.attributes["id"], one]));
  return new Map(
    primitivesIn(resources).map((primitive) => {
      const template = templates.get(primitive.attributes["template"]);
      return [primitive.attributes["id"] ?? "", objectsOf(primitive, template, resolve)];
    }),
  );
}

/**
 * The objects in Heartbeat's `haresources`. Each line has a node and its services, such as `192.0.2.1/24`,
 * `Filesystem::/dev/sdb1::/srv` or `httpd`.
 */
export function objectsInHaresources(file: string, resolve: (path: string) => string): readonly string[] {
  const lines = file.replaceAll("\\\n", " ").split("\n");
  const tokens = lines.flatMap((line) => line.replace(/#.*/, "").trim().split(/\s+/).slice(1));
  return tokens.flatMap((token) => {
    const [agent = "", first = ""] = token.split("::");
    const address = /^\d+(\.\d+){3}/.test(agent) ? agent : /^(IPaddr2?|IPv6addr)$/.test(agent) ? first : undefined;
    if (address !== undefined) return addressesIn(address.replace(/\/.*/, ""));
    return agent === "Filesystem" ? diskOf(first, resolve) : [`service ${agent}`];
  });
}

type Pair = readonly [name: string, value: string];

function parametersOf(element: Element | undefined): readonly Pair[] {
  return childrenNamed(element, "instance_attributes")
    .flatMap((set) => childrenNamed(set, "nvpair"))
    .map(({ attributes }) => [attributes["name"] ?? "", attributes["value"] ?? ""]);
}

function objectsOf(
  primitive: Element,
  template: Element | undefined,
  resolve: (path: string) => string,
): readonly string[] {
  const { id = "" } = primitive.attributes;
  const { class: kind = "", provider = "", type = "" } = { ...template?.attributes, ...primitive.attributes };
  if (kind === "stonith" || HARMLESS.has(type)) return [];

  const own = parametersOf(primitive);
  const all = [...own, ...parametersOf(template).filter(([name]) => !own.some(([mine]) => mine === name))];
  const values = (wanted: string): readonly string[] =>
    all.filter(([name]) => name === wanted).map(([, value]) => value);
  const unit = (name: string): string => `service ${name.replace(/\.service$/, "")}`;

  if (["systemd", "service", "lsb", "upstart"].includes(kind)) return [unit(type)];
  if (type === "systemd-unit") return values("unit").map(unit);
  if (/^IPaddr2?$/.test(type)) return values("ip").flatMap(addressesIn);
  if (type === "ip-address") return values("address").flatMap(addressesIn);
  if (/^filesystem$/i.test(type)) {
    const disks = values("device").flatMap((device) => diskOf(device, resolve));
    // A network share may be mounted many times, but not at the same mount point.
    return disks.length > 0 ? disks : values("directory").map((directory) => `mounted at ${directory}`);
  }

  const tokens = all.map(([name, value]) => `${name}=${value}`).sort();
  // Without parameters, two OCF resources of one type may well manage different objects.
  return [[kind, provider, type, ...(tokens.length === 0 ? [id] : tokens)].join("\n")];
}

function addressesIn(value: string): readonly string[] {
  return value
    .toLowerCase()
    .split(/\s+/)
    .filter((token) => token !== "")
    .map((token) => `address ${token.replace(/\/\d+$/, "")}`);
}

function diskOf(device: string, resolve: (path: string) => string): readonly string[] {
  const [, name] = NAMED_DISK.exec(device) ?? [];
  const directory = /^(-L|LABEL)/.test(device) ? "by-label" : "by-uuid";
  const path = name === undefined ? device : `/dev/disk/${directory}/${name}`;
  return path.startsWith("/dev/") ? [`disk ${resolve(path)}`] : [];
}
