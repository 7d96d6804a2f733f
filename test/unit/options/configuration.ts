// Writes the configurations of the option tests.

export type Values = Readonly<Record<string, string>>;

export function pairs(set: string, id: string, values: Values): string {
  const list = Object.entries(values).map(
    ([name, value]) => `<nvpair id="${id}-${name.replace("#", "")}" name="${name}" value="${value}"/>`,
  );
  return `<${set} id="${id}">${list.join("")}</${set}>`;
}

/** `monitor` has the options of its monitor, which runs every 10 s. */
export function service(id: string, meta: Values = {}, monitor: Values = {}, inner = ""): string {
  const { interval = "10s", ...others } = monitor;
  const attributes = Object.entries(others).map(([name, value]) => ` ${name}="${value}"`);
  const operations = `<operations><op id="${id}-monitor" name="monitor" interval="${interval}"${attributes.join("")}/></operations>`;
  const content = `${pairs("meta_attributes", `${id}-meta`, meta)}${operations}${inner}`;
  return `<primitive id="${id}" class="ocf" provider="systole" type="dummy">${content}</primitive>`;
}

export function clone(id: string, meta: Values = {}): string {
  return `<clone id="${id}-clone">${pairs("meta_attributes", `${id}-clone-meta`, meta)}${service(id)}</clone>`;
}

export function prefers(resource: string, node: string, score = "100"): string {
  return `<rsc_location id="${resource}-${node}-${score}" rsc="${resource}" node="${node}" score="${score}"/>`;
}

export const POWER = `<primitive id="power" class="stonith" type="systole:power"/>`;

export interface Parts {
  readonly properties?: Values;
  readonly nodes?: string;
  /** Default: a power switch. */
  readonly devices?: string;
  /** Default: the service web. */
  readonly resources?: string;
  readonly constraints?: string;
}

/** The content of a <configuration>. */
export function sections(parts: Parts): string {
  const { properties = {}, nodes = "<nodes/>", devices = POWER, resources = service("web"), constraints = "" } = parts;
  const options = `<crm_config>${pairs("cluster_property_set", "options", properties)}</crm_config>`;
  return `${options}${nodes}<resources>${devices}${resources}</resources><constraints>${constraints}</constraints>`;
}
