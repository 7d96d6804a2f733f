// Converts between the option `files` of a TypeScript configuration and the parameters that name those files.

import { dirname, relative, resolve } from "node:path";
import type { Element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import type { ClusterDocument, FileOptions, Part, Service } from "../../model/as-code/document.ts";
import { KEPT_SECRET } from "../../model/as-code/kept-secrets.ts";
import { ownedFiles } from "../../model/files/configured.ts";
import { isFileParameter, MAX_FILE_BYTES, type OwnedFile, parameterOf } from "../../model/files/parameters.ts";
import { readFileBounded, TooLargeError } from "../../os/bounded-read.ts";
import { errorText, invalidData, SystoleError, systemCode } from "../../os/errors.ts";
import {
  accessOf,
  type ContentSession,
  type Contents,
  describeFiles,
  readContent,
  textOf,
  tooLarge,
} from "../files/contents.ts";

async function withServices(parts: readonly Part[], convert: (service: Service) => Promise<Service>): Promise<Part[]> {
  const converted: Part[] = [];
  for (const part of parts) {
    if (part.kind === "resource") converted.push(await convert(part));
    else if ("members" in part) converted.push({ ...part, members: await withServices(part.members, convert) });
    else converted.push(part);
  }
  return converted;
}

/** A configuration runs without permissions, so it must not get other files of the machine into the cluster. */
function readSource(source: string, configuration: string): Buffer {
  const directory = dirname(resolve(configuration));
  const path = resolve(directory, source);
  if (relative(directory, path).split("/")[0] === "..")
    throw invalidData("invalid", `${source} is outside the directory of ${configuration}. Put it or a link there.`);
  try {
    return readFileBounded(path, MAX_FILE_BYTES);
  } catch (error) {
    if (error instanceof TooLargeError) throw tooLarge(source);
    throw invalidData("invalid", `${source} cannot be read (${systemCode(error) || errorText(error)}).`);
  }
}

function contentOf(path: string, { source, content, base64 }: FileOptions, configuration: string) {
  if ([source, content, base64].filter((one) => one !== undefined).length !== 1)
    throw invalidData("invalid", `The file ${path} needs exactly one of source, content and base64.`);
  return content ?? (source === undefined ? Buffer.from(base64 ?? "", "base64") : readSource(source, configuration));
}

/** The document with parameters in place of `files`, and the contents that these name. */
export async function withFileParameters(
  session: ContentSession,
  document: ClusterDocument,
  cib: Element,
  name: string,
) {
  const present = ownedFiles(cib);
  const contents = new Map<string, Uint8Array>();

  const describe = async ([path, options]: [string, FileOptions]): Promise<readonly OwnedFile[]> => {
    const former = present.find((file) => file.path === path);
    const input = { path, ...given({ owner: options.owner, mode: options.mode, private: options.private }) };
    // The configuration is complete: what it leaves out has its default, whatever the cluster has now.
    if (options.content === KEPT_SECRET && former !== undefined)
      return [{ ...former, ...accessOf(input, former.isPrivate) }];
    if (options.content === KEPT_SECRET)
      throw invalidData("secrets-missing", `This cluster has no file ${path} to keep. Give its source.`);

    const described = await describeFiles(session, [{ ...input, content: contentOf(path, options, name) }], present);
    for (const [digest, content] of described.contents) contents.set(digest, content);
    return described.files.map((file) => ({ ...file, ...accessOf(input, file.isPrivate) }));
  };

  const resources = await withServices(document.resources, async ({ files = {}, ...service }) => {
    const parameters = { ...service.parameters };
    for (const entry of Object.entries(files))
      for (const [parameter, value] of (await describe(entry)).map(parameterOf)) parameters[parameter] = value;
    return { ...service, parameters };
  });
  return { document: { ...document, resources }, contents: contents satisfies Contents };
}

/** A file that is private, or that this user may not read, is exported as one to keep. */
async function optionsOf(session: ContentSession, file: OwnedFile): Promise<FileOptions> {
  const { owner, mode, isPrivate, digest } = file;
  const unreadable = (error: unknown) => (error instanceof SystoleError ? undefined : Promise.reject(error));
  const bytes = isPrivate ? undefined : await readContent(session, digest).catch(unreadable);
  const text = bytes === undefined ? KEPT_SECRET : textOf(bytes);

  const usual = accessOf({ path: file.path }, isPrivate);
  return {
    ...(text === undefined ? { base64: Buffer.from(bytes ?? []).toString("base64") } : { content: text }),
    ...(owner !== usual.owner && { owner }),
    ...(mode !== usual.mode && { mode }),
    ...(isPrivate && { private: true }),
  };
}

/** The document with `files` in place of their parameters. */
export async function withFileOptions<Document extends ClusterDocument>(
  session: ContentSession,
  document: Document,
  cib: Element,
) {
  const resources = await withServices(document.resources, async (service) => {
    const own = ownedFiles(cib).filter(
      (file) => file.resource === service.id && parameterOf(file)[0] in service.parameters,
    );
    if (own.length === 0) return service;

    const files: Record<string, FileOptions> = {};
    for (const file of own) files[file.path] = await optionsOf(session, file);
    const parameters = Object.entries(service.parameters).filter(([name]) => !isFileParameter(name));
    return { ...service, parameters: Object.fromEntries(parameters), files };
  });
  return { ...document, resources };
}
