// Plays a sequence on a new cluster, and observes it after each step. It uses only Pacemaker's commands, so it is the
// same for both managers.

import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { formatXml, parseXml } from "../../../runtime/formats/xml.ts";
import { childNamed, childrenNamed, element } from "../../../runtime/kernel/cib/element.ts";
import { eventually } from "../../eventually.ts";
import { NODES } from "./configuration.ts";
import { type Call, type Instance, type Observation, parseJournal, type Recording } from "./recording.ts";
import { type Fault, formatStep, type Sequence, type Step } from "./sequence.ts";
import type { Stage } from "./stage.ts";

/** A cluster has settled if neither its CIB nor the journal has changed for this time, and it is idle then. */
const QUIET_MS = 1_000;
const SETTLE_TIMEOUT_MS = 180_000;

export async function play(sequence: Sequence, stage: Stage): Promise<Recording> {
  const player = new Player(stage);
  const observations: Observation[] = [];
  let current: Step | undefined;
  try {
    await stage.up();
    observations.push(await player.configure(sequence));
    for (current of sequence.steps) observations.push(await player.step(current));
    return { observations };
  } catch (error) {
    return { observations, failure: `${formatStep(current)}: ${error instanceof Error ? error.message : error}` };
  } finally {
    await stage.down();
  }
}

class Player {
  readonly #stage: Stage;
  readonly #journal: string;
  /** The length of the journal, and the CIB, after the last step. */
  #observed = 0;
  #cib = "";

  constructor(stage: Stage) {
    this.#stage = stage;
    this.#journal = join(stage.directory, "journal");
  }

  async configure({ sections }: Sequence): Promise<Observation> {
    await this.#settle();
    const nodes = childrenNamed(childNamed(parseXml(this.#cib), "configuration"), "nodes");
    const configuration = element("configuration", {}, [...sections.slice(0, 1), ...nodes, ...sections.slice(1)]);
    const file = join(this.#stage.directory, "configuration.xml");
    writeFileSync(file, formatXml(configuration));
    const { code, err } = await this.#run("cibadmin", "--replace", "--scope", "configuration", "--xml-file", file);
    if (code !== 0) throw new Error(err);
    return this.#observe();
  }

  async step(step: Step): Promise<Observation> {
    const stage = this.#stage;
    switch (step.type) {
      case "pcs": {
        const { code, out, err } = await this.#run("pcs", ...step.args);
        return { ...(await this.#observe()), command: { code: code ?? -1, output: out + err } };
      }
      case "fault":
        return this.#fault(step);
      case "power-off":
        await stage.powerOff(step.node);
        await eventually(() => stage.isFenced(step.node), `${step.node} is fenced`);
        break;
      case "stop-manager":
        await stage.stopManager(step.node);
        break;
      case "start-all":
        await stage.startAll();
        break;
    }
    return this.#observe();
  }

  #run(...command: readonly string[]) {
    return this.#stage.on(this.#stage.members[0] ?? "", ...command);
  }

  /** Does nothing if the resource has no such instance. */
  async #fault({ resource, instance, damage, failing, isUnmonitored }: Fault): Promise<Observation> {
    const healthy = this.#instances().filter((one) => one.resource === resource && !one.state.endsWith("broken"));
    const victim =
      instance === "promoted" ? healthy.find(({ state }) => state === "promoted") : healthy[instance % healthy.length];
    if (victim === undefined) return this.#observe();
    const file = join(this.#stage.directory, victim.node, resource);
    if (failing !== undefined) writeFileSync(`${file}.${failing}`, "fail\n");
    // Not truncated first: a monitor would read that as a crash.
    if (damage === "break") writeFileSync(file, `${victim.state} broken\n`, { flag: "r+" });
    else writeFileSync(file, "");
    if (isUnmonitored === undefined) {
      const isFailure = (call: Call) => call.resource === resource && call.code !== 0 && call.code !== 8;
      await eventually(() => this.#newCalls().some(isFailure), "a monitor finds the fault", { timeoutMs: 60_000 });
      await eventually(async () => (await this.#query()) !== this.#cib, "the CIB has the failure");
    }
    const observation = await this.#observe();
    if (failing !== undefined) rmSync(`${file}.${failing}`, { force: true });
    return observation;
  }

  async #observe(): Promise<Observation> {
    await this.#settle();
    const calls = this.#newCalls();
    this.#observed += calls.length;
    return { calls, instances: this.#instances(), cib: this.#cib, inputs: this.#stage.takeSchedulerInputs() };
  }

  #newCalls(): Call[] {
    return parseJournal(readFileSync(this.#journal, "utf8")).slice(this.#observed);
  }

  #instances(): Instance[] {
    return NODES.flatMap((node) => {
      const directory = join(this.#stage.directory, node);
      const resources = existsSync(directory) ? readdirSync(directory).filter((name) => !name.includes(".")) : [];
      return resources
        .map((resource) => ({ node, resource, state: readFileSync(join(directory, resource), "utf8").trim() }))
        .filter(({ state }) => state !== "");
    });
  }

  async #query(): Promise<string> {
    return (await this.#run("cibadmin", "--query")).out;
  }

  async #settle(): Promise<void> {
    const deadlineMs = performance.now() + SETTLE_TIMEOUT_MS;
    const snapshot = async () => ({ cib: await this.#query(), size: statSync(this.#journal).size });
    let before = await snapshot();
    while (performance.now() < deadlineMs) {
      await sleep(QUIET_MS);
      const now = await snapshot();
      if (isDeepStrictEqual(before, now) && (await this.#isIdle(now.cib)) && isDeepStrictEqual(now, await snapshot())) {
        this.#cib = now.cib;
        return;
      }
      before = now;
    }
    throw new Error("the cluster does not settle");
  }

  /** True if exactly the running managers have joined, and the coordinator is idle. */
  async #isIdle(text: string): Promise<boolean> {
    if (text === "") return false;
    const cib = parseXml(text);
    const states = childrenNamed(childNamed(cib, "status"), "node_state").map(({ attributes }) => attributes);
    const joined = states.filter(({ join, crmd }) => join === "member" && crmd === "online");
    const coordinator = joined.find(({ id }) => id === cib.attributes["dc-uuid"])?.["uname"];
    const names = joined.map(({ uname }) => uname).sort();
    if (coordinator === undefined || names.join() !== this.#stage.members.join()) return false;
    const { out, err } = await this.#run("crmadmin", "--status", coordinator);
    return `${out}${err}`.includes("S_IDLE");
  }
}
