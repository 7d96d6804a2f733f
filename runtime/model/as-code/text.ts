// Prints a configuration as a TypeScript file, in the style of common formatters.

import type { Alert, Bundle, ClusterDocument, Collection, Part, RawElement, Service } from "./document.ts";

const WIDTH = 110;
const INDENT = "  ";

/** Text, or a bracketed list that is printed on one line if it fits. */
type Code = string | Brackets;
interface Brackets {
  readonly open: string;
  readonly items: readonly Code[];
  readonly close: string;
}

function onOneLine(code: Code): string {
  if (typeof code === "string") return code;
  const space = code.close === "}" && code.items.length > 0 ? " " : "";
  return `${code.open}${space}${code.items.map(onOneLine).join(", ")}${space}${code.close}`;
}

/**
 * Prints code on one line if it fits. Otherwise, a call whose last argument is a list or an object breaks only that
 * argument, and any other list gets one line for each item. `used`: the columns taken by other text on the line.
 */
function print(code: Code, margin: string, used: number): string {
  const line = onOneLine(code);
  if (typeof code === "string" || code.items.length === 0 || margin.length + used + line.length <= WIDTH) return line;
  const { open, items, close } = code;
  const last = items.at(-1);
  if (close === ")" && typeof last === "object" && last.close !== ")") {
    const leading = items.slice(0, -1);
    const before = `${open}${leading.map((item) => `${onOneLine(item)}, `).join("")}`;
    if (margin.length + before.length + last.open.length <= WIDTH && leading.every(isShort)) {
      return `${before}${print(last, margin, WIDTH)}${close}`;
    }
  }
  const inner = margin + INDENT;
  const lines = items.map((item) => `${inner}${print(item, inner, 1)},\n`);
  return `${open}\n${lines.join("")}${margin}${close}`;
}

const isShort = (code: Code): boolean => typeof code === "string" || code.items.length === 0;

/** Control characters, line separators, and invisible or bidirectional formatting characters. */
const INVISIBLE = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;

function escapeInvisible(text: string): string {
  return text.replace(INVISIBLE, (character) => `\\u{${character.codePointAt(0)?.toString(16)}}`);
}

