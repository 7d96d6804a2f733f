// Conformance scenarios with a sibling: a second instance of the agent on the same machine, possibly with a similar
// name.
//
// Many fake worlds model one service and ignore its name. So each scenario first runs a control with an unrelated name,
// and blames the agent only if the world distinguishes the two.

import { Value } from "typebox/value";
import { filledParameters } from "../../parameters.ts";
import { argvOf, type CapabilityCall, formatCall, programOf, serializeRequest } from "../capability-call.ts";
import { recordEvidence, violation, withoutEvidence } from "../evidence.ts";
import { NotChecked, Violation } from "../finding.ts";
import { type CallOptions, isSecret, type ParameterValues } from "../harness.ts";
import { longerNames, mentions, renaming, shorterNames, unrelatedNames } from "../names.ts";
import { type AgentHarness, formatState } from "./harness.ts";
import { prepareFor, type ScenarioContext, type Scenarios } from "./setup.ts";

/** Parameters that are meant for substring matches. */
const PATTERN = /pattern|regex|match|prefix|suffix|contain(s|ing)?\b|substring/i;
/** Parameters that suggest several instances on one machine. */
const INSTANCE = /name|instance|port$|id$/i;

/** A parameter that may identify the instance. */
class Identifier {
  readonly name: string;
  readonly text: string;
  readonly isPattern: boolean;
  readonly #agent: AgentHarness;

  constructor(agent: AgentHarness, name: string) {
    const description: unknown = Reflect.get(Object(agent.spec.parameters.properties[name]), "description");
    this.#agent = agent;
    this.name = name;
    this.text = String(agent.harness.params[name]);
    this.isPattern = PATTERN.test(`${name} ${description}`);
  }

