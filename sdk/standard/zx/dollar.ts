// zx's `$` over a context. Commands are read by commands/parse.ts and started by `ctx.spawn` or `ctx.shell`, never by
// zx itself.

import type { Command, CommandOptions, CommandValue, Dollar } from "../../dollar.ts";
import { invalidCommand } from "../commands/parse.ts";
import { type DollarContext, originOf, type Scope, startCommand } from "./command.ts";
import { currentSettings, isEffective, type Settings, synchronousCommands } from "./settings.ts";

/** `findScope` is called for each command. `owner`: see currentSettings. `preset`: the options of `$({ ... })`. */
export function bindDollar(findScope: () => Scope, owner?: object, preset: Settings = {}): Dollar {
  function dollar(pieces: TemplateStringsArray, ...values: readonly CommandValue[]): Command;
  function dollar(options: CommandOptions): Dollar;
  function dollar(first: TemplateStringsArray | CommandOptions, ...values: readonly CommandValue[]): object {
    if (Array.isArray(first)) {
      const template = { pieces: first, values, origin: originOf(dollar) };
      return startCommand(findScope(), currentSettings(owner), preset, template);
    }

    if (typeof first !== "object") throw invalidCommand("write it as a tagged template, $`program argument`");
    const options = Object.entries(first).filter(([name, value]) => isEffective(name, value));
    return bindDollar(findScope, owner, { ...preset, ...Object.fromEntries(options) });
  }

  return new Proxy(dollar, {
    get(target, name) {
      if (name === "sync")
        return () => {
          throw synchronousCommands();
        };
      if (name in target) return Reflect.get(target, name);
      return Reflect.get(name in preset ? preset : currentSettings(owner), name);
    },
    set: (_target, name, value) =>
      !isEffective(String(name), value) || Reflect.set(currentSettings(owner), name, value),
  });
}

/** The `$` of one call. `fail` is called with a denial, which must fail the call even if the plugin catches it. */
export function createDollar(context: DollarContext, fail: (error: unknown) => void): Dollar {
  const scope = { context, fail };
  return bindDollar(() => scope, scope);
}
