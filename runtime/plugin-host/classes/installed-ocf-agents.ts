// Finds installed OCF agents such as /usr/lib/ocf/resource.d/heartbeat/IPaddr2, and caches their metadata until their
// file changes.

import { basename, dirname, join } from "node:path";
import { AgentError, isAgentError } from "../../../sdk/errors.ts";
import { type AgentMetadata, readAgentMetadata } from "../../formats/agent-metadata.ts";
import { REMOTE_AGENT } from "../../model/agent-names.ts";
import { didYouMean } from "../../model/nearest.ts";
import { fileCall, firstFile, visibleFacts } from "../../os/files/resource-files.ts";
import { type RunContext, runTool } from "../../os/programs/run.ts";
import { ResourceError } from "../plugin-error.ts";
import { allowedProgram } from "./allowed-programs.ts";
import { REMOTE_METADATA } from "./remote-agent.ts";

/** Far longer than an agent needs to print its metadata. */
const METADATA_TIMEOUT_MS = 10_000;

export const REASON_PREFIX = "ocf-exit-reason:";

const EMPTY_METADATA: AgentMetadata = { summary: "", standard: "1.0", parameters: [], actions: [] };

/** An agent as the CIB names it: `ocf:heartbeat:IPaddr2`. */
export interface OcfName {
  readonly provider: string;
  readonly type: string;
}

/** The fallback for OCF_ROOT, so that custom agents in other directories find the installed helpers. */
const USUAL_ROOT = "/usr/lib/ocf";
/** File names that cannot escape their directory. */
const NAME = /^[A-Za-z0-9][A-Za-z0-9_.-]{0,254}$/;

export interface FoundAgent {
  readonly path: string;
  /** OCF_ROOT, where agents find their helpers: the parent of `resource.d`. */
  readonly root: string;
}

export class OcfAgents {
  readonly #directories: readonly string[];
  readonly #childEnvironment: RunContext["childEnvironment"];
  /** By path and mtime. */
  readonly #cache = new Map<string, Promise<AgentMetadata | undefined>>();

  constructor(directories: readonly string[], childEnvironment: RunContext["childEnvironment"]) {
    this.#directories = directories;
    this.#childEnvironment = childEnvironment;
  }

  /** Finds an agent's file. Rejects with AgentError if it is missing or may not run. `subject` begins the message. */
  async find(subject: string, { provider, type }: OcfName): Promise<FoundAgent> {
    const text = `OCF agents come from ${this.#directories.join(", ") || "nowhere"} ("agentFolders" in this node's configuration).`;
    const directories = NAME.test(provider) ? this.#directories.map((one) => join(one, provider)) : [];
    const path = NAME.test(type) ? await firstFile(directories.map((one) => join(one, type))) : undefined;
    if (path === undefined) {
      const name = `ocf:${provider}:${type}`;
      const types = (await Promise.all(directories.map(entries))).flat().sort();
      const hint = didYouMean(type, types) || " Install the package that has it.";
      const missing = `agent ${name} is not installed on this node.${hint} ${text}`;
      if (subject === name) throw new AgentError("not-installed", `The ${missing}`);
      throw new ResourceError("not-installed", subject, `the ${missing}`);
    }
    await allowedProgram({ subject, path, settings: {} }, { directories: this.#directories, text });
    // Links are not resolved: an agent can have several names.
    const root = join(path, "../../..");
    return { path, root: (await visibleFacts(join(root, "lib"))) === undefined ? USUAL_ROOT : root };
  }

  /** Reads an agent's metadata. Undefined if that fails. Never rejects. */
  async metadata({ path, root }: FoundAgent): Promise<AgentMetadata | undefined> {
    const key = `${path} ${(await visibleFacts(path).catch(() => undefined))?.mtimeMs}`;
    let metadata = this.#cache.get(key);
    if (metadata === undefined) {
      // An agent without metadata can still be called.
      metadata = ocfMetadataText({ path, root }, this.#childEnvironment)
        .then(readAgentMetadata)
        .catch(() => undefined);
      this.#cache.set(key, metadata);
    }
    return await metadata;
  }

  /** Resolves to the metadata, or to the reason why the agent cannot run. */
  async lookup(name: OcfName): Promise<AgentMetadata | string> {
    const reference = `ocf:${name.provider}:${name.type}`;
    if (reference === REMOTE_AGENT) return REMOTE_METADATA;

    try {
      const found = await this.find(reference, name);
      return (await this.metadata(found)) ?? EMPTY_METADATA;
    } catch (error) {
      if (isAgentError(error)) return error.message;
      throw error;
    }
  }
}

/** The variables of the OCF API that every action gets. */
export function apiVariables({ path, root }: FoundAgent): Readonly<Record<string, string>> {
  return {
    OCF_ROOT: root,
    OCF_RA_VERSION_MAJOR: "1",
    OCF_RA_VERSION_MINOR: "1",
    OCF_EXIT_REASON_PREFIX: REASON_PREFIX,
    OCF_RESOURCE_PROVIDER: basename(dirname(path)),
    OCF_RESOURCE_TYPE: basename(path),
  };
}

/** What the agent prints for `meta-data`. */
export async function ocfMetadataText(agent: FoundAgent, environment: RunContext["childEnvironment"]): Promise<string> {
  const childEnvironment = { ...environment, ...apiVariables(agent) };
  const options = { allowFailure: true, timeoutMs: METADATA_TIMEOUT_MS };
  return (await runTool([agent.path, "meta-data"], options, { childEnvironment, isAgent: true })).stdout;
}

async function entries(directory: string): Promise<string[]> {
  const all = await fileCall("list", directory, Number.POSITIVE_INFINITY).catch(() => []);
  return all.map(({ name }) => name).filter((name) => NAME.test(name));
}
