// A cluster of node machines that has settled, with the actions of an operator.

import assert from "node:assert/strict";
import type { Element } from "../../../runtime/kernel/cib/element.ts";
import { propertyEdits } from "../../../runtime/model/edits/cluster.ts";
import type { EditResult } from "../../../runtime/model/edits/plan.ts";
import type { AgentOutcome } from "../../../runtime/services/calls.ts";
import { Cluster, MESSAGE_MS } from "../services/cluster.ts";
import type { Action } from "../services/scripted-plugins.ts";
import { type Parts, sections } from "./configuration.ts";

/** Enough for a transition and the exit of a node. */
const SETTLE_MS = 3_000;

export class Running extends Cluster {
  #requests = 0;

  /** Nothing has started yet. */
  constructor(parts: Parts, count = 3, hasSurveys = false) {
    super(count, sections(parts), hasSurveys);
  }

  static settled(parts: Parts, count = 3): Running {
    return new Running(parts, count).form();
  }

  /** Starts these nodes, by default all. */
  form(ids: readonly number[] = this.nodes.map(({ id }) => id)): this {
    this.start(...ids);
    this.view(this.#members);
    return this.pass();
  }

  get #members(): number[] {
    return this.nodes.filter(({ up }) => up).map(({ id }) => id);
  }

  get #last(): number {
    return this.#members.at(-1) ?? assert.fail("no node runs");
  }

  get cib(): Element {
    return this.node(this.#last).machine.cib;
  }

  pass(ms = SETTLE_MS): this {
    this.run(ms);
    return this;
  }

  /** As `systole stop`. */
  stop(id: number): this {
    this.input(id, { type: "shutdown" });
    this.run(SETTLE_MS, () => !this.node(id).up);
    assert.equal(this.node(id).exit?.code, 0);
    // Its last messages arrive before its leave.
    this.pass(MESSAGE_MS).view(this.#members, "left");
    return this.pass();
  }

  /** The others no longer hear these nodes, whose services keep running. */
  lose(...ids: number[]): this {
    for (const id of ids) this.silence(id);
    this.view(this.#members);
    return this.pass();
  }

  change(edit: (cib: Element) => EditResult): this {
    const result = edit(this.cib);
    assert.ok("edits" in result, JSON.stringify(result));
    const id = `request-${++this.#requests}`;
    this.input(this.#last, { type: "change", request: { id, edits: result.edits, who: "test", why: "" } });
    return this.#answered(id);
  }

  set(name: string, value: string): this {
    return this.change((cib) => propertyEdits(cib, name, value));
  }

  cleanUp(scope: { readonly resource?: string; readonly node?: string }): this {
    const id = `request-${++this.#requests}`;
    this.input(this.#last, { type: "request", request: { id, request: "cleanup", who: "test", ...scope } });
    return this.#answered(id);
  }

  #answered(id: string): this {
    this.pass();
    assert.equal(this.answers.get(id)?.outcome, "done", JSON.stringify(this.answers.get(id)));
    return this;
  }

  /** From now on, the first `times` calls of this function on n1 fail. */
  fail(verb: string, times = 1): this {
    let left = times;
    const failure: AgentOutcome = { outcome: "exit", code: 1, reason: "broken" };
    this.onAgentCall = (node, call) => (node === "n1" && call.verb === verb && left-- > 0 ? failure : undefined);
    return this;
  }

  /** The service dies on n1, and its next monitor notices. */
  crash(resource = "web"): this {
    assert.ok(this.node(1).services.delete(resource));
    return this.pass(11_000);
  }

  /** The nodes on which this has happened, in order. */
  nodesOf(action: Action["action"], resource?: string): string[] {
    const done = this.actions.filter((one) => one.action === action && one.resource === (resource ?? one.resource));
    return done.map(({ node }) => node);
  }
}
