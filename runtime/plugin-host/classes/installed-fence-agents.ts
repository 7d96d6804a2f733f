// Finds installed fence agents such as /usr/sbin/fence_ipmilan, reads their metadata, and refuses those that cannot
// confirm a fence.

import { join } from "node:path";
import { AgentError } from "../../../sdk/errors.ts";
import { type AgentMetadata, readAgentMetadata } from "../../formats/agent-metadata.ts";
import { agentRefusal, SBD_REFUSAL } from "../../model/fence-agents.ts";
import { isFenceAgent } from "../../model/plugin-kinds.ts";
import { errorText } from "../../os/errors.ts";
import { firstFile, visibleFacts } from "../../os/files/resource-files.ts";
import { type RunContext, runTool } from "../../os/programs/run.ts";
import { allowedProgram } from "./allowed-programs.ts";

/** The timeout for reading metadata. It is long, because agents for clouds load large libraries first. */
const METADATA_TIMEOUT_MS = 20_000;

/** Tools and daemons with the name of an agent. They ignore stdin, so a request for metadata would start them. */
const NO_AGENTS: ReadonlySet<string> = new Set([
  "fence_ack_manual",
  "fence_kdump_send",
  "fence_sanlockd",
  "fence_virtd",
]);

export interface FenceAgent {
  readonly type: string;
  /** The path with its links unresolved, because an agent can have several names, each with its own defaults. */
  readonly path: string;
  readonly metadata: AgentMetadata;
}

/** Finds fence agents, and caches their metadata until their file changes. */
export class InstalledFenceAgents {
  readonly #directories: readonly string[];
  readonly #environment: RunContext["childEnvironment"];
  /** By path and mtime. */
  readonly #metadata = new Map<string, Promise<AgentMetadata>>();

  constructor(directories: readonly string[], environment: RunContext["childEnvironment"] = {}) {
    this.#directories = directories;
    this.#environment = environment;
  }

  /** Rejects with an AgentError if it is missing, may not run, or has no metadata. `subject` begins the message. */
  async load(subject: string, type: string, environment: RunContext["childEnvironment"]): Promise<FenceAgent> {
    if (!mayBeFenceAgent(type))
      throw new AgentError("unimplemented", `${type} is not a fence agent. Choose another type.`);

    const path = await firstFile(this.#directories.map((directory) => join(directory, type)));
    const text = `Fence agents come from ${this.#directories.join(", ") || "nowhere"} ("fenceFolders" in this node's configuration).`;
    if (path === undefined) {
      const begin = subject === type ? "The" : `${subject}: the`;
      const reason = `${begin} fence agent ${type} is not installed on this node. Install the package that has it. ${text}`;
      throw new AgentError("not-installed", reason);
    }
    await allowedProgram({ subject, path, settings: {} }, { directories: this.#directories, text });

    const key = `${path} ${(await visibleFacts(path))?.mtimeMs}`;
    let metadata = this.#metadata.get(key);
    if (metadata === undefined) {
      metadata = readMetadata(type, path, { ...this.#environment, ...environment });
      this.#metadata.set(key, metadata);
      // The failure may be transient, and the next fence needs the agent.
      metadata.catch(() => this.#metadata.delete(key));
    }
    return { type, path, metadata: await metadata };
  }

  /** Like `load`, but resolves to the error message instead of rejecting. */
  lookup(type: string, environment: RunContext["childEnvironment"] = {}): Promise<FenceAgent | string> {
    return this.load(type, type, environment).catch(errorText);
  }
}

/** False for the tools and daemons that only have the name of an agent. */
export function mayBeFenceAgent(type: string): boolean {
  return isFenceAgent(type) && !NO_AGENTS.has(type);
}

/** What the agent prints for `metadata`. */
export async function fenceMetadataText(
  type: string,
  path: string,
  childEnvironment: RunContext["childEnvironment"],
): Promise<string> {
  const options = { input: "action=metadata\n", timeoutMs: METADATA_TIMEOUT_MS };
  const { stdout } = await runTool([path], options, { childEnvironment }).catch((cause: unknown) => {
    throw new AgentError("generic", `The metadata of ${type} cannot be read: ${errorText(cause)}`, { cause });
  });
  return stdout;
}

async function readMetadata(
  type: string,
  path: string,
  environment: RunContext["childEnvironment"],
): Promise<AgentMetadata> {
  const metadata = readAgentMetadata(await fenceMetadataText(type, path, environment));
  if (metadata !== undefined) return metadata;
  throw new AgentError("unimplemented", `${path} prints no metadata, so it is not a fence agent. Choose another type.`);
}

/**
 * Whether the agent fences storage rather than power. Such an agent is recognised by its lack of the action "reboot".
 */
export function cutsOff({ metadata }: FenceAgent): boolean {
  return !metadata.actions.some(({ name }) => name === "reboot");
}

/** A message if the agent cannot confirm a fence. `statusAction`: the device's `pcmk_status_action`. */
export function fenceAgentRefusal(agent: FenceAgent, statusAction = "status"): string | undefined {
  const { type, metadata } = agent;
  // An agent with the parameter `sbd_path` is fence_sbd under another name.
  const refusal = agentRefusal(type) ?? (metadata.parameters.some(isSbdPath) ? SBD_REFUSAL : undefined);
  if (refusal !== undefined) return refusal;

  const actions = metadata.actions.map(({ name }) => name);
  // Metadata of a hand-written agent that names only "reboot" is a stub, not a list of what is missing.
  if (!cutsOff(agent) && actions.length === 1) return undefined;
  // Without "on", a node that was cut off would never come back.
  const needed = cutsOff(agent) ? ["off", "on", statusAction] : ["off", statusAction];
  const missing = needed.filter((name) => !actions.includes(name)).join(" or ");
  if (missing === "") return undefined;
  const what = cutsOff(agent) ? "does not switch power, and has" : "has";
  return `The fence agent ${type} ${what} no action ${missing}, so it cannot be used here: a node counts as off only when it is read as off. Choose another agent.`;
}

const isSbdPath = ({ name }: { readonly name: string }): boolean => name === "sbd_path";
