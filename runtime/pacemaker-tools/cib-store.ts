// The two implementations of `CibStore` (context.ts) for a tool that runs as a separate process: the running cluster,
// and a file.

import { existsSync, statSync } from "node:fs";
import { queryCib, type Session } from "../client/session.ts";
import { parseXml, XmlError } from "../formats/xml.ts";
import { applyEdits } from "../kernel/cib/edits.ts";
import { childNamed, type Element, sameElement, withAttributes } from "../kernel/cib/element.ts";
import { versionOf } from "../kernel/cib/version.ts";
import type { EditPlan } from "../model/edits/plan.ts";
import { orThrow, refused } from "../os/errors.ts";
import { withStoredDeviceTypes } from "./agents/device-names.ts";
import { withClusterProperties } from "./cib/presentation.ts";
import type { CibStore, ProcessContext, ToolContext } from "./context.ts";
import { ToolError } from "./exit-codes.ts";
import { indentedXml, warningPrinter } from "./output.ts";

/** The CIB of the running cluster. Changes go through the client library, with its checks and the agents' vetoes. */
export function liveStore(
  session: () => Promise<Session>,
  tool: string,
  output: Pick<ToolContext, "printError">,
): CibStore {
  return {
    isLive: true,
    read: async () => {
      const opened = await session();
      return withClusterProperties((await queryCib(opened)).cib, opened.hello.cluster);
    },
    change: async (editOf, { force = false, forceSwitchover = false } = {}) => {
      const edit = (cib: Element): EditPlan => {
        const plan = orThrow(editOf(cib));
        return { ...plan, edits: withStoredDeviceTypes(plan.edits) };
      };
      const { Change } = await import("../client/change/change.ts");
      const options = { reason: tool, forceSwitchover, onDanger: warningPrinter(tool, output) };
      return (await new Change(await session(), { edit, force }).apply(options)).after;
    },
  };
}

export function fileStore(path: string, files: ProcessContext): CibStore {
  let piped: Element | undefined;
  const read = async (): Promise<Element> => {
    if (!existsSync(path))
      throw new ToolError("noSuchObject", `Could not connect to the CIB: No such device or address (${path})`);
    const cib = piped ?? parseDocument(await files.readFile(path), path);
    if (cib.name !== "cib") throw new ToolError("invalidConfiguration", `${path} is a <${cib.name}>, not a CIB.`);
    // A pipe can be read only once.
    if (!statSync(path).isFile()) piped = cib;
    return cib;
  };
  const change: CibStore["change"] = async (edit) => {
    const before = await read();
    const after = withEdits(before, orThrow(edit(before)).edits);
    if (sameElement(before, after)) return before;
    // Queries do not need the validator.
    (await import("./cib/request.ts")).requireNoNewErrors(before, after);
    return writeCibFile(files, path, before, after);
  };
  return { isLive: false, read, change };
}

export function withEdits(cib: Element, edits: EditPlan["edits"]): Element {
  const result = applyEdits(cib, edits);
  if (!result.ok) throw refused(result.code, result.reason);
  return result.cib;
}

/**
 * Writes a changed CIB to a file, and returns what was written. It raises the version as the cluster would, unless the
 * change has raised it already.
 * @throws ToolError
 */
export function writeCibFile(files: ProcessContext, path: string, before: Element, after: Element): Element {
  if (path.endsWith(".bz2"))
    throw new ToolError("cannotCreate", `${path} is compressed. Unpack it before you change it.`);
  const old = versionOf(before);
  const next = versionOf(after);
  const [was = before, is = after] = [before, after].map((cib) => childNamed(cib, "configuration"));
  const isSame = sameElement(was, is) && before.attributes["validate-with"] === after.attributes["validate-with"];
  const raised = isSame
    ? { num_updates: `${Math.max(next.numUpdates, old.numUpdates + 1)}` }
    : { epoch: `${Math.max(next.epoch, old.epoch + 1)}`, num_updates: "0" };
  const written = withAttributes(after, raised);
  files.writeFile(path, indentedXml(written));
  return written;
}

/** @throws ToolError if the text is not XML */
export function parseDocument(text: string, source: string): Element {
  try {
    return parseXml(text);
  } catch (error) {
    if (!(error instanceof XmlError)) throw error;
    throw new ToolError("invalidConfiguration", `${source}, ${error.message}`);
  }
}
