// The definition of a command: its help, its arguments and flags, and the code that it loads when it runs.

import { Argument, type Command, type Option } from "commander";
import type { Change } from "../client/change/change.ts";
import type { Session } from "../client/session.ts";
import type { CliIo } from "./io.ts";
import type { ChangeView } from "./run-change.ts";

/** The code of a command. `flags` is `never` here, so that each handler can declare the flags that it reads. */
type Handler<Args extends unknown[]> = (io: CliIo, flags: never, ...args: Args) => Promise<void>;
/** A function of the client library that prepares a change. */
type Operation<Args extends unknown[]> = (session: Session, ...args: Args) => Change | Promise<Change>;
type OperationArguments<Export> = Export extends Operation<infer Args> ? Args : never;
/** Imports a module that has this export. */
type Loader<Name extends string, Export> = () => Promise<NoInfer<Record<Name, Export>>>;
type Parser<Value> = (text: string, previous: Value) => Value;
type Step = (command: Command, io: CliIo) => void;

/** The type that a handler gets for an argument, by its syntax: a list for `<a...>`, perhaps a default for `[a]`. */
type ArgumentValue<Syntax, Default> = Syntax extends `${string}...${string}`
  ? readonly string[]
  : string | (Syntax extends `<${string}>` ? never : Default);

/** A definition with any arguments. */
export type AnyDefinition = Pick<Definition, "build">;

/** The commands that were built from a `harmless` definition. */
export const harmlessCommands = new WeakSet<Command>();

/**
 * A builder of a Commander command. It is immutable: each method returns a new definition with one more step. `Args`
 * has the types of the positional arguments, against which the compiler checks the handler.
 */
export class Definition<Args extends unknown[] = []> {
  /** Builds the command. A `Command` keeps what it has parsed, so each command line needs a fresh build. */
  readonly build: (io: CliIo) => Command;

  constructor(build: (io: CliIo) => Command) {
    this.build = build;
  }

  #extend<Next extends unknown[]>(step: Step): Definition<Next> {
    return new Definition((io) => {
      const command = this.build(io);
      step(command, io);
      return command;
    });
  }

  /** Applies a function to the command, for shared flags and Commander's rarer features. It must add no argument. */
  configure(step: Step): Definition<Args> {
    return this.#extend(step);
  }

  /** Marks a command that only reads, or adds something new. Suggestions treat any other as destructive. */
  harmless(): Definition<Args> {
    return this.#extend((command) => harmlessCommands.add(command));
  }

  argument<Syntax extends string, Default extends string | undefined = undefined>(
    syntax: Syntax,
    help: string,
    defaultValue?: Default,
  ): Definition<[...Args, ArgumentValue<Syntax, Default>]> {
    return this.#extend((command) => command.argument(syntax, help, defaultValue));
  }

  /** An argument with fixed values. */
  choice<Value extends string>(
    syntax: `<${string}>`,
    help: string,
    values: readonly Value[],
  ): Definition<[...Args, Value]> {
    return this.#extend((command) => command.addArgument(new Argument(syntax, help).choices(values)));
  }

  option<Value>(syntax: string, help: string, parserOrDefault?: Parser<Value> | string): Definition<Args> {
    // The calls look the same, but select different overloads of Commander: for a parser, and for a default.
    if (typeof parserOrDefault === "function")
      return this.#extend((command) => command.option(syntax, help, parserOrDefault));
    return this.#extend((command) => command.option(syntax, help, parserOrDefault));
  }

  requiredOption<Value>(syntax: string, help: string, parser?: Parser<Value>): Definition<Args> {
    return this.option(syntax, help, parser).configure(({ options }) => options.at(-1)?.makeOptionMandatory());
  }

  addOption(option: Option): Definition<Args> {
    return this.#extend((command) => command.addOption(option));
  }

  /** Adds text below the list of options. */
  epilogue(text: string | (() => string)): Definition<Args> {
    return this.#extend((command) => command.addHelpText("after", typeof text === "string" ? () => text : text));
  }

  subcommands(members: readonly AnyDefinition[]): Definition<Args> {
    return this.#extend((command, io) => {
      for (const member of members) command.addCommand(member.build(io));
    });
  }

  /**
   * Sets the handler. It also gets the flags of parent commands, because a parent such as `web` takes its flags from
   * anywhere on the line.
   */
  action(handler: Handler<Args>): Definition<Args> {
    return this.#extend((command, io) =>
      command.action(() =>
        Reflect.apply(handler, undefined, [io, command.optsWithGlobals(), ...command.processedArgs]),
      ),
    );
  }

  /** Loads a handler, and calls it with the command's arguments followed by `fixed`. */
  runs<Name extends string, const Fixed extends unknown[]>(
    load: Loader<Name, Handler<[...Args, ...Fixed]>>,
    name: Name,
    ...fixed: Fixed
  ): Definition<Args> {
    return this.action(async (io, flags, ...args) => {
      const handlers: Record<Name, Handler<[...Args, ...Fixed]>> = await load();
      await handlers[name](io, flags, ...args, ...fixed);
    });
  }

  /** Loads an operation of the client library, calls it with the command's arguments, and runs its change. */
  changes<Name extends string>(load: Loader<Name, Operation<Args>>, name: Name): Definition<Args>;
  /**
   * Like the first form, but `toArguments` makes the operation's arguments. It runs before the node is contacted, so a
   * usage error needs no node.
   */
  changes<Module, Name extends keyof Module & string>(
    load: () => Promise<Module>,
    name: Name,
    toArguments: (flags: never, ...args: Args) => [...OperationArguments<Module[Name]>],
    view?: ChangeView,
  ): Definition<Args>;
  changes(
    load: () => Promise<object>,
    name: string,
    toArguments?: (flags: never, ...args: Args) => unknown[],
    view?: ChangeView,
  ): Definition<Args> {
    return this.action(async (io, flags, ...args) => {
      const values = toArguments?.(flags, ...args) ?? args;
      const operation: Operation<unknown[]> = Reflect.get(await load(), name);
      const { runChange } = await import("./run-change.ts");
      await runChange(io, flags, (session) => operation(session, ...values), view);
    });
  }
}

/** The subcommand at this path. Undefined if the path names no command. */
export function commandAt(program: Command, words: readonly string[]): Command | undefined {
  return words.reduce<Command | undefined>(
    (above, word) => above?.commands.find((member) => member.name() === word),
    program,
  );
}

/** The command and all its subcommands, at any depth. */
export function withMembers(command: Command): Command[] {
  return [command, ...command.commands.flatMap(withMembers)];
}
