// A machine for tests of the dispatcher: start records in memory, and agents whose service is identified by the agent
// and the parameter `port`.

import type { AgentCall, AgentOutcome } from "../../../../runtime/services/calls.ts";
import { isNative } from "../../../../runtime/services/executor/ocf.ts";
import { Dispatcher } from "../../../../runtime/services/start-records/dispatcher.ts";
import type { Attempt, Invocation } from "../../../../runtime/services/start-records/invocation.ts";
import { type RecordStorage, StartRecords } from "../../../../runtime/services/start-records/records.ts";

export class Machine {
  /** `TYPE:PORT` */
  readonly services = new Set<string>();
  readonly invoked: AgentCall[] = [];
  /** Replaces parts of an agent's answer. With an outcome, the agent has no effect. */
  override: (call: AgentCall) => Partial<Attempt> | undefined = () => undefined;
  records: StartRecords;
  readonly #files = new Map<string, Map<string, string>>();
  readonly #operationParameters: ReadonlySet<string>;
  #dispatcher: Dispatcher;
  #boots = 0;

  constructor(operationParameters: readonly string[] = []) {
    this.#operationParameters = new Set(operationParameters);
    [this.records, this.#dispatcher] = this.#open();
  }

  /** The node's next process. */
  restart(): void {
    [this.records, this.#dispatcher] = this.#open();
  }

  reboot(): void {
    this.#boots += 1;
    this.services.clear();
    this.restart();
  }

  call(call: AgentCall): AgentOutcome {
    const { steps } = this.#dispatcher.dispatch(call);
    let step = steps.next();
    while (step.done !== true) step = steps.next(this.#run(step.value));
    return step.value.outcome;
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

  #run({ call, begin }: Invocation): Attempt {
    const overridden = this.override(call);
    if (overridden?.obstacle === undefined) {
      begin({});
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
