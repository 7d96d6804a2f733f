// `systole new resource-agent NAME --from ocf:PROVIDER:TYPE`: creates a project that wraps an installed OCF agent. It
// works at once, and its author replaces one function at a time.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { type AgentMetadata, readAgentMetadata } from "../../formats/agent-metadata.ts";
import { errorText, SystoleError } from "../../os/errors.ts";
import { runTool } from "../../os/programs/run.ts";
import { writeProject } from "../new.ts";
import { agentText, type OcfOrigin, readmeText, testText } from "./templates.ts";

const NAME = /^ocf:([A-Za-z0-9][\w.-]*):([A-Za-z0-9][\w.-]*)$/;
const DEFAULT_OCF_ROOT = "/usr/lib/ocf";
/** Ample for printing static text. */
const METADATA_TIMEOUT_MS = 10_000;
/** A dummy resource id. A default that contains it differs between resources, and is left to the OCF agent. */
const ANY_RESOURCE = "id-of-any-resource";

/** Removes the defaults that depend on the resource id. */
function withCommonDefaults(metadata: AgentMetadata): AgentMetadata {
  const parameters = metadata.parameters.map((parameter) => {
    if (parameter.default?.includes(ANY_RESOURCE) !== true) return parameter;
    const { default: _, ...rest } = parameter;
    return rest;
  });
  return { ...metadata, parameters };
}

async function metadataOf(reference: string, path: string, root: string): Promise<AgentMetadata> {
  let printed: string;
  try {
    const how = { env: { OCF_ROOT: root, OCF_RESOURCE_INSTANCE: ANY_RESOURCE }, allowFailure: true };
    printed = (await runTool([path, "meta-data"], { ...how, timeoutMs: METADATA_TIMEOUT_MS })).stdout;
  } catch (error) {
    throw new SystoleError("request-invalid", `${reference} did not print its metadata: ${errorText(error)}`);
  }
  const metadata = readAgentMetadata(printed);
  if (metadata !== undefined) return withCommonDefaults(metadata);
  throw new SystoleError("request-invalid", `${reference} (${path}) has no readable metadata.`);
}

/** Creates the project in `directory`/`name`, and returns its path. Throws like writeProject. */
export async function createFromOcf(
  kind: string,
  name: string,
  directory: string,
  reference: string,
  root = DEFAULT_OCF_ROOT,
): Promise<string> {
  const [, provider, type] = NAME.exec(reference) ?? [];
  if (kind !== "resource-agent" || provider === undefined || type === undefined)
    throw new SystoleError(
      "request-invalid",
      `Cannot create the ${kind} ${name} from ${reference}. --from takes a bundled plugin (systole:NAME), or, for a resource-agent, an OCF agent, such as ocf:heartbeat:Dummy.`,
    );

  const path = join(root, "resource.d", provider, type);
  if (!existsSync(path))
    throw new SystoleError(
      "not-found",
      `There is no agent ${reference} on this machine: ${path} is missing. Install the package that has it.`,
    );

  const origin: OcfOrigin = {
    reference,
    provider,
    type,
    path,
    root,
    metadata: await metadataOf(reference, path, root),
  };

  const files = new Map([
    [`${name}.ts`, agentText(name, origin)],
    [`${name}.test.ts`, testText(name, origin)],
    ["README.md", readmeText(name, origin)],
  ]);
  return await writeProject(kind, name, directory, files);
}
