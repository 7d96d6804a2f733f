// Finds the place in the author's file: of what the plugin did, by the trace of an error made at that moment, and of a function, by
// asking the engine where it stands.

import { Session } from "node:inspector";
import { findSourceMap } from "node:module";
import { relative, sep } from "node:path";
import { fileURLToPath } from "node:url";
import type { Work } from "./finding.ts";

/** Where something stands. Lines and columns count from 1. */
export interface Place {
  readonly file: string;
  readonly line: number;
  readonly column: number;
}

/** The folder of the kit itself: in the sources, and as it ships. */
const KIT = fileURLToPath(new URL(import.meta.url.endsWith(".ts") ? ".." : ".", import.meta.url));
const FOREIGN = /^(node|systole):|[/\\]node_modules[/\\]/;
/** Where the engine looks for the function that is asked for. */
const ASKED = Symbol.for("systole.conformance.asked");

/** Of a function that a bundle has wrapped: the author's. */
const WRAPPED = Symbol.for("systole.wrapped");

/** The innermost place of a trace that is not of the kit. */
export function placeOfTrace(trace: Error | undefined): Place | undefined {
  for (const line of (trace?.stack ?? "").split("\n")) {
    const [, url = "", row, column] = /[( ]((?:file:\/\/|\/|[A-Za-z]:\\)[^()]*?):(\d+):(\d+)\)?$/.exec(line) ?? [];
    if (row === undefined || !line.trimStart().startsWith("at ")) continue;
    const file = asPath(url);
    if (!file.startsWith(KIT) && !FOREIGN.test(file)) return { file, line: Number(row), column: Number(column) };
  }
  return undefined;
}

/** Where a function begins. */
export function placeOfWork(work: Work | undefined): Place | undefined {
  const script = work === undefined ? undefined : scriptOf(work);
  if (script === undefined) return undefined;
  const { url, line, column } = script;
  const entry = findSourceMap(url)?.findEntry(line, column);
  if (entry !== undefined && "originalSource" in entry && entry.originalSource.startsWith("systole:")) return undefined;
  return entry !== undefined && "originalSource" in entry
    ? { file: asPath(entry.originalSource), line: entry.originalLine + 1, column: entry.originalColumn + 1 }
    : { file: asPath(url), line: line + 1, column: column + 1 };
}

/** The module that a function was loaded from, and the place there, counted from 0. */
export function scriptOf(
  work: Work,
): { readonly url: string; readonly line: number; readonly column: number } | undefined {
  const session = new Session();
  session.connect();
  try {
    const location = locationOf(session, work);
    if (typeof location !== "object" || location === null) return undefined;
    const id = String(Reflect.get(location, "scriptId"));
    if (!scripts.has(id)) learnScripts(session);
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

/** Modules by the engine's number. To ask for all of them takes a tenth of a second. */
const scripts = new Map<string, string>();

function learnScripts(session: Session): void {
  session.on("Debugger.scriptParsed", ({ params }) => void scripts.set(params.scriptId, params.url));
  session.post("Debugger.enable");
}

/** The URLs of the files that were loaded when a function was last looked up, without packages. */
export function loadedModules(): string[] {
  return [...new Set(scripts.values())].filter((url) => url.startsWith("file:///") && !FOREIGN.test(url));
}

/** As the engine says it. Within one thread, every answer comes before the question returns. */
function locationOf(session: Session, work: Work): unknown {
  let location: unknown;
  Reflect.set(globalThis, ASKED, Reflect.get(work, WRAPPED) ?? work);
  const expression = `globalThis[Symbol.for(${JSON.stringify(ASKED.description)})]`;
  session.post("Runtime.evaluate", { expression }, (_error, found) => {
    const objectId = found?.result.objectId;
    if (objectId === undefined) return;
    session.post("Runtime.getProperties", { objectId }, (_failed, properties) => {
      const known = properties?.internalProperties?.find(({ name }) => name === "[[FunctionLocation]]");
      location = known?.value?.value;
    });
  });
  Reflect.deleteProperty(globalThis, ASKED);
  return location;
}

function asPath(url: string): string {
  return url.startsWith("file://") ? fileURLToPath(url) : url;
}

/** `FILE:LINE:COLUMN`, short where the file lies below the working directory. */
export function spellPlace({ file, line, column }: Place): string {
  const near = relative(process.cwd(), file);
  return `${near.startsWith("..") || near.startsWith(sep) ? file : near}:${line}:${column}`;
}
