// Finds installed OCF agents such as /usr/lib/ocf/resource.d/heartbeat/IPaddr2, and caches their metadata until their file changes.

import { existsSync, readdirSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { AgentError, isAgentError } from "../../../sdk/errors.ts";
import { type AgentMetadata, readAgentMetadata } from "../../compat/agent-metadata.ts";
import { didYouMean } from "../../model/nearest.ts";
import { withDeadline } from "../../os/deadline.ts";
import { type RunSurroundings, runCommand } from "../../os/programs/run.ts";
import { allowedProgram } from "./allowed-programs.ts";

/** Far longer than an agent needs to print its metadata. */
const METADATA_MS = 10_000;

const NOTHING_SAID: AgentMetadata = { summary: "", standard: "1.0", parameters: [], actions: [] };

/** An agent as the CIB names it: `ocf:heartbeat:IPaddr2`. */
export interface OcfName {
  readonly provider: string;
  readonly type: string;
}

/** Custom agents in other directories use the installed helpers. */
const USUAL_ROOT = "/usr/lib/ocf";
/** File names that cannot escape their directory. */
const NAME = /^[A-Za-z0-9][A-Za-z0-9_.-]{0,254}$/;

export interface FoundAgent {
  readonly path: string;
  /** OCF_ROOT, where agents find their helpers: the parent of `resource.d`. */
  readonly root: string;
}

export class OcfAgents {
  readonly #folders: readonly string[];
  readonly #childEnvironment: RunSurroundings["childEnvironment"];
  /** By path and mtime. */
  readonly #known = new Map<string, Promise<AgentMetadata | undefined>>();

  constructor(folders: readonly string[], childEnvironment: RunSurroundings["childEnvironment"]) {
    this.#folders = folders;
    this.#childEnvironment = childEnvironment;
  }

  /** Rejects with AgentError if the agent may not run. `subject` begins the message. */
  async find(subject: string, { provider, type }: OcfName): Promise<FoundAgent> {
    const text = `OCF agents come from ${this.#folders.join(", ") || "nowhere"} ("agentFolders" in this node's configuration).`;
    const folder = NAME.test(provider) && NAME.test(type) ? this.#folderOf({ provider, type }) : undefined;
    if (folder === undefined) {
      const name = `ocf:${provider}:${type}`;
      const types = NAME.test(provider) ? this.#folders.flatMap((one) => entries(join(one, provider))).sort() : [];
      const hint = didYouMean(type, types) || " Install the package that has it.";
      const begin = subject === name ? `The agent ${name}` : `${subject}: the agent ${name}`;
      const reason = `${begin} is not installed on this node.${hint} ${text}`;
      throw new AgentError("not-installed", reason);
    }
    const path = join(folder, provider, type);
    await allowedProgram({ subject, path, settings: {} }, { folders: this.#folders, text });
    // Links are not resolved: an agent can have several names.
    const root = dirname(folder);
    return { path, root: existsSync(join(root, "lib")) ? root : USUAL_ROOT };
  }

  #folderOf({ provider, type }: OcfName): string | undefined {
    return this.#folders.find((folder) => isFile(join(folder, provider, type)));
  }

  /** Undefined if the metadata is unreadable. Never rejects. */
  metadata({ path, root }: FoundAgent): Promise<AgentMetadata | undefined> {
    const key = `${path} ${statSync(path, { throwIfNoEntry: false })?.mtimeMs}`;
    let metadata = this.#known.get(key);
    if (metadata === undefined) {
      metadata = this.#ask(path, root);
      this.#known.set(key, metadata);
    }
    return metadata;
  }

  async #ask(path: string, root: string): Promise<AgentMetadata | undefined> {
    try {
      const childEnvironment = { ...this.#childEnvironment, OCF_ROOT: root };
      const { stdout } = await withDeadline(METADATA_MS, (signal) =>
        runCommand(path, ["meta-data"], { allowFailure: true }, { signal, childEnvironment, isAgent: true }),
      );
      return readAgentMetadata(stdout);
    } catch {
      // An agent without metadata can still be called.
      return undefined;
    }
  }

  /** Resolves to the metadata, or to the reason why the agent cannot run. */
  async look(name: OcfName): Promise<AgentMetadata | string> {
    try {
      const found = await this.find(`ocf:${name.provider}:${name.type}`, name);
      return (await this.metadata(found)) ?? NOTHING_SAID;
    } catch (error) {
      if (isAgentError(error)) return error.message;
      throw error;
    }
  }
}

/** False also where a part of the path is a file, or may not be searched. */
function isFile(path: string): boolean {
  try {
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

function entries(folder: string): string[] {
  try {
    return readdirSync(folder).filter((name) => NAME.test(name));
  } catch {
    return [];
  }
}
