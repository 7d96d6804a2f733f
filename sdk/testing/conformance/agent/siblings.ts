// Scenarios with a second instance on the same machine, or with a name similar to the instance's.
//
// Many fake worlds model one service and ignore its name. So each scenario first runs a control with an unrelated name, and blames the agent only if the world
// distinguishes the two.

import { Value } from "typebox/value";
import { filledParameters } from "../../parameters.ts";
import { type Deed, programOf, requestOf, spellDeed, wordsOf } from "../capability-call.ts";
import { Broken, NotChecked } from "../finding.ts";
import { type CallOptions, type Given, isSecret } from "../harness.ts";
import { longerNames, mentions, renaming, shorterNames, unrelatedNames } from "../names.ts";
import { type AgentBench, spellState } from "./harness.ts";
import { type AgentRule, prepared, type Scenario, type Stage } from "./setup.ts";

/** Parameters that are meant for substring matches. */
const PATTERN = /pattern|regex|match|prefix|suffix|contain(s|ing)?\b|substring/i;
/** Parameters that suggest several instances on one machine. */
const INSTANCE = /name|instance|port$|id$/i;

/** A parameter that may identify the instance. */
class Identifier {
  readonly name: string;
  readonly text: string;
  readonly isPattern: boolean;
  readonly #agent: AgentBench;

  constructor(agent: AgentBench, name: string) {
    const description: unknown = Reflect.get(Object(agent.spec.parameters.properties[name]), "description");
    this.#agent = agent;
    this.name = name;
    this.text = String(agent.bench.params[name]);
    this.isPattern = PATTERN.test(`${name} ${description}`);
  }

