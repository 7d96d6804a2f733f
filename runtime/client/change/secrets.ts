// Redacts the messages about a change. The node redacts only for read-only callers, and knows no secret that is not
// committed yet.

import { childNamed, type Element, element } from "../../kernel/cib/element.ts";
import type { AgentAttributes } from "../../model/agent-names.ts";
import { createCibRedactor, isDistinctive, secretsInParameter, withoutMarked } from "../../model/secrets.ts";
import { redact } from "../../plugin-host/cib-support.ts";
import { secretNames } from "../config/secret-names.ts";
import type { Connection } from "../connection.ts";

/** The parameters that a change is about to set. `agent` is absent for a resource that exists. */
export interface NewParameters {
  readonly values: Readonly<Record<string, string>>;
  readonly agent?: AgentAttributes;
}

export class Secrets {
  /** The parameters that agents declare secret. */
  readonly #names = new Set<string>();
  #values: readonly string[] = [];

  /** Collects the secret values in `cibs` and `added`, so that `redact` hides them. */
  async learn(connection: Connection, cibs: readonly Element[], added: NewParameters = { values: {} }): Promise<void> {
    const configurations = cibs.flatMap((cib) => childNamed(cib, "configuration") ?? []);
    const users = added.agent === undefined ? [] : [element("primitive", added.agent)];
    for (const name of await secretNames(connection, [...configurations, ...users])) this.#names.add(name);
    const found = [
      ...configurations.flatMap((configuration) => createCibRedactor(configuration, this.#names).secrets),
      ...Object.entries(added.values).flatMap(([name, value]) => secretsInParameter(name, value, this.#names)),
    ];
    this.#values = [...new Set([...this.#values, ...found.filter(isDistinctive)])];
  }

  /** Whether the value is a secret, or contains one. */
  readonly isSecret = (name: string, value: string): boolean => secretsInParameter(name, value, this.#names).length > 0;

  readonly redact = (text: string): string => withoutMarked(redact(text, this.#values));
}
