// Evaluates a TypeScript configuration in the sandbox, without any permission, and validates it. Errors name their
// source position.

import { inflateSync } from "node:zlib";
import { isRecord } from "../../kernel/objects.ts";
import { type ClusterDocument, ConfigFileError, readDocument } from "../../model/as-code/document.ts";
import { GuestFailure, GuestGone, loadOnce } from "../../plugin-host/sandboxing.ts";
import { type BundledConfiguration, bundleConfiguration, ConfigurationFault } from "./bundle.ts";

/** The limit for the file's result after decompression. It exceeds the limits of a CIB and of its files. */
const LARGEST_BYTES = 256 * 1024 * 1024;

export interface ReadConfiguration {
  readonly document: ClusterDocument;
  /** Maps a position in the document to `cluster.ts:12:3`. */
  readonly located: (at: string | undefined) => string | undefined;
  /** The file's console output, and a warning if there was no sandbox. */
  readonly notes: readonly string[];
}

/** `site` is the `Site` of runtime/config/mod.ts. @throws ConfigurationFault */
export async function readConfigurationFile(file: string, site: object): Promise<ReadConfiguration> {
  const bundle = await bundleConfiguration(file, site);
  const located = (at: string | undefined): string | undefined => (at === undefined ? undefined : bundle.placeOf(at));
  const notes: string[] = [];
  const log = (text: string): void => void notes.push(`${file} logged: ${text}`);
  const { spec, held } = await loadOnce({ name: file, source: bundle.source, kind: "configuration", log }).catch(
    (error: unknown) => {
      if (error instanceof GuestGone || error instanceof GuestFailure)
        throw new ConfigurationFault(`${file} ${error.message}.`);
      throw error;
    },
  );
  if (held === "not sandboxed") notes.push(`There is no Deno here, so ${file} was read without a sandbox.`);
  try {
    return { document: readDocument(JSON.parse(textOf(spec, bundle))), located, notes };
  } catch (error) {
    if (!(error instanceof ConfigFileError)) throw error;
    throw new ConfigurationFault(`${located(error.at) ?? file}: ${error.message}`);
  }
}

/**
 * The JSON that the file evaluates to. `spec` has it as `text`, or deflated as `packed`. Otherwise `spec` has the
 * `problem` and `stack` of an exception, which is thrown at its first position in the user's files.
 */
function textOf(spec: unknown, { placeOf }: BundledConfiguration): string {
  if (isRecord(spec) && typeof spec["text"] === "string") return spec["text"];
  if (isRecord(spec) && typeof spec["packed"] === "string")
    return inflateSync(Buffer.from(spec["packed"], "base64"), { maxOutputLength: LARGEST_BYTES }).toString("utf8");
  const { problem, stack } = isRecord(spec) ? spec : {};
  const places = [...String(stack).matchAll(/:(\d+:\d+)\)?$/gm)].map(([, at = ""]) => at);
  const at = places.find((place) => placeOf(place) !== undefined);
  throw new ConfigFileError(String(problem ?? "it produced no configuration"), at);
}
