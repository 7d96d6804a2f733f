// Calls the arbiter plugin with this node's parameters. An arbiter breaks ties for quorum. It holds one text, which
// `replace` changes only if its tag (its version) is still the expected one. Any unclear result is an error, which the
// kernel treats as "possibly applied".

import type { ArbiterCall, ArbiterOutcome } from "../../kernel/messages.ts";
import { given, isRecord } from "../../kernel/objects.ts";
import { oneLine } from "../../model/one-line.ts";
import { errorText } from "../../os/errors.ts";
import type { PluginPool } from "../sandbox/plugin-pool.ts";
import type { ArbiterSetting } from "../types.ts";
import type { CallPlan, Calls } from "./calls.ts";
import { createInstance, type Instance, type InstanceDeps } from "./instance.ts";

/** Longer tags are refused, because every replacement carries one. */
const MAX_TAG_CHARACTERS = 1_024;
const SUBJECT = "arbiter";
/**
 * The call that tries an arbiter setting. Its timeout covers the start of the plugin, and is shorter than that of the
 * API request which waits for the result.
 */
const TRIAL = { id: "trial", verb: "read", timeoutMs: 10_000 } as const;

export class ArbiterCalls {
  /** The arbiter in use. */
  setting: ArbiterSetting | undefined;
  readonly #plugins: Pick<PluginPool, "load">;
  readonly #deps: InstanceDeps;

  constructor(setting: ArbiterSetting | undefined, plugins: Pick<PluginPool, "load">, deps: InstanceDeps) {
    this.setting = setting;
    this.#plugins = plugins;
    this.#deps = deps;
  }

  /** The arbiter, if any, as a plugin to keep ready. */
  get references(): { readonly kind: "arbiter"; readonly name: string }[] {
    return this.setting === undefined ? [] : [{ kind: "arbiter", name: this.setting.plugin }];
  }

  use(setting: ArbiterSetting | undefined): void {
    this.setting = setting;
  }

  read(setting: ArbiterSetting, calls: Calls): Promise<ArbiterOutcome> {
    return calls.make("arbiter", TRIAL, this.plan(TRIAL, setting));
  }

  plan(call: ArbiterCall, setting = this.setting): CallPlan<ArbiterOutcome> {
    const error = (reason: string): ArbiterOutcome => ({ outcome: "error", reason });
    return {
      subject: SUBJECT,
      plugin: setting?.plugin ?? "",
      perform: (signal) => this.#perform(call, setting, signal),
      failed: (thrown) => error(oneLine(errorText(thrown))),
      timedOut: (reason) => ({ outcome: "timeout", reason }),
      aborted: error,
    };
  }

  async #perform(call: ArbiterCall, setting: ArbiterSetting | undefined, signal: AbortSignal): Promise<ArbiterOutcome> {
    if (setting === undefined) {
      const reason = `This node's configuration names no arbiter, although the cluster has one: add "arbiter" to its "quorum", as on the other nodes.`;
      return { outcome: "error", reason };
    }
    let instance: Instance | undefined;
    try {
      const { manifest, pluginProcess } = await this.#plugins.load("arbiter", setting.plugin, signal);
      instance = await createInstance(manifest, SUBJECT, setting.parameters, this.#deps);
      const caller = instance.caller(signal);
      // The number in each `call` is the position of `ctx` among the function's arguments.
      if (call.verb === "read") return readOutcome(await pluginProcess.call("read", [], 0, caller));
      const { text, expectedTag } = call;
      const wanted = { text, ...given({ expectedTag }) };
      return replaceOutcome(await pluginProcess.call("replace", [wanted], 1, caller));
    } catch (error) {
      // Redacted first: a secret that is cut in two would no longer be recognised.
      const reason = errorText(error);
      return { outcome: "error", reason: oneLine(instance?.redact(reason) ?? reason) };
    }
  }
}

function readOutcome(response: unknown): ArbiterOutcome {
  if (response === undefined || response === null) return { outcome: "absent" };
  if (isRecord(response)) {
    const { text, tag } = response;
    if (typeof text === "string" && typeof tag === "string" && tag.length <= MAX_TAG_CHARACTERS)
      return { outcome: "read", text, tag };
  }
  return invalidResult("read", response);
}

function replaceOutcome(response: unknown): ArbiterOutcome {
  return response === "replaced" || response === "conflict"
    ? { outcome: response }
    : invalidResult("replace", response);
}

function invalidResult(verb: string, response: unknown): ArbiterOutcome {
  const output = oneLine(JSON.stringify(response) ?? "nothing", 80);
  return {
    outcome: "error",
    reason: `The arbiter's plugin returned ${output} from ${verb}; this is a bug of the plugin.`,
  };
}
