// Small elements of a simulated configuration.

import { type Element, element } from "../../runtime/kernel/cib/element.ts";

export function pairs(tag: string, id: string, values: Readonly<Record<string, string>>): Element {
  const list = Object.entries(values).map(([name, value]) => element("nvpair", { id: `${id}-${name}`, name, value }));
  return element(tag, { id }, list);
}

export function operation(resource: string, name: string, seconds: number, timeout: string, role?: string): Element {
  const id = `${resource}-${name}-${seconds}${role === undefined ? "" : `-${role}`}`;
  return element("op", { id, name, interval: `${seconds}s`, timeout, role });
}
