// Lenient parser for the metadata of OCF and fence agents: unknown elements and attributes are skipped, no DTD is
// fetched, and malformed XML does not discard what was read before it.
// Source of the format: OCF Resource Agent API 1.0 and 1.1; fence-agents, FenceAgentAPI.md; and the output of installed
// agents.

import { SaxesParser } from "saxes";
import { given } from "../kernel/objects.ts";

export interface AgentParameter {
  readonly name: string;
  readonly summary: string;
  /** string, integer, boolean, time, or the values to choose from, joined by `|`. */
  readonly type: string;
  readonly default?: string;
  readonly required: boolean;
  /** No two resources of this agent may have the same value. */
  readonly unique: boolean;
  /** A change takes effect without a restart. */
  readonly reloadable: boolean;
  readonly secret: boolean;
  /** Fence agents: the earlier name of this parameter, which still works. */
  readonly obsoletes?: string;
}

export interface AgentAction {
  readonly name: string;
  readonly timeout?: string;
}

export interface AgentMetadata {
  readonly summary: string;
  /** The version of the OCF standard. */
  readonly standard: string;
  readonly parameters: readonly AgentParameter[];
  readonly actions: readonly AgentAction[];
}

/** Pacemaker treats these as secret, whatever the agent declares. */
const SECRETS = new Set(["password", "passwd", "user"]);

/** The parser would read everything up to the next semicolon as an entity name. */
const BARE_AMPERSAND = /&(?!#?\w+;)/g;

const isTrue = (value: string | undefined): boolean => value === "1" || value?.toLowerCase() === "true";

type Mutable<T> = { -readonly [K in keyof T]: T[K] };

class Reader {
  readonly parameters: Mutable<AgentParameter>[] = [];
  readonly actions: AgentAction[] = [];
  summary = "";
  standard = "1.0";
  #parameter: Mutable<AgentParameter> | undefined;
  #options: string[] = [];
  readonly #path: string[] = [];
  #text = "";

  open(name: string, attributes: Readonly<Record<string, string>>): void {
    this.#path.push(name);
    this.#text = "";
    const value = attributes["name"] ?? "";
    if (name === "resource-agent") this.summary = attributes["shortdesc"] ?? "";
    if (name === "parameter" && value !== "") this.#parameter = newParameter(value, attributes);
    if (name === "action" && value !== "")
      this.actions.push({ name: value, ...given({ timeout: attributes["timeout"] }) });
    if (this.#parameter === undefined) return;
    if (name === "content") {
      this.#parameter.type = attributes["type"] || "string";
      if (attributes["default"] !== undefined) this.#parameter.default = attributes["default"];
    }
    if (name === "option" && attributes["value"] !== undefined) this.#options.push(attributes["value"]);
  }

  text(text: string): void {
    this.#text += text;
  }

  close(name: string): void {
    this.#path.pop();
    const text = this.#text.replace(/\s+/g, " ").trim();
    const parent = this.#path.at(-1);
    if (name === "version" && parent === "resource-agent" && text !== "") this.standard = text;
    if (name === "shortdesc" && parent === "resource-agent") this.summary ||= text;
    if (this.#parameter === undefined) return;
    if (name === "shortdesc") this.#parameter.summary ||= text;
    if (name !== "parameter") return;
    if (this.#options.length > 0) this.#parameter.type = this.#options.join("|");
    this.parameters.push(this.#parameter);
    this.#parameter = undefined;
    this.#options = [];
  }
}

function newParameter(name: string, attributes: Readonly<Record<string, string>>): Mutable<AgentParameter> {
  return {
    name,
    summary: "",
    type: "string",
    required: isTrue(attributes["required"]),
    unique: isTrue(attributes["unique"]) || (attributes["unique-group"] ?? "") !== "",
    reloadable: isTrue(attributes["reloadable"]),
    secret: isTrue(attributes["private"]) || SECRETS.has(name),
    ...given({ obsoletes: attributes["obsoletes"] }),
  };
}

/** Undefined if the text has no <resource-agent>. */
export function readAgentMetadata(text: string): AgentMetadata | undefined {
  const reader = new Reader();
  let isAgent = false;
  const parser = new SaxesParser();
  // Errors are ignored, as in Pacemaker.
  parser.on("error", () => undefined);
  parser.on("opentag", ({ name, attributes }) => {
    isAgent ||= name === "resource-agent";
    reader.open(name, attributes);
  });
  parser.on("text", (part) => reader.text(part));
  parser.on("cdata", (part) => reader.text(part));
  parser.on("closetag", ({ name }) => reader.close(name));
  parser.write(text.trimStart().replace(BARE_AMPERSAND, "&amp;")).close();
  if (!isAgent) return undefined;
  const { parameters, actions, summary, standard } = reader;
  return { summary, standard, parameters, actions };
}

/** The action that applies changed parameters without a restart, if the agent has one. */
export function reloadAction({ actions, standard }: AgentMetadata): "reload-agent" | "reload" | undefined {
  if (actions.some(({ name }) => name === "reload-agent")) return "reload-agent";
  // Since OCF 1.1, `reload` only makes the service reread its own configuration.
  return standard === "1.0" && actions.some(({ name }) => name === "reload") ? "reload" : undefined;
}

/** The parameters whose change needs a restart; undefined: all, since the agent cannot reload. */
export function restartParameters(metadata: AgentMetadata): readonly string[] | undefined {
  const reload = reloadAction(metadata);
  if (reload === undefined) return undefined;
  const needsRestart = ({ unique, reloadable }: AgentParameter): boolean =>
    reload === "reload" ? unique : !reloadable;
  return metadata.parameters.filter(needsRestart).map(({ name }) => name);
}
