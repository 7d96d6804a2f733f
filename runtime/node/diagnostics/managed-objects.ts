// Maps resources to the real objects that they manage: addresses, disks and services.
// Two cluster managers may refer to one object by different names and agents, and may have different objects that look
// alike.
//
// An object is a string such as "address 192.0.2.1", so that two configurations can be compared. An agent's traits say
// which of its parameters name an address, a disk, a unit or a mount point.

import { childNamed, childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { agentOf, primitivesIn } from "../../model/cib/resources.ts";
import { BUNDLED_TRAITS } from "../../model/plugins/bundled-traits.ts";
import { type ParameterTrait, traitsOf, traitValues } from "../../model/plugins/traits.ts";

/** A disk named by UUID or label. */
const NAMED_DISK = /^(?:-U\s*|-L\s*|UUID=|LABEL=)"?([^\s"]+)"?$/;

/**
 * The objects of each resource, by resource id. `cib` may be just the configuration. `resolve` follows symbolic links.
 * `localCib` has the traits of added plugins, which the other cluster may run as exported agents.
 */
export function managedObjects(
  cib: Element,
  resolve: (path: string) => string,
  localCib = cib,
): ReadonlyMap<string, readonly string[]> {
  const resources = childNamed(cib.name === "configuration" ? cib : childNamed(cib, "configuration"), "resources");
  const templates = new Map(
    childrenNamed(resources, "template").map((template) => [template.attributes["id"], template]),
  );
  return new Map(
    primitivesIn(resources).map((primitive) => {
      const template = templates.get(primitive.attributes["template"]);
      return [primitive.attributes["id"] ?? "", objectsOf(primitive, template, resolve, localCib)];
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
  localCib: Element,
): readonly string[] {
  const { id = "" } = primitive.attributes;
  const { class: kind = "", provider = "", type = "" } = { ...template?.attributes, ...primitive.attributes };
  // A bundled plugin may have been exported under another provider.
  const exported = BUNDLED_TRAITS[`ocf:systole:${type}`];
  const traits = { ...exported, ...traitsOf(agentOf({ config: template ?? primitive }), localCib) };
  // A passive agent only observes, so it manages nothing.
  if (kind === "stonith" || traits.passive) return [];

  const own = parametersOf(primitive);
  const all = [...own, ...parametersOf(template).filter(([name]) => !own.some(([mine]) => mine === name))];
  const values = (trait: ParameterTrait): string[] => traitValues(traits, trait, all);
  const unit = (name: string): string => `service ${name.replace(/\.service$/, "")}`;

  if (["systemd", "service", "lsb", "upstart"].includes(kind)) return [unit(type)];
  const disks = values("diskParameter").flatMap((device) => diskOf(device, resolve));
  const objects = [
    ...values("unitParameter").map(unit),
    ...values("addressParameter").flatMap(addressesIn),
    // A network share may be mounted many times, but not at the same mount point.
    ...(disks.length > 0 ? disks : values("mountParameter").map((directory) => `mounted at ${directory}`)),
  ];
  if (traits.unitParameter ?? traits.addressParameter ?? traits.diskParameter ?? traits.mountParameter) return objects;

  const tokens = all.map(([name, value]) => `${name}=${value}`).sort();
  // Any other resource is identified by its agent and parameters. If it has no parameters, its id is added: two such
  // resources of one type may well manage different objects.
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
