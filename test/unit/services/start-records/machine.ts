// A machine for tests of the dispatcher: start records in memory, and agents whose service is identified by the agent
// and the parameter `port`.

import { given } from "../../../../runtime/kernel/objects.ts";
import type { AgentCall, AgentOutcome } from "../../../../runtime/services/calls.ts";
import { isNative } from "../../../../runtime/services/executor/ocf.ts";
import { Dispatcher } from "../../../../runtime/services/start-records/dispatcher.ts";
import {
  type Attempt,
  type Invocation,
  OMITTED,
  type SecretQuery,
  type SecretReading,
} from "../../../../runtime/services/start-records/invocation.ts";
import { type RecordStorage, StartRecords, secretKey } from "../../../../runtime/services/start-records/records.ts";

export class Machine {
  /** The running services, as `TYPE:PORT`. */
  readonly services = new Set<string>();
  readonly invoked: AgentCall[] = [];
  /** Replaces parts of an agent's answer. With an outcome, the agent has no effect. */
  override: (call: AgentCall) => Partial<Attempt> | undefined = () => undefined;
  /** The current values, by reference. A value is its own revision. Those of `secret:cluster:` outlast a restart. */
  readonly secrets = new Map<string, string>();
  /** The report of the last call. */
  report: Attempt["report"];
  records: StartRecords;
  readonly #valuesInMemory = new Set<string>();
  readonly #files = new Map<string, Map<string, string>>();
  readonly #operationParameters: ReadonlySet<string>;
  #dispatcher: Dispatcher;
  #boots = 0;

  constructor(operationParameters: readonly string[] = []) {
    this.#operationParameters = new Set(operationParameters);
    [this.records, this.#dispatcher] = this.#open();
  }

  /** Restarts the node's process. The services and records stay, and the secrets in memory are lost. */
  restart(): void {
    this.#valuesInMemory.clear();
    [this.records, this.#dispatcher] = this.#open();
  }

  reboot(): void {
    this.#boots += 1;
    this.services.clear();
    this.restart();
  }

  call(call: AgentCall): AgentOutcome {
    const { steps, interrupted } = this.#dispatcher.dispatch(call);
    this.report = undefined;

    let step = steps.next();
    while (step.done !== true) {
      if (!("call" in step.value)) {
        step = steps.next(this.#read(step.value));
        continue;
      }

      const attempt = this.#run(step.value);
      const { outcome } = attempt;
      if (outcome.outcome === "timeout" && step.value.timeShare === undefined) return interrupted(outcome);
      step = steps.next(attempt);
    }

    this.report = step.value.report;
    return step.value.outcome;
  }

  #read({ parameters, pins }: SecretQuery): SecretReading[] {
    const references = Object.entries(parameters).filter(([, value]) => value.startsWith("secret:"));
    return references.map(([name, reference]) => {
      const key = secretKey(name, reference);
      const current = this.secrets.get(reference);
      if (current !== undefined) this.#valuesInMemory.add(current);

      const pin = pins?.[key];
      const isPinLost = !!pin && !reference.startsWith("secret:cluster:") && !this.#valuesInMemory.has(pin);
      const problem = current === undefined ? `${reference} is missing.` : undefined;
      return { key, isPinLost, ...given({ current, problem, pinned: isPinLost ? undefined : pin }) };
    });
  }

  #open(): [StartRecords, Dispatcher] {
    const storage: RecordStorage = {
      instances: () => [...this.#files.keys()],
      of: (resource) => {
        const file = this.#files.get(resource) ?? new Map<string, string>();
        this.#files.set(resource, file);
        return {
          get: (key) => file.get(key),
          set(key, value, more) {
            for (const [name, text] of Object.entries({ ...more, [key]: value })) file.set(name, text);
          },
          remove(...keys) {
            for (const key of keys) file.delete(key);
          },
        };
      },
    };
    const records = new StartRecords(storage, `boot ${this.#boots}`);
    return [records, new Dispatcher(records, () => this.#operationParameters)];
  }

  #run({ call: written, secrets, begin }: Invocation): Attempt {
    const values = Object.entries(written.parameters).flatMap(([name, value]) => {
      const revision = secrets[secretKey(name, value)];
      return revision === OMITTED ? [] : [[name, revision ?? value] as const];
    });
    const call = { ...written, parameters: Object.fromEntries(values) };

    const overridden = this.override(call);
    if (overridden?.obstacle === undefined) {
      begin({ permissions: {} });
      this.invoked.push(call);
    }
    return { ...overridden, outcome: overridden?.outcome ?? this.#answer(call) };
  }

  #answer({ resource, verb, parameters }: AgentCall): AgentOutcome {
    const service = `${resource.type}:${parameters["port"]}`;
    if (verb === "start") this.services.add(service);
    if (verb === "stop") this.services.delete(service);

    const isStopped = verb === "monitor" && !this.services.has(service);
    if (!isNative(resource)) return { outcome: "exit", code: isStopped ? 7 : 0, reason: "" };
    return verb === "monitor" ? { outcome: "state", state: isStopped ? "stopped" : "running" } : { outcome: "done" };
  }
}
