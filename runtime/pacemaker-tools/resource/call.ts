// The options of crm_resource, and what its commands share: arguments, lookups and output.

import type { Element } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { findAnyNode, findResource, plan, type ResourcePlace } from "../../model/edits/plan.ts";
import { parseMilliseconds } from "../../model/values/duration.ts";
import type { Overrides, ToolContext } from "../context.ts";
import { type Exit, exitMessage, ToolError } from "../exit-codes.ts";
import { indentedXml } from "../output.ts";
import type { Completion, ParsedOptions } from "../tool.ts";

export const COMMANDS = {
  list: { aliases: "L", help: "Show all resources with their state (default)" },
  "list-raw": { aliases: "l", help: "List the ids of all primitives and their instances" },
  "list-operations": { aliases: "O", help: "List the operations since each resource last started" },
  "list-all-operations": { aliases: "o", help: "List all recorded operations" },
  "list-standards": { help: "List the classes of agents" },
  "list-ocf-providers": { help: "List the providers of OCF agents" },
  "list-agents": { value: "CLASS[:PROVIDER]", help: "List agents" },
  "list-ocf-alternatives": { value: "AGENT", help: "List the providers that have this OCF agent" },
  "show-metadata": { value: "CLASS[:PROVIDER]:AGENT", help: "Show the metadata of an agent" },
  "query-xml": { aliases: "q", help: "Show the resource's XML, merged with its template" },
  "query-xml-raw": { aliases: "w", help: "Show the resource's XML as it is written" },
  "get-parameter": { aliases: "g", value: "NAME", help: "Show a parameter" },
  "set-parameter": { aliases: "p", value: "NAME", help: "Set a parameter to the value of -v" },
  "delete-parameter": { aliases: "d", value: "NAME", help: "Delete a parameter" },
  locate: { aliases: "W", help: "Show where the resource runs" },
  constraints: { aliases: "a", help: "Show the resource's locations and colocations" },
  stack: { aliases: "A", help: "The same as --constraints --recursive" },
  why: { aliases: "Y", help: "Show whether resources run, and the settings that hold them" },
  validate: { value: "LEVEL", optional: true, help: "Check the parameters of a resource, or those of --option" },
  cleanup: { aliases: "C", help: "Clear failures, and probe what has failed" },
  refresh: { aliases: "R reprobe P", help: "Clear failures and history, and probe again" },
  move: { aliases: "M", help: "Move the resource to --node, or away from where it runs" },
  ban: { aliases: "B", help: "Ban the resource from --node, or from where it runs" },
  clear: { aliases: "U un-move", help: "Delete the constraints of --move and --ban" },
  delete: { aliases: "D", help: "Delete the resource; needs -t" },
  fail: { aliases: "F", help: "Record a failure of the resource on --node, so that it is recovered" },
  restart: { help: "Restart the resource, and what depends on it" },
  wait: { help: "Wait until the cluster has nothing left to do" },
  "force-start": { help: "Start the resource on this node, unless it could then run twice" },
  "force-stop": { help: "Run the agent's stop on this node" },
  "force-check": { value: "LEVEL", optional: true, help: "Run the agent's monitor on this node" },
} as const;

export const MODIFIERS = {
  resource: { aliases: "r", value: "ID", help: "The resource" },
  node: { aliases: "N host-uname H", value: "NAME", help: "The node" },
  quiet: { aliases: "Q", help: "Print only values" },
  force: { aliases: "f", help: "Act on exactly this resource, not on its group or clone; with --move, also ban" },
  meta: { aliases: "m", help: "Use a meta attribute instead of a parameter" },
  utilization: { aliases: "z", help: "Use a utilization attribute instead of a parameter" },
  "parameter-value": { aliases: "v", value: "VALUE", help: "The value for -p" },
  "set-name": { aliases: "s", value: "ID", help: "The attribute set for -p and -d" },
  nvpair: { aliases: "i", value: "ID", help: "The nvpair for -p and -d" },
  recursive: { help: "Follow colocations, with --constraints or -p --meta" },
  lifetime: { aliases: "u", value: "DURATION", help: "How long a move or ban lasts, such as PT1H" },
  promoted: { aliases: "master", help: "Move or ban only the promoted role" },
  expired: { aliases: "e", help: "With --clear: only constraints whose lifetime has ended" },
  operation: { aliases: "n", value: "NAME", help: "With --cleanup: only failures of this operation" },
  interval: { aliases: "I", value: "DURATION", help: "The interval of --operation (default: 0)" },
  "resource-type": { aliases: "t", value: "ELEMENT", help: "With --delete: primitive, group or clone" },
  timeout: { aliases: "T", value: "DURATION", help: "The limit for --wait, --restart, --validate and --force-*" },
  class: { value: "CLASS", help: "With --validate: the agent's class" },
  provider: { value: "PROVIDER", help: "With --validate: the agent's provider" },
  agent: { value: "AGENT", help: "With --validate: the agent" },
  option: { value: "NAME=VALUE", help: "With --validate: a parameter; may be repeated" },
} as const;

