// Scenarios for changed parameters and for optional agent features: reload, notify and migration.

import { Value } from "typebox/value";
import { lackOf } from "../../unscripted.ts";
import type { CallResult } from "../caller.ts";
import {
  type CapabilityCall,
  channelOf,
  formatCall,
  serializeReplies,
  serializeRequest,
  serverOf,
} from "../capability-call.ts";
import { recordEvidence, violation } from "../evidence.ts";
import { NotChecked } from "../finding.ts";
import { type CallOptions, isSecret, type ParameterValues } from "../harness.ts";
import { changed } from "../names.ts";
import type { AgentHarness, Verb } from "./harness.ts";
import { prepareFor, type ScenarioContext, type Scenarios, TRIAL } from "./setup.ts";

/** The shortest parameter value to look for in requests. A shorter string would match by chance. */
const MIN_TEXT_LENGTH = 4;

function textOf(requests: readonly CapabilityCall[]): string {
  return requests.map(({ name, args }) => `${name} ${JSON.stringify(args)}`).join("\n");
}

/** The string parameters that can be recognized in capability calls. */
function textsIn(params: ParameterValues): [string, string][] {
  return Object.entries(params).flatMap(([name, value]) =>
    typeof value === "string" && value.length >= MIN_TEXT_LENGTH && /[A-Za-z0-9]/.test(value) ? [[name, value]] : [],
  );
}

async function requestsOf(
  agent: AgentHarness,
  verb: Verb,
  params: ParameterValues,
  placeholders: ParameterValues = {},
): Promise<readonly CapabilityCall[]> {
  return (await agent.call(verb, { params, placeholders, isTrial: true })).call.requests;
}

/** Changes each text parameter in turn, and blames an agent whose requests have only the old value. */
export const PARAMETER_SCENARIOS: Scenarios = {
  async "takes-new-parameters"({ enter, canReload }) {
    const { params } = (await enter()).harness;
    for (const verb of ["monitor", "start", "stop"] as const) {
      // Lets the agent cache the original parameters, if it does so.
      const usual = textOf(await requestsOf(await enter(), verb, params));
      for (const [name, old] of textsIn(params)) {
        const now = changed(old);
        const others = { ...params, [name]: now };
        const isStale = (request: CapabilityCall): boolean =>
          textOf([request]).includes(JSON.stringify(old).slice(1, -1));
        // The old value stays permitted. Otherwise the finding would be a denial, not the stale value.
        const requests = await requestsOf(await enter(), verb, others, { [name]: [now, old] });
        if (textOf(requests).includes(now)) recordEvidence();

        const stale = requests.find(isStale);
        if (stale === undefined || !usual.includes(old) || textOf(requests).includes(now)) continue;
        // The old text may also come from another parameter or a reply, or be hard-coded. If a freshly loaded plugin
        // uses it too, it was not cached.
        if (`${JSON.stringify(others)}${serializeReplies(requests.slice(0, requests.indexOf(stale)))}`.includes(old))
          continue;
        if (
          canReload &&
          (await requestsOf(await enter({ reloaded: true }), verb, others, { [name]: [now, old] })).some(isStale)
        )
          continue;
        throw violation(`\`${verb}\` used ${name} = "${old}" from an earlier call; it was given "${now}"`, stale.trace);
      }
    }
  },
};

export const RELOAD_SCENARIOS: Scenarios = {
  async "reload-keeps-it-running"({ enter, notifications }) {
    const agent = await enter();
    await agent.start();
    if (agent.spec.reload !== undefined) await agent.expectSuccess("reload-keeps-it-running", "reload");
    const { notify } = agent.spec;
    for (const notification of notify === undefined ? [] : notifications)
      await agent.harness.call("notify", notify ?? agent.spec.start, (ctx) => agent.spec.notify?.(ctx, notification));
    await agent.expectState("reload-keeps-it-running", "running", "after `reload` and `notify`");
  },
};

/** Undefined if the parameter is not set, or the kit cannot vary it. */
function otherValue(schema: unknown, value: unknown): unknown {
  const choices: unknown = Reflect.get(Object(schema), "enum");
  if (Array.isArray(choices)) return choices.find((choice) => choice !== value);
  if (typeof value === "number") return value + 1;
  if (typeof value === "boolean") return !value;
  return typeof value === "string" && /[A-Za-z0-9]/.test(value) ? changed(value) : undefined;
}

/**
 * Whether the call failed because a fake server refused a credential or an address that the kit has made up. That is
 * not the agent's fault.
 */
function isRefused({ call, outcome }: CallResult, schema: unknown): boolean {
  const isRefusal = (request: CapabilityCall): boolean =>
    serverOf(request) !== undefined &&
    (lackOf(request.error) !== undefined || request.reply?.code === 401 || request.reply?.code === 403);
  return "error" in outcome && (isSecret(schema) || call.requests.some(isRefusal));
}

