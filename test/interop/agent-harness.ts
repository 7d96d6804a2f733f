// Runs bundled resource agents on this machine without a cluster: sandboxed, with parameters in CIB form and only their
// declared permissions.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createPluginHost } from "../../runtime/plugin-host/host.ts";
import type { AgentOutcome, AgentVerb } from "../../runtime/services/calls.ts";

/** Long enough for a busy machine. */
const CALL_MS = 30_000;

/** Overrides for one call. */
export interface CallOptions {
  readonly timeoutMs?: number;
  /** Nonzero for recurring monitors. */
  readonly intervalMs?: number;
  readonly meta?: Readonly<Record<string, string>>;
}

/** A plugin host that records the agents' calls to it. */
export class AgentHarness {
  /** Node attributes that are set. */
  readonly attributes = new Map<string, string>();
  /** Plugin log lines and permission denials. */
  readonly said: string[] = [];
  readonly #directory = mkdtempSync(join(tmpdir(), "systole-agents-"));
  readonly #host: ReturnType<typeof createPluginHost>;
  #calls = 0;

  /** `path`: the search path for programs. */
  constructor(path = process.env["PATH"] ?? "") {
    this.#host = createPluginHost({
      nodeName: "n1",
      stateDirectory: this.#directory,
      plugins: [],
      pluginsBase: "/",
      childEnvironment: { PATH: path },
      sandbox: { requireSandbox: false },
      log: ({ level, text }) => this.said.push(`${level} ${text}`),
      onEvent: ({ text }) => this.said.push(text),
      onAttribute: (name, value) =>
        void (value === null ? this.attributes.delete(name) : this.attributes.set(name, value)),
      // A single-node cluster, which lists each resource as running.
      cluster: {
        nodes: () => [{ name: "n1", online: true }],
        instances: (instance) => [{ instance, node: "n1", role: "running" }],
        record: () => undefined,
        attribute: (node, name) => (node === "n1" ? this.attributes.get(name) : undefined),
      },
    });
  }

  /** One resource; its id is the agent's name. */
  resource(type: string, parameters: Readonly<Record<string, string>>, id = type): HarnessResource {
    const call = async (verb: AgentVerb, options: CallOptions = {}): Promise<AgentOutcome> => {
      this.#calls += 1;
      const resource = { id, class: "ocf", provider: "systole", type };
      const usual = { id: this.#calls, meta: {}, timeoutMs: CALL_MS, intervalMs: 0 };
      return await this.#host.call("resource-agent", { ...usual, ...options, resource, verb, parameters });
    };
    const state = async (options?: CallOptions): Promise<string> => {
      const seen = await call("monitor", { intervalMs: 1_000, ...options });
      return seen.outcome === "state" && seen.state !== "failed" ? seen.state : `${seen.outcome}: ${seen.reason}`;
    };
    const does = async (verb: AgentVerb, options?: CallOptions): Promise<void> => {
      const { outcome, reason } = await call(verb, options);
      assert.equal(outcome, "done", `${verb}: ${reason}\n${this.said.join("\n")}`);
    };
    return { call, state, does };
  }

  /** Also stops everything that was started. */
  async close(): Promise<void> {
    await this.#host.close({ stopDaemons: true });
    rmSync(this.#directory, { recursive: true, force: true });
  }
}

export interface HarnessResource {
  readonly call: (verb: AgentVerb, options?: CallOptions) => Promise<AgentOutcome>;
  /** Result of a recurring monitor: a state or the failure reason. */
  readonly state: (options?: CallOptions) => Promise<string>;
  /** Runs the operation, or fails the test with the reason. */
  readonly does: (verb: AgentVerb, options?: CallOptions) => Promise<void>;
}
