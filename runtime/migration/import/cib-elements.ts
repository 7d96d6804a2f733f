// The elements of an imported CIB.

import { formatXml } from "../../formats/xml.ts";
import { type Element, element } from "../../kernel/cib/element.ts";

/** Allocates unique ids: name, name-2, name-3 and so on. */
export class Ids {
  readonly #used = new Set<string>();

  take(name: string): string {
    const base = name.replace(/[^A-Za-z0-9._-]+/g, "-").replace(/^[^A-Za-z_]+/, "") || "service";
    let id = base;
    for (let number = 2; this.#used.has(id); number += 1) id = `${base}-${number}`;
    this.#used.add(id);
    return id;
  }
}

export function pairs(owner: string, values: Readonly<Record<string, string>>): Element[] {
  return Object.entries(values).map(([name, value]) => element("nvpair", { id: `${owner}-${name}`, name, value }));
}

export function metaAttributes(owner: string, values: Readonly<Record<string, string>>): Element {
  return element("meta_attributes", { id: `${owner}-meta` }, pairs(`${owner}-meta`, values));
}

export interface Operation {
  readonly name: string;
  readonly interval: string;
  readonly timeout: string;
}

export interface PrimitiveParts {
  readonly agent: { readonly class: string; readonly provider?: string; readonly type: string };
  readonly parameters: Readonly<Record<string, string>>;
  readonly operations: readonly Operation[];
  /** Further attribute sets. They come first, so they override `parameters`. */
  readonly sets?: readonly Element[];
}

export function primitive(id: string, { agent, parameters, operations, sets = [] }: PrimitiveParts): Element {
  const attributes = pairs(id, parameters);
  const ops = operations.map((op) => element("op", { id: `${id}-${op.name}-${op.interval}`, ...op }));
  return element("primitive", { id, ...agent }, [
    ...sets,
    ...(attributes.length === 0 ? [] : [element("instance_attributes", { id: `${id}-parameters` }, attributes)]),
    element("operations", {}, ops),
  ]);
}

export function configurationXml(resources: readonly Element[], constraints: readonly Element[]): string {
  const configuration = element("configuration", {}, [
    element("crm_config"),
    element("nodes"),
    element("resources", {}, resources),
    element("constraints", {}, constraints),
  ]);
  return formatXml(configuration, { indent: "  " });
}
