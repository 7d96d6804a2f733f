// `defineTool` turns the options and the handler of an emulated Pacemaker command into a `Tool`. It adds what all tools
// have in common: help, version, XML output and error reporting.

import { escapeXml } from "../formats/xml.ts";
import type { ToolContext } from "./context.ts";
import { type Exit, exitCode, exitMessage, ToolError, toToolError } from "./exit-codes.ts";
import { formatOptions, type OptionSpecs, type Options, parseOptions } from "./options.ts";

/** The emulated release. Agents and front ends query it to choose their options. */
export const PACEMAKER_VERSION = "2.1.5";
const XML_API_VERSION = "2.25";

/**
 * Where a call runs: inside the node, or as a separate process. Inside the node it takes milliseconds, but it must not
 * wait, read files or keep the main thread busy.
 * - `node`: cheap at any size of the CIB.
 * - `node-if-small`: the cost grows with the CIB.
 * - `node-for-agents`: changes the configuration. An operator's change needs the checks of the client library.
 * - `process`: everything else.
 */
export type Placement = "node" | "node-if-small" | "node-for-agents" | "process";

const COMMON = {
  help: { aliases: "? help-all", help: "Show this help" },
  version: { aliases: "$", help: "Show the emulated version of Pacemaker" },
  verbose: { aliases: "V", help: "Show more details, where there are any" },
  "output-as": { value: "FORMAT", help: "text (default), xml or none" },
  "output-to": { value: "FILE", help: 'Write the output to this file ("-": the standard output)' },
} as const;

export type CommonOption = keyof typeof COMMON;
export type ParsedOptions<Specs> = Options<(keyof Specs & string) | CommonOption>;

/**
 * How a tool ends: with the name of one of Pacemaker's exit codes, with another code such as an agent's, or with
 * nothing for success.
 */
export type Completion = Promise<Exit | number> | Promise<void>;

export interface ToolDefinition<Name extends string> {
  readonly summary: string;
  /** A letter that is defined here overrides that of a common option. */
  readonly options: OptionSpecs<Name>;
  /** Options of the original that are refused, with the reason: `{ "--watch-fencing -W": "Use …" }`. */
  readonly unsupported?: Readonly<Record<string, string>>;
  /** Whether arguments that are no options are accepted. */
  readonly positional?: true;
  /**
   * Whether this call supports `--output-as=xml`. It then prints XML fragments, which are wrapped in a
   * <pacemaker-result>.
   */
  readonly supportsXml?: (options: Options<Name | CommonOption>) => boolean;
  /** Default: `process`. */
  readonly placement?: (options: Options<Name | CommonOption>) => Placement;
  run(options: Options<Name | CommonOption>, context: ToolContext): Completion;
}

/** A parsed call of a tool. */
export interface ToolCall {
  readonly placement: Placement;
  /** The long names of its options. Absent if it only prints help or a usage error. */
  readonly options?: readonly string[];
  /** Resolves to the exit code. Rejects only for a bug. */
  run(context: ToolContext): Promise<number>;
}

export type Tool = (name: string, args: readonly string[]) => ToolCall;

export function defineTool<Name extends string>(definition: ToolDefinition<Name>): Tool {
  // The tool's options are spread twice: first, so that their letters are found first, and last, so that they override.
  const specs: OptionSpecs<Name | CommonOption> = { ...definition.options, ...COMMON, ...definition.options };
  return (name, args) => {
    try {
      const options = parseOptions(args, specs, definition.unsupported);
      if (options.has("help"))
        return printing(`Usage: ${name} [OPTION...]\n\n${definition.summary}\n\n${formatOptions(specs)}`);
      if (options.has("version")) return printing(`Pacemaker ${PACEMAKER_VERSION}\nEmulated by Systole\n`);
      const format = checkUsage(definition, options);
      const run: Run = async (context) => (await definition.run(options, context)) ?? "ok";
      const formatted = (context: ToolContext): Promise<number> => {
        if (format === "xml") return runAsXml(name, args, run, context);
        return runAsText(name, run, format === "none" ? { ...context, print: () => {} } : context);
      };
      const file = options.get("output-to") ?? "-";
      const names = options.given.map(([option]) => option);
      if (file === "-")
        return { placement: definition.placement?.(options) ?? "process", options: names, run: formatted };
      return {
        placement: "process",
        options: names,
        run: (context) => runAsText(name, toFile(file, formatted), context),
      };
    } catch (error) {
      return failing(name, error);
    }
  };
}

export const unknownTool: Tool = (name) => failing(name, new ToolError("usage", "Systole has no such tool."));

export function failing(name: string, error: unknown): ToolCall {
  return { placement: "node", run: (context) => runAsText(name, () => Promise.reject(error), context) };
}

function printing(text: string): ToolCall {
  const run = async (context: ToolContext): Promise<number> => {
    context.print(text);
    return 0;
  };
  return { placement: "node", run };
}

/** Returns the output format. */
function checkUsage<Name extends string>(
  { positional, supportsXml }: ToolDefinition<Name>,
  options: Options<Name | CommonOption>,
): string {
  const [stray] = options.positional;
  if (stray !== undefined && !positional) throw new ToolError("usage", `Unexpected argument "${stray}".`);
  const format = options.get("output-as") ?? "text";
  if (format === "text" || format === "none" || (format === "xml" && supportsXml?.(options))) return format;
  throw new ToolError("usage", `Systole does not support --output-as=${format} for this command.`);
}

type Run = (context: ToolContext) => Promise<Exit | number>;

function toFile(path: string, run: Run): Run {
  return async (context) => {
    let output = "";
    const exit = await run({ ...context, print: (text) => (output += text) });
    context.process().writeFile(path, output);
    return exit;
  };
}

async function runAsText(name: string, run: Run, context: ToolContext): Promise<number> {
  try {
    const exit = await run(context);
    return typeof exit === "number" ? exit : exitCode(exit);
  } catch (error) {
    const { exit, message } = toToolError(error);
    context.printError(`${name}: ${message}\n`);
    return exitCode(exit);
  }
}

async function runAsXml(name: string, args: readonly string[], run: Run, context: ToolContext): Promise<number> {
  let body = "";
  let exit: Exit | number;
  let errors = "";
  try {
    exit = await run({ ...context, print: (text) => (body += text) });
  } catch (error) {
    const failure = toToolError(error);
    exit = failure.exit;
    errors = `    <errors>\n      <error>${escapeXml(`${name}: ${failure.message}`)}</error>\n    </errors>\n`;
  }
  const [code, message] = typeof exit === "number" ? [exit, exitMessage("error")] : [exitCode(exit), exitMessage(exit)];
  const request = escapeXml([name, ...args].join(" "));
  const status = `  <status code="${code}" message="${message}"${errors === "" ? "/>" : `>\n${errors}  </status>`}\n`;
  // Indentation would change the text of a CDATA section.
  const indented = body.replace(/<!\[CDATA\[.*?\]\]>|^(?=[^\n])/gms, (section) => section || "  ");
  context.print(
    `<pacemaker-result api-version="${XML_API_VERSION}" request="${request}">\n${indented}${status}</pacemaker-result>\n`,
  );
  return code;
}
