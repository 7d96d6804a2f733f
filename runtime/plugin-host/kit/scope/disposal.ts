// DisposableStack, AsyncDisposableStack and SuppressedError, for a Node.js without them.

type Cleanup = () => unknown;

/** A cleanup threw `error` while `suppressed` was pending. */
export class SuppressedError extends Error {
  override readonly name = "SuppressedError";
  readonly error: unknown;
  readonly suppressed: unknown;

  constructor(error: unknown, suppressed: unknown, message?: string) {
    super(message);
    this.error = error;
    this.suppressed = suppressed;
  }
}

/** The pending cleanups of each stack, oldest first. A disposed stack has no entry. */
const cleanups = new WeakMap<object, Cleanup[]>();

function pendingOf(stack: object): Cleanup[] {
  const pending = cleanups.get(stack);
  if (pending === undefined) throw new ReferenceError("The stack is disposed already.");
  return pending;
}

/** Marks the stack as disposed, and returns its cleanups in the order in which they run. */
function drain(stack: object): Cleanup[] {
  const pending = cleanups.get(stack) ?? [];
  cleanups.delete(stack);
  return pending.toReversed();
}

function throwAll(errors: readonly unknown[]): void {
  if (errors.length > 0) throw errors.reduce((suppressed, error) => new SuppressedError(error, suppressed));
}

abstract class Stack {
  readonly #methods: readonly symbol[];

  /** `methods`: those by which `use` disposes of a resource, in order of preference. */
  constructor(methods: readonly symbol[]) {
    this.#methods = methods;
    cleanups.set(this, []);
  }

  get disposed(): boolean {
    return !cleanups.has(this);
  }

  defer(cleanup: Cleanup): void {
    pendingOf(this).push(cleanup);
  }

  adopt<Value>(value: Value, cleanup: (value: Value) => unknown): Value {
    this.defer(() => cleanup(value));
    return value;
  }

  use<Resource>(resource: Resource): Resource {
    if (resource === undefined || resource === null) return resource;
    const dispose: unknown = this.#methods.map((name) => Object(resource)[name]).find(Boolean);
    if (typeof dispose !== "function") throw new TypeError("The resource is not disposable.");
    return this.adopt(resource, () => dispose.call(resource));
  }

  move(): this {
    const moved: this = Reflect.construct(this.constructor, []);
    cleanups.set(moved, pendingOf(this));
    cleanups.delete(this);
    return moved;
  }
}

export class DisposableStack extends Stack {
  constructor() {
    super([Symbol.dispose]);
  }

  dispose(): void {
    const errors: unknown[] = [];
    for (const cleanup of drain(this)) {
      try {
        cleanup();
      } catch (error) {
        errors.push(error);
      }
    }
    throwAll(errors);
  }

  [Symbol.dispose](): void {
    this.dispose();
  }
}

export class AsyncDisposableStack extends Stack {
  constructor() {
    super([Symbol.asyncDispose, Symbol.dispose]);
  }

  async disposeAsync(): Promise<void> {
    const errors: unknown[] = [];
    for (const cleanup of drain(this)) {
      try {
        await cleanup();
      } catch (error) {
        errors.push(error);
      }
    }
    throwAll(errors);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.disposeAsync();
  }
}
