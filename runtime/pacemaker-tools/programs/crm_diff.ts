// crm_diff: compares two XML documents, or applies a patch set to one.

import { type Element, withAttributes } from "../../kernel/cib/element.ts";
import { versionOf } from "../../kernel/cib/version.ts";
import { readXml, type XmlSource } from "../cib/input.ts";
import { applyPatch, createPatch, patchDigest, requireVersion, sourceVersion } from "../cib/patch.ts";
import { ToolError } from "../exit-codes.ts";
import { indentedXml } from "../output.ts";
import { defineTool } from "../tool.ts";

export const tool = defineTool({
  summary: "Prints the patch set between two CIBs (exit code 1 if they differ), or applies one to a CIB.",
  options: {
    original: { aliases: "o", value: "FILE", help: "The first document; - is the standard input" },
    "original-string": { aliases: "O", value: "XML", help: "The first document, as text" },
    new: { aliases: "n", value: "FILE", help: "The document to compare it with" },
    "new-string": { aliases: "N", value: "XML", help: "The document to compare it with, as text" },
    patch: { aliases: "p", value: "FILE", help: "The patch set to apply to it" },
    cib: { aliases: "c", help: "Add a digest of the result to the patch set, or check the versions of one" },
    "no-version": { aliases: "u", help: "Leave the versions out, so that the patch set fits a later CIB too" },
  },
  unsupported: { "--stdin -s": "Give - as the name of one file." },
  run: async (options, context) => {
    if (options.has("cib") && options.has("no-version"))
      throw new ToolError("usage", "--no-version and --cib exclude each other.");
    const read = (file: string | undefined, text: string | undefined, names: string): Promise<Element> => {
      const source: XmlSource | undefined = text === undefined ? (file === undefined ? file : { file }) : { text };
      if (source === undefined) throw new ToolError("invalidData", `A document is missing. Give ${names}.`);
      return readXml(context.process(), source, "invalidData");
    };
    const original = await read(options.get("original"), options.get("original-string"), "--original");
    const other = await read(options.get("patch") ?? options.get("new"), options.get("new-string"), "--new or --patch");
    if (options.has("patch")) {
      context.print(indentedXml(patched(original, other, options.has("cib"))));
      return "ok";
    }
    if (original.name !== other.name)
      throw new ToolError("invalidData", `A <${original.name}> cannot be compared with a <${other.name}>.`);
    const patch = createPatch(original, other, !options.has("no-version"));
    if (patch === undefined) return "ok";
    const digest = options.has("cib") ? patchDigest(other) : undefined;
    context.print(indentedXml(withAttributes(patch, { digest })));
    return "error";
  },
});

function patched(original: Element, patch: Element, checksVersion: boolean): Element {
  const source = sourceVersion(patch);
  if (checksVersion && source !== undefined) requireVersion(source, versionOf(original));
  const result = applyPatch(original, patch);
  const { digest } = patch.attributes;
  if (digest === undefined || digest === patchDigest(result)) return result;
  throw new ToolError(
    "error",
    "The result does not have the digest of the patch set, which was made for another document.",
  );
}