export type Command = keyof typeof COMMANDS;
export type ResourceOptions = ParsedOptions<typeof COMMANDS & typeof MODIFIERS>;
export type Handler = (call: ResourceCall) => Completion;

/** Edits, and the lines that report them. */
export interface Step {
  readonly edits: readonly CibEdit[];
  readonly lines: readonly string[];
}

/** An error that ends with Pacemaker's line "Error performing operation: …", which scripts match. */
export function failure(exit: Exit, text?: string): ToolError {
  const last = `Error performing operation: ${exitMessage(exit)}`;
  return new ToolError(exit, text === undefined ? last : `${text}\n${last}`);
}

export function resourceNotFound(id: string): ToolError {
  return failure("noSuchObject", `Resource '${id}' not found`);
}

export class ResourceCall {
  readonly options: ResourceOptions;
  readonly context: ToolContext;
  readonly isXml: boolean;

  constructor(options: ResourceOptions, context: ToolContext) {
    this.options = options;
    this.context = context;
    this.isXml = options.get("output-as") === "xml";
  }

  /** The id of --resource. For a call from an agent, it defaults to the agent's resource. */
  resourceId(): string {
    const id = this.options.get("resource") ?? this.context.resource;
    if (id === undefined) throw new ToolError("usage", "Name a resource with -r.");
    return id;
  }

  place(cib: Element): ResourcePlace {
    const place = findResource(cib, this.resourceId());
    if ("refused" in place) throw resourceNotFound(this.resourceId());
    return place;
  }

  /**
   * The resource's id, for a command that affects all instances of a clone. The id of one instance (`db:0`) is refused,
   * except from an agent, which knows its resource only by that id.
   */
  wholeResourceId(cib: Element): string {
    const { id = "" } = this.place(cib).element.attributes;
    if (id === this.resourceId() || this.context.resource !== undefined) return id;
    throw failure(
      "invalidParameter",
      `'${this.resourceId()}' is a single instance, and the command would affect all. Use '${id}'.`,
    );
  }

  /** The name of --node as the CIB spells it. */
  node(cib: Element): string | undefined {
    const name = this.options.get("node");
    if (name === undefined) return undefined;
    const node = findAnyNode(cib, name);
    if ("refused" in node) throw failure("noSuchObject", `Node '${name}' not found`);
    return node.name;
  }

  requiredNode(cib: Element): string {
    const name = this.node(cib);
    if (name === undefined) throw new ToolError("usage", "Name a node with -N.");
    return name;
  }

  /** Undefined without --timeout, or for 0. */
  timeoutMs(): number | undefined {
    const text = this.options.get("timeout") ?? "0";
    const milliseconds = parseMilliseconds(text) ?? -1;
    if (milliseconds < 0) throw new ToolError("usage", `"${text}" is not a timeout. Give one such as 60 or 5min.`);
    return milliseconds || undefined;
  }

  /**
   * The session with the node, for a command that cannot work on a file.
   * @throws ToolError if `CIB_file` or `CIB_shadow` is set
   */
  liveSession(command: Command) {
    if (this.context.cib.isLive) return this.context.process().session();
    throw new ToolError("usage", `--${command} needs the running cluster. Unset CIB_file and CIB_shadow.`);
  }

  /** Reports the step once it is committed. */
  async change(stepFor: (cib: Element) => Step & { readonly summary: string }, overrides?: Overrides): Promise<void> {
    let lines: readonly string[] = [];
    await this.context.cib.change((cib) => {
      const step = stepFor(cib);
      lines = step.lines;
      return plan(step.edits, step.summary);
    }, overrides);
    this.inform(lines);
  }

  printLines(lines: readonly string[]): void {
    this.context.print(lines.map((line) => `${line}\n`).join(""));
  }

  printElement(root: Element): void {
    this.context.print(indentedXml(root));
  }

  /** Messages that --quiet and XML output leave out. */
  inform(lines: readonly string[]): void {
    if (!this.isXml && !this.options.has("quiet")) this.printLines(lines);
  }
}
