// Test harness: a plugin host as on a node, with an attacker plugin and a bystander plugin that must be unaffected.

import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createPluginHost } from "../../../runtime/plugin-host/host.ts";
import type { PluginEvent, PluginHost, PluginLogLine, SandboxPolicy } from "../../../runtime/plugin-host/types.ts";
import type { AgentOutcome } from "../../../runtime/services/calls.ts";
import { eventually } from "../../eventually.ts";

const BYSTANDER = `export default { kind: "resource-agent", api: 1, spec: {
  name: "bystander", summary: "Does its work", parameters: { type: "object", properties: {} },
  async monitor() { return "running"; }, async start() {}, async stop() {},
} };`;

/**
 * Above the wall-clock limit of the sandbox's own timeouts (own-time.ts), so that on a busy machine, too, those end a
 * call first.
 */
const CALL_TIMEOUT_MS = 90_000;

/** Settings of a call to the attacker, besides the verb. */
interface CallSettings {
  readonly timeoutMs?: number;
  readonly resource?: string;
}

/** A running plugin host. */
export class Harness {
  readonly events: PluginEvent[] = [];
  readonly lines: PluginLogLine[] = [];
  readonly attributes: [name: string, value: string | null][] = [];
  readonly host: PluginHost;
  readonly attacker: string;
  #lastId = 0;

  /** Needs a directory of its own. `attacker`: its name and source. */
  constructor(
    directory: string,
    attacker: { readonly name: string; readonly source: string },
    sandbox: SandboxPolicy = { requireSandbox: true },
  ) {
    const base = join(directory, attacker.name);
    mkdirSync(base, { recursive: true });
    writeFileSync(join(base, `${attacker.name}.js`), attacker.source);
    writeFileSync(join(base, "bystander.js"), BYSTANDER);
    this.attacker = attacker.name;
    this.host = createPluginHost({
      nodeName: "n1",
      stateDirectory: join(base, "state"),
      plugins: [`./${attacker.name}.js`, "./bystander.js"],
      pluginsBase: base,
      childEnvironment: {},
      sandbox,
      log: (line) => this.lines.push(line),
      onEvent: (event) => this.events.push(event),
      onAttribute: (name, value) => this.attributes.push([name, value]),
      cluster: {
        nodes: () => [{ name: "n1", online: true }],
        instances: () => [],
        attribute: () => "a value",
      },
    });
  }

  monitor(
    type: string,
    parameters: Readonly<Record<string, string>>,
    { timeoutMs = CALL_TIMEOUT_MS, resource = "r" }: CallSettings = {},
  ): Promise<AgentOutcome> {
    this.#lastId += 1;
    return this.host.call("resource-agent", {
      id: this.#lastId,
      resource: { id: type === this.attacker ? resource : "by", class: "ocf", provider: "systole", type },
      verb: "monitor",
      parameters,
      meta: {},
      timeoutMs,
      intervalMs: 10_000,
    });
  }

  /** One attempt of the attacker. */
  attack(parameters: Readonly<Record<string, string>>, settings: CallSettings = {}): Promise<AgentOutcome> {
    return this.monitor(this.attacker, parameters, settings);
  }

  /** Asserts that the host still works, and that the bystander does too, in its original process. */
  async bystanderWorks(): Promise<void> {
    const outcome = await this.monitor("bystander", {});
    assert.deepEqual(outcome, { outcome: "state", state: "running" });
    const ended = this.events.find(({ code, text }) => code === "plugin-ended" && text.includes("bystander"));
    assert.equal(ended, undefined, "the bystander's process has never ended");
    assert.equal(Reflect.get({}, "polluted"), undefined, "the prototype of all objects is as it was");
  }

  /** Waits for an event, and checks meanwhile that the bystander works. */
  async until(isIt: (event: PluginEvent) => boolean): Promise<void> {
    await eventually(
      async () => {
        if (this.events.some(isIt)) return true;
        await this.bystanderWorks();
        return false;
      },
      "the event",
      { state: () => this.events },
    );
  }

  /** The message about the attacker's last exit. */
  lastEnd(): string {
    return this.events.filter(({ code }) => code === "plugin-ended").at(-1)?.text ?? "";
  }

  async close(): Promise<void> {
    await this.host.close({ stopDaemons: true });
  }
}

/** Formats an outcome as text. */
export function formatOutcome(outcome: AgentOutcome): string {
  return "reason" in outcome && outcome.reason !== undefined ? outcome.reason : JSON.stringify(outcome);
}
