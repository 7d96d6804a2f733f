// Delivers an alert or a notice to a plugin or a program, or checks that it could. Queues, backoff and dropping are in
// runtime/services/alerts/.

import * as Type from "typebox";
import { Compile } from "typebox/compile";
import { isAgentError } from "../../../sdk/errors.ts";
import { given } from "../../kernel/objects.ts";
import { oneLine } from "../../model/one-line.ts";
import { errorText } from "../../os/errors.ts";
import type { AlertCall, AlertOutcome } from "../../services/calls.ts";
import { setBounded } from "../bounded-map.ts";
import type { Manifest } from "../catalogue/manifest.ts";
import { readParameters } from "../catalogue/parameters.ts";
import { redact } from "../catalogue/redact.ts";
import { resolveSecrets } from "../catalogue/secret-references.ts";
import { abilitiesOf, takesNoEvents, takesNoNotices } from "../catalogue/sink-abilities.ts";
import { type AlertPrograms, runAlertProgram } from "../classes/alert-programs.ts";
import { PluginError } from "../plugin-error.ts";
import type { PluginPool } from "../sandbox/plugin-pool.ts";
import { GuestFailure } from "../sandbox/session.ts";
import type { CallPlan } from "./calls.ts";
import { bindInstance, type Instance, type InstanceDeps } from "./instance.ts";

const PREFIX = "systole:";
const MAX_CACHED_INSTANCES = 256;

interface ValidInstance {
  readonly instance: Instance;
  readonly manifest: Manifest;
  /** The resolved parameters and the recipient's value. */
  readonly settings: string;
}

/** Error codes that are worth a retry: none, an ordinary failure, a bundle still being fetched, a rate limit. */
const TRANSIENT_CODES = new Set(["", "generic", "plugin-missing", "plugin-excess"]);

/** A defect of the plugin is permanent (`refused`). A failure of its process or the delivery is retried (`error`). */
function failure(error: unknown, instance?: Pick<Instance, "redact">): AlertOutcome {
  const reason = oneLine(instance?.redact(errorText(error)) ?? errorText(error));
  const code = error instanceof PluginError || error instanceof GuestFailure || isAgentError(error) ? error.code : "";
  const isTransient = TRANSIENT_CODES.has(code) || (error instanceof PluginError && error.isTransient);
  return isTransient ? { outcome: "error", reason } : { outcome: "refused", reason };
}

const notDeliveredSchema = Compile(
  Type.Union([
    Type.Object({ retryAfterMs: Type.Number({ minimum: 0 }), reason: Type.String() }),
    Type.Object({ gone: Type.Literal(true), reason: Type.String() }),
  ]),
);

/** Parses a sink's "retry later" or "gone" result. Undefined for anything else. */
function notDelivered(response: unknown, instance: Instance): AlertOutcome | undefined {
  if (!notDeliveredSchema.Check(response)) return undefined;
  const reason = oneLine(instance.redact(response.reason));
  return "gone" in response
    ? { outcome: "gone", reason }
    : { outcome: "error", reason, retryAfterMs: response.retryAfterMs };
}

export class AlertCalls {
  readonly #plugins: Pick<PluginPool, "load">;
  readonly #deps: InstanceDeps;
  readonly #programs: AlertPrograms;
  /**
   * The instance of each sink, by id. An instance throttles its denials, so it is kept while its settings are
   * unchanged.
   */
  readonly #instances = new Map<string, ValidInstance>();

  constructor(plugins: Pick<PluginPool, "load">, deps: InstanceDeps, programs: AlertPrograms) {
    this.#plugins = plugins;
    this.#deps = deps;
    this.#programs = programs;
  }

  plan(call: AlertCall): CallPlan<AlertOutcome> {
    const { sink } = call;
    return {
      subject: sink.id,
      plugin: sink.path,
      perform: (signal) => (sink.path.startsWith(PREFIX) ? this.#deliver(call, signal) : this.#run(call, signal)),
      failed: failure,
      timedOut: (reason) => ({ outcome: "timeout", reason }),
      aborted: (reason) => ({ outcome: "error", reason }),
    };
  }

  async #deliver({ sink, verb, alert, notice, timeoutMs }: AlertCall, signal: AbortSignal): Promise<AlertOutcome> {
    const endsMs = performance.now() + timeoutMs;
    const { manifest, pluginProcess } = await this.#plugins.load("alert", sink.path.slice(PREFIX.length), signal);
    const instance = await this.#instance(sink, manifest);
    const abilities = abilitiesOf(manifest);
    // A check only shows that the plugin loads, and accepts its parameters.
    if (verb === "check") return { outcome: "done", abilities };
    if (verb === "notify" && !abilities.notices) return { outcome: "refused", reason: takesNoNotices(sink.path) };
    if (verb === "deliver" && !abilities.events) return { outcome: "refused", reason: takesNoEvents(sink.path) };

    try {
      const response = await pluginProcess.call(verb, [alert ?? notice], 1, instance.caller(signal, endsMs));
      return notDelivered(response, instance) ?? { outcome: "done", ...given({ isUnconfirmed: manifest.unconfirmed }) };
    } catch (error) {
      return failure(error, instance);
    }
  }

  async #run({ sink, verb, alert }: AlertCall, signal: AbortSignal): Promise<AlertOutcome> {
    if (verb === "notify") return { outcome: "refused", reason: takesNoNotices(sink.path) };

    const { childEnvironment, readSecret } = this.#deps;
    const { given: parameters, secrets } = await resolveSecrets(sink.parameters, sink.id, sink.id, readSecret);
    try {
      await runAlertProgram({ ...sink, parameters }, alert, this.#programs, { signal, childEnvironment });
      return { outcome: "done" };
    } catch (error) {
      return failure(error, { redact: (text) => redact(text, secrets) });
    }
  }

  async #instance(sink: AlertCall["sink"], manifest: Manifest): Promise<Instance> {
    const resolved = await resolveSecrets(sink.parameters, sink.id, sink.id, this.#deps.readSecret);
    const settings = JSON.stringify([sink.recipient, resolved.given]);
    const last = this.#instances.get(sink.id);
    if (last?.manifest === manifest && last.settings === settings) return last.instance;
    const more = given({ recipient: sink.recipient });
    const instance = bindInstance(manifest, sink.id, resolved, this.#deps, more, readParameters);
    setBounded(this.#instances, sink.id, { instance, manifest, settings }, MAX_CACHED_INSTANCES);
    return instance;
  }
}