/** A string literal; in single quotes where that saves escaping double ones. */
function literal(value: string): string {
  const quoted = escapeInvisible(JSON.stringify(value));
  const isSingle = value.includes('"') && !/['\\]/.test(value);
  return isSingle ? `'${quoted.slice(1, -1).replaceAll('\\"', '"')}'` : quoted;
}

function labelled(label: string, code: Code): Code {
  const name = /^[A-Za-z_$][\w$]*$/.test(label) ? label : literal(label);
  return typeof code === "string" ? `${name}: ${code}` : { ...code, open: `${name}: ${code.open}` };
}

const list = (items: readonly Code[]): Code => ({ open: "[", items, close: "]" });
const call = (name: string, items: readonly Code[]): Code => ({ open: `${name}(`, items, close: ")" });
const isEmpty = (code: Code): boolean => typeof code === "object" && code.items.length === 0;

function data(value: unknown): Code {
  if (Array.isArray(value)) return list(value.map(data));
  if (typeof value === "string") return literal(value);
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  return { open: "{", items: Object.entries(value).map(([name, member]) => labelled(name, data(member))), close: "}" };
}

function members(entries: Readonly<Record<string, Code | undefined>>): Code {
  const items = Object.entries(entries).flatMap(([name, code]) =>
    code === undefined || isEmpty(code) ? [] : [labelled(name, code)],
  );
  return { open: "{", items, close: "}" };
}

function withoutEmptyEnd(items: readonly Code[]): readonly Code[] {
  const last = items.findLastIndex((item) => !isEmpty(item));
  return items.slice(0, last + 1);
}

class Writer {
  readonly used = new Set(["cluster"]);

  part(part: Part): Code {
    const callee = part.kind === "fence-device" ? "fenceDevice" : part.kind;
    this.used.add(callee);
    if (part.kind === "element") return this.#element(part);
    if (part.kind === "alert") return this.#alert(part);
    if (part.kind === "bundle") return this.#bundle(part);
    return "members" in part ? this.#collection(part, callee) : this.#service(part, callee);
  }

  #service(part: Service, callee: string): Code {
    const { id, agent, parameters, monitor, timeouts = {}, operations, utilization = {}, files = {} } = part;
    const options = members({
      ...(monitor !== undefined && { monitor: data(monitor) }),
      timeouts: data(timeouts),
      // An empty list differs from the default operations.
      ...(operations !== undefined && { operations: operations.length === 0 ? "[]" : data(operations) }),
      utilization: data(utilization),
      files: data(files),
      ...this.#common(part),
    });
    return call(callee, [...[id, agent].map(data), ...withoutEmptyEnd([data(parameters), options])]);
  }

  #collection(part: Collection, callee: string): Code {
    const inner = part.members.map((member) => this.part(member));
    const [only = ""] = inner;
    const options = members(this.#common(part));
    return call(callee, [data(part.id), part.kind === "group" ? list(inner) : only, ...withoutEmptyEnd([options])]);
  }

  #bundle(part: Bundle): Code {
    const { kind, id, at, description, meta, more, members: inner, ...containers } = part;
    const options = members({
      ...Object.fromEntries(Object.entries(containers).map(([name, value]) => [name, data(value)])),
      resource: inner.map((member) => this.part(member))[0],
      ...this.#common(part),
    });
    return call("bundle", [data(id), options]);
  }

  #alert(part: Alert): Code {
    const { id, path, to = [], about = [], failuresOnly, problems, heartbeat, parameters = {} } = part;
    const options = members({
      to: data(to),
      about: data(about),
      ...(failuresOnly === true && { failuresOnly: data(true) }),
      ...(problems === true && { problems: data(true) }),
      ...(heartbeat !== undefined && { heartbeat: data(heartbeat) }),
      parameters: data(parameters),
      ...this.#common(part),
    });
    return call("alert", [...[id, path].map(data), ...withoutEmptyEnd([options])]);
  }

  #common({ description, meta = {}, more }: Exclude<Part, RawElement>): Record<string, Code | undefined> {
    return {
      meta: data(meta),
      ...(description !== undefined && { description: data(description) }),
      more: list(more.map((one) => this.part(one))),
    };
  }

  #element({ name, attributes, children }: RawElement): Code {
    const inner = list(children.map((child) => this.part(child)));
    return call("element", [data(name), ...withoutEmptyEnd([data(attributes), inner])]);
  }
}

/** `opening`: comment lines for the top of the file. */
export function fileText(document: ClusterDocument, opening: readonly string[]): string {
  const writer = new Writer();
  const { properties = {}, defaults = {}, nodes = {}, resources, constraints, alerts = [], more } = document;
  const pins = (document.plugins ?? []).map(({ name, ...pin }) => call("plugin", [data(name), data(pin)]));
  if (pins.length > 0) writer.used.add("plugin");
  const content = members({
    plugins: list(pins),
    properties: data(properties),
    defaults: data(defaults),
    nodes: data(nodes),
    resources: list(resources.map((part) => writer.part(part))),
    constraints: list(constraints.map((one) => (typeof one === "string" ? data(one) : writer.part(one)))),
    alerts: list(alerts.map((part) => writer.part(part))),
    more: list(more.map((part) => writer.part(part))),
  });
  const names = { open: "import {", items: [...writer.used].sort(), close: "}" };
  // In the result, 24 and 16 are the columns taken by the text around the import list and around the call.
  const comments = opening.map((line) => `// ${escapeInvisible(line)}\n`).join("");
  return `${comments}\n${print(names, "", 24)} from "systole/config";\n\nexport default ${print(call("cluster", [content]), "", 16)};\n`;
}
