// The CIB stores of a tool that runs in a process: the running cluster, and a file.

import { Change } from "../client/change/change.ts";
import { queryCib, type Session } from "../client/session.ts";
import { formatXml, parseXml, XmlError } from "../compat/xml.ts";
import { applyEdits, isStatusEdit } from "../kernel/cib/edits.ts";
import type { Element } from "../kernel/cib/element.ts";
import { versionOf, withVersion } from "../kernel/cib/version.ts";
import { orThrow, refused } from "../os/errors.ts";
import type { CibStore, ProcessContext } from "./context.ts";
import { ToolError } from "./exit-codes.ts";

/** Changes go through the client library, with its checks and vetoes. */
export function liveStore(session: () => Promise<Session>, tool: string): CibStore {
  return {
    isLive: true,
    read: async () => (await queryCib(await session())).cib,
    change: async (edit) => (await new Change(await session(), { edit }).apply({ reason: tool })).after,
  };
}

export function fileStore(path: string, files: ProcessContext): CibStore {
  const read = async (): Promise<Element> => parseDocument(await files.readFile(path), path);
  const change: CibStore["change"] = async (edit) => {
    const before = await read();
    const { edits } = orThrow(edit(before));
    if (edits.length === 0) return before;
    const edited = applyEdits(before, edits);
    if (!edited.ok) throw refused({ relayed: edited.code }, edited.reason);
    const version = versionOf(before);
    const next = edits.every(isStatusEdit)
      ? { numUpdates: version.numUpdates + 1 }
      : { epoch: version.epoch + 1, numUpdates: 0 };
    const after = withVersion(edited.cib, { ...version, ...next });
    files.writeFile(path, formatXml(after, { indent: "  " }));
    return after;
  };
  return { isLive: false, read, change };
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
