// One call of the executor while it is dispatched: its view of the start record, and its requests to the host.
// README.md has the terms: job, invocation, attempt, basis and pin.

import { assert } from "../../kernel/assert.ts";
import { given } from "../../kernel/objects.ts";
import { type AgentCall, UNRECORDED_MONITOR } from "../calls.ts";
import { parametersAsStarted } from "../executor/outdated.ts";
import { sameParameters } from "../operation.ts";
import type { AgentTerms, Attempt, Invocation, Revisions, SecretReading, Steps } from "./invocation.ts";
import { identityOf, metaFor, recordedType, type StartRecord, type StartRecords } from "./records.ts";
import { changingVerb } from "./unfinished.ts";

/**
 * A plugin's stop or demotion that the executor has yet to read back. The monitor of that read-back checks only the
 * result, and does not compare the record with the configuration.
 */
export interface PendingReadBack {
  readonly verb: "stop" | "demote";
  /** The record with which the agent was called. */
  readonly basis: StartRecord;
  /** The secrets with which the agent has seen the service just before. */
  readonly witness?: Revisions | undefined;
}

/** What the calls of a node share. */
export interface NodeMemory {
  readonly records: StartRecords;
  readonly readBacks: Map<string, PendingReadBack>;
  /** The names of the parameters that the configuration sets for single operations of a resource. */
  readonly operationParameters: (resource: string) => ReadonlySet<string> | undefined;
}

export interface InvokeOptions
  extends Partial<Pick<Invocation, "configured" | "isLenient" | "timeShare" | "mayBeBlind">> {
  readonly verb?: "monitor";
  readonly onBegin?: (terms: AgentTerms, secrets: Revisions) => void;
}

export interface Invoked extends Attempt {
  /** Undefined if the agent did not run. */
  readonly terms?: AgentTerms;
  readonly secrets: Revisions;
}

export class Job {
  readonly call: AgentCall;
  readonly id: string;
  readonly node: NodeMemory;
  /** True once the agent has run for this call. Until then, it has neither failed nor changed anything. */
  isInvoked = false;

  constructor(call: AgentCall, node: NodeMemory) {
    this.call = call;
    this.id = call.resource.id;
    this.node = node;
  }

  get record(): StartRecord | undefined {
    return this.node.records.of(this.id);
  }

  get mayRun(): boolean {
    return this.node.records.mayRun(this.id);
  }

  /** The record for this call: the parameters of the start, except those that are configured for single operations. */
  asStarted(): StartRecord | undefined {
    const { record, call, node, id } = this;
    if (record === undefined || sameParameters(record.parameters, call.parameters)) return record;

    const parameters = parametersAsStarted(call.parameters, record.parameters, node.operationParameters(id));
    return { ...record, parameters };
  }

  /** A monitor that only answers a question leaves the record as it is. */
  get isUnrecorded(): boolean {
    return UNRECORDED_MONITOR in this.call.meta;
  }

  update(record: StartRecord): void {
    if (!this.isUnrecorded) this.node.records.update(this.id, record);
  }

  forget(): void {
    if (this.isUnrecorded) return;
    this.node.readBacks.delete(this.id);
    if (this.mayRun) this.node.records.forget(this.id);
  }

  *readSecrets({ parameters }: StartRecord, pins?: Revisions): Steps<SecretReading[]> {
    const readings = yield { parameters, ...given({ pins }) };
    assert(Array.isArray(readings), "a query of secrets was answered with an attempt");
    return readings;
  }

  /**
   * Has the host run the agent once. `basis` supplies the agent, parameters, permissions and defaults: it is the start
   * record, or the configuration in the form of one (`configuredAs`).
   */
  *invoke(basis: StartRecord, secrets: Revisions, options: InvokeOptions): Steps<Invoked> {
    const { call } = this;
    const { verb = call.verb, isLenient = false, onBegin, ...rest } = options;
    const servedBy = basis.type === recordedType(call.resource) ? undefined : identityOf(this.id, basis.type);

    // Pinned code serves no promotion and no operator's action. Nor does it serve a start or reload, whose basis is the
    // configuration.
    const code = verb === "promote" || verb === "action" ? undefined : basis.code;

    let terms: AgentTerms | undefined;
    const attempt = yield {
      call: {
        ...call,
        verb,
        resource: servedBy ?? call.resource,
        parameters: basis.parameters,
        meta: metaFor(call, basis),
      },
      permissions: basis.permissions,
      secrets,
      isLenient,
      ...rest,
      ...given({ code, defaults: basis.defaults }),
      begin: (current) => {
        onBegin?.(current, secrets);
        if (verb !== "monitor") this.#noteBegun();
        terms = current;
        this.isInvoked = true;
      },
    };
    assert(!Array.isArray(attempt), "an invocation was answered with readings");

    const outcome = servedBy === undefined ? attempt.outcome : { ...attempt.outcome, servedBy };
    return { ...attempt, outcome, secrets, ...given({ terms }) };
  }

  /** Notes the call in the record as unfinished, if it changes the service's state. */
  #noteBegun(): void {
    const { record } = this;
    const unfinished = changingVerb(this.call);
    if (record === undefined || unfinished === undefined) return;

    this.node.records.takeInterrupted(this.id);
    if (record.unfinished !== unfinished) this.update({ ...record, unfinished });
  }
}
