// Finds source locations in a plugin: of a capability call by its stack trace, and of a function through the V8
// inspector.

import { Session } from "node:inspector";
import { findSourceMap } from "node:module";
import { relative, sep } from "node:path";
import { fileURLToPath } from "node:url";
import type { PluginFunction } from "./finding.ts";

/** Lines and columns count from 1. */
export interface SourceLocation {
  readonly file: string;
  readonly line: number;
  readonly column: number;
}

/** The kit's own directory, in the sources or in the package. */
const KIT = fileURLToPath(new URL(import.meta.url.endsWith(".ts") ? ".." : ".", import.meta.url));
const FOREIGN = /^(node|systole):|[/\\]node_modules[/\\]/;
/** Global through which the inspector reaches the function. */
const INSPECTED = Symbol.for("systole.conformance.asked");

/** Holds the original of a function that the bundle has wrapped. */
const WRAPPED = Symbol.for("systole.wrapped");

/** The innermost frame outside the kit and packages. */
export function locationOfTrace(trace: Error | undefined): SourceLocation | undefined {
  for (const line of (trace?.stack ?? "").split("\n")) {
    const [, url = "", row, column] = /[( ]((?:file:\/\/|\/|[A-Za-z]:\\)[^()]*?):(\d+):(\d+)\)?$/.exec(line) ?? [];
    if (row === undefined || !line.trimStart().startsWith("at ")) continue;
    const file = asPath(url);
    if (!file.startsWith(KIT) && !FOREIGN.test(file)) return { file, line: Number(row), column: Number(column) };
  }
  return undefined;
}

export function locationOfFunction(work: PluginFunction): SourceLocation | undefined {
  const script = scriptOf(work);
  if (script === undefined) return undefined;
  const { url, line, column } = script;
  const entry = findSourceMap(url)?.findEntry(line, column);
  // The function belongs to the SDK, not to the plugin.
  if (entry !== undefined && "originalSource" in entry && entry.originalSource.startsWith("systole:")) return undefined;
  return entry !== undefined && "originalSource" in entry
    ? { file: asPath(entry.originalSource), line: entry.originalLine + 1, column: entry.originalColumn + 1 }
    : { file: asPath(url), line: line + 1, column: column + 1 };
}

/** The module and the zero-based position of a function. */
export function scriptOf(
  work: PluginFunction,
): { readonly url: string; readonly line: number; readonly column: number } | undefined {
  // Deno's inspector responds only asynchronously.
  if ("deno" in process.versions) return undefined;

  const session = new Session();
  session.connect();
  try {
    const location = locationOf(session, work);
    if (typeof location !== "object" || location === null) return undefined;
    const id = String(Reflect.get(location, "scriptId"));
    if (!scripts.has(id)) indexScripts(session);
    const url = scripts.get(id);
    if (url === undefined || url === "") return undefined;
    return {
      url,
      line: Number(Reflect.get(location, "lineNumber")),
      column: Number(Reflect.get(location, "columnNumber")),
    };
  } finally {
    session.disconnect();
  }
}

/** Module URLs by script id. Cached, because listing them takes 100 ms. */
const scripts = new Map<string, string>();

function indexScripts(session: Session): void {
  session.on("Debugger.scriptParsed", ({ params }) => void scripts.set(params.scriptId, params.url));
  session.post("Debugger.enable");
}

/** The files that were loaded at the last lookup, without packages. */
export function loadedModules(): string[] {
  return [...new Set(scripts.values())].filter((url) => url.startsWith("file:///") && !FOREIGN.test(url));
}

/** An inspector session on the same thread responds synchronously. */
function locationOf(session: Session, work: PluginFunction): unknown {
  let location: unknown;
  Reflect.set(globalThis, INSPECTED, Reflect.get(work, WRAPPED) ?? work);
  const expression = `globalThis[Symbol.for(${JSON.stringify(INSPECTED.description)})]`;
  session.post("Runtime.evaluate", { expression }, (_error, found) => {
    const objectId = found?.result.objectId;
    if (objectId === undefined) return;
    session.post("Runtime.getProperties", { objectId }, (_failed, properties) => {
      const known = properties?.internalProperties?.find(({ name }) => name === "[[FunctionLocation]]");
      location = known?.value?.value;
    });
  });
  Reflect.deleteProperty(globalThis, INSPECTED);
  return location;
}

function asPath(url: string): string {
  return url.startsWith("file://") ? fileURLToPath(url) : url;
}

/** `FILE:LINE:COLUMN`, relative to the working directory if the file is below it. */
export function formatLocation({ file, line, column }: SourceLocation): string {
  const near = relative(process.cwd(), file);
  return `${near.startsWith("..") || near.startsWith(sep) ? file : near}:${line}:${column}`;
}