  with(text: string, params = this.#agent.bench.params): Given {
    return { ...params, [this.name]: typeof this.#agent.bench.params[this.name] === "number" ? Number(text) : text };
  }

  /** The derived values that the schema accepts. */
  valid(derive: (text: string) => string[]): string[] {
    return derive(this.text).filter(
      (text) => text !== this.text && Value.Check(this.#agent.spec.parameters, this.with(text)),
    );
  }
}

function identifiersOf(agent: AgentBench): Identifier[] {
  return Object.entries(agent.bench.params)
    .filter(([name, value]) => typeof value === "string" || (typeof value === "number" && INSTANCE.test(name)))
    .filter(([name]) => !isSecret(agent.spec.parameters.properties[name]))
    .map(([name]) => new Identifier(agent, name));
}

function asSibling(params: Given): CallOptions {
  return { params, instance: { resource: "resource7", state: new Map() }, isTrial: true };
}

async function starts(agent: AgentBench, options: CallOptions): Promise<boolean> {
  return !("error" in (await agent.call("start", options)).outcome) && (await agent.sees(options)) === "running";
}

/** The sibling from the setup, or one that differs in every parameter that the fake world lets vary. */
async function siblingParameters({ enter }: Stage): Promise<Given> {
  const agent = await enter();
  const { parameters, sibling } = agent.setup;
  if (sibling === false) return agent.bench.params;
  if (sibling !== undefined) return filledParameters(agent.spec.parameters, { ...parameters, ...sibling });
  let params = agent.bench.params;
  for (const identifier of identifiersOf(agent)) {
    const [other] = identifier.valid(unrelatedNames);
    if (other !== undefined && (await starts(await enter(), asSibling(identifier.with(other, params)))))
      params = identifier.with(other, params);
  }
  return params;
}

function spellDifference({ bench }: AgentBench, params: Given): string {
  const differing = Object.entries(params).filter(([name, value]) => `${value}` !== `${bench.params[name]}`);
  return differing.map(([name, value]) => `${name}=${value}`).join(" ") || "the same parameters";
}

/** Starts both instances in one fake world; undefined if it cannot model that. */
async function startBoth(
  stage: Stage,
  params: Given,
): Promise<{ agent: AgentBench; sibling: CallOptions } | undefined> {
  const agent = await stage.enter();
  const { resource } = agent.bench.world.context({});
  const namesResource = (await agent.call("start")).call.deeds.some((deed) => mentions(deed, resource));
  const sibling = asSibling(params);
  // An agent that relies on `ctx.state` reads "stopped" for any new instance, even if the world has only one service.
  if (!namesResource && (await agent.sees(asSibling(agent.bench.params))) !== "running") return undefined;
  // A fake world has only one daemon.
  if (agent.bench.world.daemon() !== undefined || (await agent.sees(sibling)) !== "stopped") return undefined;
  return (await starts(agent, sibling)) && (await agent.sees()) === "running" ? { agent, sibling } : undefined;
}

/** Finds the capability call in `stop` that takes the sibling down. */
async function fatalRequest(stage: Stage, params: Given): Promise<Deed | undefined> {
  const stopUntil = async (last: number): Promise<{ deeds: readonly Deed[]; isDown: boolean }> => {
    const both = await startBoth(stage, params);
    if (both === undefined) return { deeds: [], isDown: false };
    const { call } = await both.agent.call("stop", {
      fate: (at) => (at > last ? "cut before" : undefined),
      isTrial: true,
    });
    return { deeds: call.deeds, isDown: (await both.agent.sees(both.sibling)) !== "running" };
  };
  const { deeds, isDown } = await stopUntil(Number.POSITIVE_INFINITY);
  for (let last = 0; isDown && last < deeds.length; last += 1) if ((await stopUntil(last)).isDown) return deeds[last];
  return undefined;
}

/** `pkill` and `killall` select by name, unless an option narrows them to a process, a parent, a group or a session. */
function killsByName(deed: Deed): boolean {
  const isNarrowed = wordsOf(deed).some((word) => /^-[FPgs0]|^--(pidfile|parent|pgroup|session|ns|cgroup)/.test(word));
  return /^(pkill|killall)$/.test(programOf(deed)) && !isNarrowed;
}

/** If two different instances issue the same kill by name, it hits both, whatever the fake world models. */
async function sharedKill({ enter }: Stage, params: Given): Promise<Deed | undefined> {
  const [agent, other] = [await enter(), await enter()];
  const sibling = asSibling(params);
  const started = (await agent.call("start")).call.deeds.flatMap(wordsOf).join(" ");
  const isOwn = ({ name, text }: Identifier): boolean =>
    INSTANCE.test(name) && `${params[name]}` !== text && started.includes(text);
  if (!identifiersOf(agent).some(isOwn) || !(await starts(other, sibling))) return undefined;
  const theirs = (await other.call("stop", sibling)).call.deeds.map(requestOf);
  return (await agent.call("stop")).call.deeds.find((deed) => killsByName(deed) && theirs.includes(requestOf(deed)));
}

/** Whether stopping an instance that never ran takes the sibling down. */
async function stopsStranger({ enter }: Stage, params: Given): Promise<boolean> {
  const agent = await enter();
  const sibling = asSibling(params);
  if (!(await starts(agent, sibling))) return false;
  await agent.call("stop", { isTrial: true });
  return (await agent.sees(sibling)) !== "running";
}

const ADD_SIBLING =
  "Let the world keep a state for each name, and if the kit cannot derive a second instance, give its parameters as `sibling`. If a machine can run only one, set `sibling: false`.";

async function stopsNoOther(stage: Stage): Promise<void> {
  if ((await stage.enter()).setup.sibling === false) return;
  const params = await siblingParameters(stage);
  const agent = await prepared(stage, "stop");
  const sibling = `a second instance (${spellDifference(agent, params)})`;
  const blame = (deed: Deed): Broken =>
    new Broken("stops-no-other", `\`${spellDeed(deed)}\` in \`stop\` also ends ${sibling}`, {
      trace: deed.trace,
      work: agent.work("stop"),
    });
  const kill = await sharedKill(stage, params);
  if (kill !== undefined) throw blame(kill);
  // The host keeps the daemons of instances apart.
  if (agent.bench.world.daemon() !== undefined) return;
  const both = await startBoth(stage, params);
  const isGiven = agent.setup.sibling !== undefined;
  if (both === undefined && isGiven) {
    const seen = await agent.sees(asSibling(params));
    if (seen !== "stopped")
      throw new Broken(
        "matches-whole-names",
        `\`monitor\` answered ${spellState(seen)} for ${sibling} when only the first ran`,
        {
          work: agent.work("monitor"),
        },
      );
  }
  if (both === undefined) {
    if (!isGiven && identifiersOf(agent).length === 0) return;
    throw new NotChecked(`Two instances did not run side by side in this world. ${ADD_SIBLING}`);
  }
  const fatal = await fatalRequest(stage, params);
  if (fatal === undefined) return;
  const theirs = (await both.agent.call("stop", both.sibling)).call.deeds.map(requestOf);
  // A call that names the sibling may be correct: a simple fake may report both as one thing, such as two mounts of one disk.
  const namesSibling = identifiersOf(agent).some(
    ({ name, text }) => `${params[name]}` !== text && mentions(fatal, `${params[name]}`),
  );
  if (isGiven || (namesSibling ? await stopsStranger(stage, params) : theirs.includes(requestOf(fatal))))
    throw blame(fatal);
  throw new NotChecked(
    `In this world \`${spellDeed(fatal)}\` ends ${sibling} too, and the kit cannot tell whether the world or the agent confuses them. ${ADD_SIBLING}`,
  );
}

function confusion(agent: AgentBench, asked: string, running: string): Broken {
  const seen = `\`monitor\` answered "running" for "${asked}" when only "${running}" ran`;
  return new Broken("matches-whole-names", seen, { work: agent.work("monitor") });
}

/** Replaces the instance's name in the replies with a longer one, and then monitors a shorter name than the running one. */
async function checkMonitor(stage: Stage, identifier: Identifier): Promise<void> {
  const { text } = identifier;
  const [unrelated] = identifier.valid(unrelatedNames);
  if (unrelated === undefined || identifier.isPattern) return;
  const agent = await prepared(stage, "stop");
  const asksByName = (await agent.call("monitor")).call.deeds.some((deed) => mentions(deed, text));
  const seesListed = (name: string) => agent.sees({ fate: renaming(text, name), isTrial: true });
  if (!asksByName && (await seesListed(unrelated)) === "stopped")
    for (const name of identifier.valid(longerNames))
      if ((await seesListed(name)) === "running") throw confusion(agent, text, name);
  const seesNamed = (name: string) => agent.sees(asSibling(identifier.with(name)));
  if ((await seesNamed(unrelated)) === "stopped")
    for (const name of identifier.valid(shorterNames))
      if ((await seesNamed(name)) === "running") throw confusion(agent, name, text);
}

async function checkLongerSibling(stage: Stage): Promise<void> {
  const control = await siblingParameters(stage);
  if ((await startBoth(stage, control)) === undefined || (await fatalRequest(stage, control)) !== undefined) return;
  const agent = await stage.enter();
  let params = control;
  for (const identifier of identifiersOf(agent)) {
    const [longer] = identifier.valid(longerNames);
    const differs = `${control[identifier.name]}` !== identifier.text;
    if (longer !== undefined && differs && !identifier.isPattern) params = identifier.with(longer, params);
  }
  const sibling = `a second instance (${spellDifference(agent, params)})`;
  if (!(await starts(agent, asSibling(params)))) return;
  if ((await agent.sees()) === "running")
    throw new Broken("matches-whole-names", `\`monitor\` answered "running" when only ${sibling} ran`, {
      work: agent.work("monitor"),
    });
  const fatal = await fatalRequest(stage, params);
  if (fatal !== undefined)
    throw new Broken("matches-whole-names", `\`${spellDeed(fatal)}\` in \`stop\` also ends ${sibling}`, {
      trace: fatal.trace,
      work: agent.work("stop"),
    });
}

export const SIBLING_SCENARIOS = {
  "stops-no-other": stopsNoOther,

  async "matches-whole-names"(stage) {
    const agent = await prepared(stage, "stop");
    // A daemon is found by its identity, not by a name.
    if (agent.bench.world.daemon() !== undefined) return;
    for (const identifier of identifiersOf(agent)) await checkMonitor(stage, identifier);
    await checkLongerSibling(stage);
  },
} satisfies Partial<Record<AgentRule, Scenario>>;