export const RELOADABLE_SCENARIOS: Scenarios = {
  async "reloadable-needs-no-restart"({ enter }) {
    const rule = "reloadable-needs-no-restart";
    const { spec, harness } = await enter();
    const launchWith = async (params: ParameterValues): Promise<CapabilityCall | undefined> => {
      const { call } = await (await enter()).call("start", { params, ...TRIAL });
      return call.requests.find(({ name }) => name === "daemon.start");
    };
    const usual = await launchWith(harness.params);

    for (const name of spec.reloadable ?? []) {
      const value = otherValue(spec.parameters.properties[name], harness.params[name]);
      if (value === undefined) continue;
      const params = { ...harness.params, [name]: value };

      const launch = await launchWith(params);
      if (usual !== undefined && launch !== undefined && textOf([launch]) !== textOf([usual]))
        throw violation(`\`start\` passes ${name} to the daemon`, launch.trace);

      const agent = await enter();
      await agent.start();
      const stop = await agent.call("stop", { params, isTrial: true });
      if (isRefused(stop, spec.parameters.properties[name])) continue;

      recordEvidence();
      await agent.expectState(rule, "stopped", `after \`stop\` with another ${name}, which the kit has made up`);
    }
  },
};

/** The requests by which `start` configures the service. */
const CONFIGURES = /^(daemon\.start|fs\.writeText)$/;

/** The requests that a function makes only with these parameters. */
async function differenceOf(context: ScenarioContext, verb: "start" | "reload", params: ParameterValues) {
  const attempt = async (options: CallOptions) => {
    const agent = await prepareFor(context, verb === "start" ? "start" : "stop");
    const daemon = agent.harness.world.daemon();
    const { call, outcome } = await agent.call(verb, options);
    return {
      requests: call.requests,
      hasFailed: "error" in outcome,
      isRestarted: agent.harness.world.daemon() !== daemon,
    };
  };

  const usual = (await attempt(TRIAL)).requests.map(serializeRequest);
  const result = await attempt({ ...TRIAL, params });
  return { ...result, requests: result.requests.filter((request) => !usual.includes(serializeRequest(request))) };
}

/**
 * Checks that `reload` applies the changed parameter `name`, if `start` passes it to the daemon or writes it to a file.
 * A successful `reload` must then write a file or restart the daemon likewise, or send a request that may set the
 * value.
 */
async function expectApplied(context: ScenarioContext, name: string, params: ParameterValues): Promise<void> {
  const started = (await differenceOf(context, "start", params)).requests;
  const settings = started.filter((request) => CONFIGURES.test(request.name));
  if (settings.length === 0) return;
  const { requests, hasFailed, isRestarted } = await differenceOf(context, "reload", params);
  if (hasFailed) return;
  recordEvidence();

  // What `start` sends too is a validation or a health check. Anything else may set the value in the running service.
  const isNew = (request: CapabilityCall): boolean =>
    !started.map(serializeRequest).includes(serializeRequest(request));
  if (requests.some((request) => channelOf(request) !== undefined && isNew(request))) return;

  const isRepeated = ({ name }: CapabilityCall): boolean =>
    requests.some((request) => request.name === name) && (name !== "daemon.start" || isRestarted);
  const lost = settings.find((setting) => !isRepeated(setting));
  if (lost === undefined) return;
  const seen = `\`reload\` succeeded without applying a new ${name}, which \`start\` passes to \`${formatCall(lost)}\``;
  throw violation(seen, lost.trace, (await context.enter()).sourceOf("reload"));
}

export const CHANGE_SCENARIOS: Scenarios = {
  async "applies-new-parameters"(context) {
    const { spec, harness } = await context.enter();
    const { properties } = spec.parameters;
    if ((await differenceOf(context, "start", harness.params)).requests.some(({ name }) => CONFIGURES.test(name)))
      throw new NotChecked("Two starts with the same parameters configure the service differently.");

    for (const name of spec.reloadable ?? Object.keys(properties)) {
      const [schema, old] = [properties[name], harness.params[name]];
      const candidates = [otherValue(schema, old), Array.isArray(old) ? [...old, "other"] : "/other", 7, true];
      const value = candidates.find((other) => other !== old && schema !== undefined && Value.Check(schema, other));
      if (value !== undefined) await expectApplied(context, name, { ...harness.params, [name]: value });
    }
  },
};

export const MIGRATION_SCENARIOS: Scenarios = {
  async migrates({ enter }) {
    const agent = await enter();
    const { migration } = agent.spec;
    if (migration === undefined) return;
    await agent.start();
    await agent.harness.expectSuccess("migrates", "", "migration.to", migration.to, (ctx) =>
      migration.to(ctx, "node2"),
    );
    await agent.harness.expectSuccess("migrates", "", "migration.from", migration.from, (ctx) =>
      migration.from(ctx, "node2"),
    );
    await agent.expectState("migrates", "running", "after a migration");
  },
};