  /** The parameters, with this one set to `text`. */
  with(text: string, params = this.#agent.harness.params): ParameterValues {
    return { ...params, [this.name]: typeof this.#agent.harness.params[this.name] === "number" ? Number(text) : text };
  }

  /** The derived values that the schema accepts. */
  valid(derive: (text: string) => string[]): string[] {
    return derive(this.text).filter(
      (text) => text !== this.text && Value.Check(this.#agent.spec.parameters, this.with(text)),
    );
  }
}

function identifiersOf(agent: AgentHarness): Identifier[] {
  return Object.entries(agent.harness.params)
    .filter(([name, value]) => typeof value === "string" || (typeof value === "number" && INSTANCE.test(name)))
    .filter(([name]) => !isSecret(agent.spec.parameters.properties[name]))
    .map(([name]) => new Identifier(agent, name));
}

/** The options that make a call act for a second resource, with an empty `ctx.state`. */
function asSibling(params: ParameterValues): CallOptions {
  return { params, instance: { resource: "resource7", state: new Map() }, isTrial: true };
}

async function starts(agent: AgentHarness, options: CallOptions): Promise<boolean> {
  return !("error" in (await agent.call("start", options)).outcome) && (await agent.monitor(options)) === "running";
}

/** The sibling from the setup, or one that differs in every parameter that the fake world lets vary. */
async function siblingParameters({ enter }: ScenarioContext): Promise<ParameterValues> {
  const agent = await enter();
  const { parameters, sibling } = agent.setup;
  if (sibling === false) return agent.harness.params;
  if (sibling !== undefined) return filledParameters(agent.spec.parameters, { ...parameters, ...sibling });
  let params = agent.harness.params;
  for (const identifier of identifiersOf(agent)) {
    const [other] = identifier.valid(unrelatedNames);
    if (other !== undefined && (await starts(await enter(), asSibling(identifier.with(other, params)))))
      params = identifier.with(other, params);
  }
  return params;
}

function formatDifference({ harness }: AgentHarness, params: ParameterValues): string {
  const differing = Object.entries(params).filter(([name, value]) => `${value}` !== `${harness.params[name]}`);
  return differing.map(([name, value]) => `${name}=${value}`).join(" ") || "the same parameters";
}

/** Starts both instances in one fake world; undefined if it cannot model that. */
async function startBoth(
  context: ScenarioContext,
  params: ParameterValues,
): Promise<{ agent: AgentHarness; sibling: CallOptions } | undefined> {
  const agent = await context.enter();
  const { resource } = agent.harness.world.context({});
  const namesResource = (await agent.call("start")).call.requests.some((request) => mentions(request, resource));
  const sibling = asSibling(params);
  // Control: unless the agent names its resource in requests, a second resource with the same parameters must see the
  // running service. An agent that relies on `ctx.state` reads "stopped" for any new instance, even if the world has
  // only one service.
  if (!namesResource && (await agent.monitor(asSibling(agent.harness.params))) !== "running") return undefined;
  // A fake world has only one daemon.
  if (agent.harness.world.daemon() !== undefined || (await agent.monitor(sibling)) !== "stopped") return undefined;
  return (await starts(agent, sibling)) && (await agent.monitor()) === "running" ? { agent, sibling } : undefined;
}

/**
 * Finds the capability call in `stop` that takes the sibling down, by cutting `stop` off after each request in turn.
 */
async function fatalRequest(context: ScenarioContext, params: ParameterValues): Promise<CapabilityCall | undefined> {
  const stopUntil = async (last: number): Promise<{ requests: readonly CapabilityCall[]; isDown: boolean }> => {
    const both = await startBoth(context, params);
    if (both === undefined) return { requests: [], isDown: false };
    const { call } = await both.agent.call("stop", {
      fault: (at) => (at > last ? "cut before" : undefined),
      isTrial: true,
    });
    return { requests: call.requests, isDown: (await both.agent.monitor(both.sibling)) !== "running" };
  };
  const { requests, isDown } = await stopUntil(Number.POSITIVE_INFINITY);
  for (let last = 0; isDown && last < requests.length; last += 1)
    if ((await stopUntil(last)).isDown) return requests[last];
  return undefined;
}

/** `pkill` and `killall` select by name, unless an option narrows them to a process, a parent, a group or a session. */
function killsByName(request: CapabilityCall): boolean {
  const isNarrowed = argvOf(request).some((word) =>
    /^-[FPgs0]|^--(pidfile|parent|pgroup|session|ns|cgroup)/.test(word),
  );
  return /^(pkill|killall)$/.test(programOf(request)) && !isNarrowed;
}

/**
 * Finds a kill by name that the stops of both instances issue alike. It would hit both, whatever the fake world models.
 */
async function sharedKill({ enter }: ScenarioContext, params: ParameterValues): Promise<CapabilityCall | undefined> {
  const agent = await enter();
  const other = await enter();
  const sibling = asSibling(params);
  const started = (await agent.call("start")).call.requests.flatMap(argvOf).join(" ");
  const isOwn = ({ name, text }: Identifier): boolean =>
    INSTANCE.test(name) && `${params[name]}` !== text && started.includes(text);
  if (!identifiersOf(agent).some(isOwn) || !(await starts(other, sibling))) return undefined;
  const theirs = (await other.call("stop", sibling)).call.requests.map(serializeRequest);
  return (await agent.call("stop")).call.requests.find(
    (request) => killsByName(request) && theirs.includes(serializeRequest(request)),
  );
}

/** Whether stopping an instance that never ran takes the sibling down. */
async function idleStopKillsSibling({ enter }: ScenarioContext, params: ParameterValues): Promise<boolean> {
  const agent = await enter();
  const sibling = asSibling(params);
  if (!(await starts(agent, sibling))) return false;
  await agent.call("stop", { isTrial: true });
  return (await agent.monitor(sibling)) !== "running";
}

const ADD_SIBLING =
  "Let the world keep a state for each name, and if the kit cannot derive a second instance, give its parameters as `sibling`. If a machine can run only one, set `sibling: false`.";

/**
 * Checks that `stop` leaves a sibling running. A kill by name that would hit both is always a violation. Otherwise both
 * are started in one fake world, and one is stopped. If that ends the other too, a simple world may be the cause. So
 * the agent is blamed only if the author has set up the sibling, or a control confirms it. Otherwise the rule is not
 * checked.
 */
async function stopsNoOther(context: ScenarioContext): Promise<void> {
  if ((await context.enter()).setup.sibling === false) return;

  const params = await siblingParameters(context);
  const agent = await prepareFor(context, "stop");
  const sibling = `a second instance (${formatDifference(agent, params)})`;
  const blame = (request: CapabilityCall): Violation =>
    violation(`\`${formatCall(request)}\` in \`stop\` also ends ${sibling}`, request.trace, agent.sourceOf("stop"));

  const kill = await sharedKill(context, params);
  if (kill !== undefined) throw blame(kill);

  // The host keeps the daemons of instances apart.
  if (agent.harness.world.daemon() !== undefined) return;

  const both = await startBoth(context, params);
  const isGiven = agent.setup.sibling !== undefined;
  if (both === undefined && isGiven) {
    const seen = await agent.monitor(asSibling(params));
    if (seen !== "stopped")
      throw new Violation(
        "matches-whole-names",
        `\`monitor\` returned ${formatState(seen)} for ${sibling} when only the first ran`,
        agent.sourceOf("monitor"),
      );
  }
  if (both === undefined) {
    if (!isGiven && identifiersOf(agent).length === 0) return;
    throw new NotChecked(`Two instances did not run side by side in this world. ${ADD_SIBLING}`);
  }

  recordEvidence();
  const fatal = await fatalRequest(context, params);
  if (fatal === undefined) return;

  const theirs = (await both.agent.call("stop", both.sibling)).call.requests.map(serializeRequest);
  // A call that names the sibling may be correct: a simple fake may report both as one thing, such as two mounts of one
  // disk.
  const namesSibling = identifiersOf(agent).some(
    ({ name, text }) => `${params[name]}` !== text && mentions(fatal, `${params[name]}`),
  );
  // Blame the agent if the author has set up the sibling, or if a control shows that the request hits both instances.
  if (
    isGiven ||
    (namesSibling ? await idleStopKillsSibling(context, params) : theirs.includes(serializeRequest(fatal)))
  )
    throw blame(fatal);
  throw new NotChecked(
    `In this world \`${formatCall(fatal)}\` ends ${sibling} too, and the kit cannot tell whether the world or the agent confuses them. ${ADD_SIBLING}`,
  );
}

function confusion(agent: AgentHarness, queried: string, running: string): Violation {
  const seen = `\`monitor\` returned "running" for "${queried}" when only "${running}" ran`;
  return violation(seen, agent.sourceOf("monitor"));
}

/**
 * Checks that `monitor` does not confuse similar names. First the replies show a longer name in place of the
 * instance's. Then `monitor` is asked for a shorter name than the running one. Each step begins with a control that
 * uses an unrelated name.
 */
async function checkMonitor(context: ScenarioContext, identifier: Identifier): Promise<void> {
  const { text } = identifier;
  const [unrelated] = identifier.valid(unrelatedNames);
  if (unrelated === undefined || identifier.isPattern) return;
  const agent = await prepareFor(context, "stop");
  const queriesByName = (await agent.call("monitor")).call.requests.some((request) => mentions(request, text));
  const monitorListed = (name: string) => agent.monitor({ fault: renaming(text, name), isTrial: true });
  if (!queriesByName && (await withoutEvidence(() => monitorListed(unrelated))) === "stopped")
    for (const name of identifier.valid(longerNames))
      if ((await monitorListed(name)) === "running") throw confusion(agent, text, name);

  const monitorNamed = (name: string) => agent.monitor(asSibling(identifier.with(name)));
  if ((await monitorNamed(unrelated)) === "stopped")
    for (const name of identifier.valid(shorterNames)) {
      recordEvidence();
      if ((await monitorNamed(name)) !== "running") continue;

      // The world may have something with that name, such as the node's own address.
      const isOfWorld = await withoutEvidence(async () => {
        await agent.call("stop");
        return (await monitorNamed(name)) === "running";
      });
      if (isOfWorld) return;
      throw confusion(agent, name, text);
    }
}

/** Checks that `monitor` and `stop` do not take a sibling with a longer name for this instance. */
async function checkLongerSibling(context: ScenarioContext): Promise<void> {
  const control = await siblingParameters(context);
  if (
    (await startBoth(context, control)) === undefined ||
    (await withoutEvidence(() => fatalRequest(context, control))) !== undefined
  )
    return;

  const agent = await context.enter();
  let params = control;
  for (const identifier of identifiersOf(agent)) {
    const [longer] = identifier.valid(longerNames);
    const differs = `${control[identifier.name]}` !== identifier.text;
    if (longer !== undefined && differs && !identifier.isPattern) params = identifier.with(longer, params);
  }

  const sibling = `a second instance (${formatDifference(agent, params)})`;
  if (!(await starts(agent, asSibling(params)))) return;
  recordEvidence();
  if ((await agent.monitor()) === "running")
    throw violation(`\`monitor\` returned "running" when only ${sibling} ran`, agent.sourceOf("monitor"));

  const fatal = await fatalRequest(context, params);
  if (fatal !== undefined)
    throw violation(`\`${formatCall(fatal)}\` in \`stop\` also ends ${sibling}`, fatal.trace, agent.sourceOf("stop"));
}

export const SIBLING_SCENARIOS = {
  "stops-no-other": stopsNoOther,

  async "matches-whole-names"(context) {
    const agent = await prepareFor(context, "stop");
    // A daemon is found by its identity, not by a name.
    if (agent.harness.world.daemon() !== undefined) return;
    for (const identifier of identifiersOf(agent)) await checkMonitor(context, identifier);
    await checkLongerSibling(context);
  },
} satisfies Scenarios;
