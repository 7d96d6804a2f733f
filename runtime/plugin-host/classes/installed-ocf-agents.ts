// The OCF agents that are installed on this machine: scripts in a folder for each provider, such as /usr/lib/ocf/resource.d/heartbeat/IPaddr2.
// What an agent says of itself is kept until its file changes.

import { existsSync, readdirSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { AgentError, isAgentError } from "../../../sdk/errors.ts";
import { type AgentMetadata, readAgentMetadata } from "../../compat/agent-metadata.ts";
import { didYouMean } from "../../model/nearest.ts";
import { withDeadline } from "../../os/deadline.ts";
import { type RunSurroundings, runCommand } from "../../os/programs/run.ts";
import { allowedProgram } from "./allowed-programs.ts";

/** No agent needs so long to print a text. */
const METADATA_MS = 10_000;

/** Of an agent that does not say what it is, nothing can be checked. */
const NOTHING_SAID: AgentMetadata = { summary: "", standard: "1.0", parameters: [], actions: [] };

/** An agent as the CIB names it: `ocf:heartbeat:IPaddr2`. */
export interface OcfName {
  readonly provider: string;
  readonly type: string;
}

/** Agents of one's own in another folder use the helpers that are installed. */
const USUAL_ROOT = "/usr/lib/ocf";
/** Names of files, which cannot lead out of their folder. */
const NAME = /^[A-Za-z0-9][A-Za-z0-9_.-]{0,254}$/;

/** An agent that was found. */
export interface FoundAgent {
  readonly path: string;
  /** OCF_ROOT, below which agents find their helpers: the folder above `resource.d`. */
  readonly root: string;
}

/** Finds OCF agents, and asks them what they are. */
export class OcfAgents {
  readonly #folders: readonly string[];
  readonly #childEnvironment: RunSurroundings["childEnvironment"];
  /** By path and time of the last change. */
  readonly #known = new Map<string, Promise<AgentMetadata | undefined>>();

  constructor(folders: readonly string[], childEnvironment: RunSurroundings["childEnvironment"]) {
    this.#folders = folders;
    this.#childEnvironment = childEnvironment;
  }

  /** Where it is. Rejects with an AgentError that says why it may not run; `subject` begins the sentence. */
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
    // Not the path behind a link: an agent can have several names.
    const root = dirname(folder);
    return { path, root: existsSync(join(root, "lib")) ? root : USUAL_ROOT };
  }

  #folderOf({ provider, type }: OcfName): string | undefined {
    return this.#folders.find((folder) => isFile(join(folder, provider, type)));
  }

  /** What it says of itself; undefined when it says nothing that can be read. Never rejects. */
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
      // It can be called all the same.
      return undefined;
    }
  }

  /** What it says of itself; or, in a sentence, why it cannot run here. */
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
