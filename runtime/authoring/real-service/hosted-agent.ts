// The agent under test, in the plugin host and sandbox of a node. It notes what the agent uses, and can alter the
// replies that the agent gets.

import { join } from "node:path";
import type { Daemon } from "../../../sdk/mod.ts";
import { isRecord } from "../../kernel/objects.ts";
import { SystoleError } from "../../os/errors.ts";
import type { PluginSource } from "../../plugin-host/describing.ts";
import type { Manifest } from "../../plugin-host/manifests.ts";
import {
  type CapabilityCall,
  type HostContext,
  openStandaloneAgent,
  type StandaloneAgent,
} from "../../plugin-host/sandboxing.ts";
import { SimulatedCluster } from "../agent/simulated-cluster.ts";

export const NODE = "n1";
export const STATE_DIRECTORY = "/run/systole-conform";

/** The arguments of `ctx.daemon.start`. */
export type Launch = Parameters<Daemon["start"]>;

/** Wraps the capabilities that the plugin host gives the agent. */
export type Interposer = (context: HostContext) => HostContext;

export class HostedAgent {
  readonly cluster = new SimulatedCluster(STATE_DIRECTORY, NODE);
  /** The daemons that were started, by pid. */
  readonly daemons = new Map<number, Launch>();
  /** The texts in the arguments of all capability calls: programs, their arguments, and paths. */
  readonly words = new Set<string>();
  /** The names of all capability calls, in order. */
  readonly calls: string[] = [];
  readonly denials: string[] = [];
  /** The resources whose last monitor has reported a warning. */
  readonly degraded = new Set<string>();
  /** A program was to run as another user or group, and the privileges for that were missing. */
  wasIdentityRefused = false;
  interposer: Interposer | undefined;
  readonly source: PluginSource;
  #host: StandaloneAgent | undefined;

  /** Rejects with PluginError or SystoleError. */
  static async open(source: PluginSource): Promise<HostedAgent> {
    const agent = new HostedAgent(source);
    await agent.restart();

    const { kind, name } = agent.manifest;
    if (kind === "resource-agent") return agent;
    throw new SystoleError("plugin-kind", `${name} is a ${kind}. Only resource agents can be checked with --real.`);
  }

  constructor(source: PluginSource) {
    this.source = source;
  }

  get host(): StandaloneAgent {
    if (this.#host === undefined) throw new Error("the agent is not open");
    return this.#host;
  }

  get manifest(): Manifest {
    return this.host.manifest;
  }

  /** Restarts the plugin, as a restart of the node would: the services keep running, and only stored state remains. */
  async restart(): Promise<void> {
    const { cluster } = this;
    await this.#host?.close();

    this.#host = await openStandaloneAgent(this.source, {
      nodeName: NODE,
      stateDirectory: join(STATE_DIRECTORY, NODE),
      cluster,
      log: () => undefined,
      onEvent: ({ kind, text }) => {
        if (kind === "denied") this.denials.push(text);
      },
      onAttribute: (name, value) => cluster.setAttribute(name, value),
      replaceRecord: async (resource, expected, value) => cluster.replaceRecord(resource, expected, value),
      onCapabilityCall: (call) => this.#note(call),
      onReport: (resource, report) => {
        if (report?.degraded === undefined) this.degraded.delete(resource);
        else this.degraded.add(resource);
      },
      interpose: (context) => this.#notingLaunches(this.interposer?.(context) ?? context),
    });
  }

  /** Records the arguments of each `daemon.start`. The traced call would not do, because its secrets are redacted. */
  #notingLaunches(context: HostContext): HostContext {
    const { daemon } = context;
    if (daemon === undefined) return context;

    const start: Daemon["start"] = async (...launch) => {
      const identity = await daemon.start(...launch);
      if (!this.daemons.has(identity.pid)) this.daemons.set(identity.pid, launch);
      return identity;
    };
    return { ...context, daemon: { ...daemon, start } };
  }

  #note({ name, args, failure }: CapabilityCall): void {
    this.calls.push(name);
    for (const word of args.flat()) if (typeof word === "string") this.words.add(word);

    const namesIdentity = args.some((options) => isRecord(options) && (options["user"] ?? options["group"]));
    if (failure?.denied && namesIdentity) this.wasIdentityRefused = true;
  }
}
