// Loads koffi, the native module through which Systole calls the C library. A node needs it. It is loaded on first use,
// because that takes about 20 ms, and commands that are only clients work without it.

import { createRequire } from "node:module";
import { assert } from "../kernel/assert.ts";
import { errorText, SystoleError } from "./errors.ts";

export type Koffi = typeof import("koffi");

/**
 * The stack of native calls. Corosync's libraries put buffers of 1 MiB on the stack. The size cannot change after the
 * first native call.
 */
const STACK_BYTES = 4 * 1024 * 1024;

let loaded: Koffi | undefined;
let binaryFile: string | undefined;

function configured(koffi: Koffi): Koffi {
  if (koffi.config().sync_stack_size !== STACK_BYTES)
    koffi.config({ sync_stack_size: STACK_BYTES, async_stack_size: STACK_BYTES });
  return koffi;
}

function installed(): Koffi {
  if (process.platform !== "linux")
    throw new SystoleError("native-module", `This needs Linux, and this machine runs ${process.platform}.`);

  try {
    const load = createRequire(import.meta.url);
    const koffi: Koffi = load("koffi");
    binaryFile = Object.keys(load.cache).find((path) => path.endsWith("/koffi.node"));
    return koffi;
  } catch (cause) {
    const [reason] = errorText(cause).split("\n");
    const text = `The npm package koffi cannot be loaded (${reason}). Systole needs it to run a node or to make system calls. Install Systole again on this machine, with its optional packages: npm's option is --include=optional.`;
    throw new SystoleError("native-module", text, { cause });
  }
}

/** @throws SystoleError `native-module` */
export function nativeModule(): Koffi {
  loaded ??= configured(installed());
  return loaded;
}

/** Returns a function that declares the calls on first use. That function throws like `nativeModule`. */
export function nativeCalls<Calls>(declare: (koffi: Koffi) => Calls): () => Calls {
  let declared: { readonly calls: Calls } | undefined;
  return () => {
    declared ??= { calls: declare(nativeModule()) };
    return declared.calls;
  };
}

/**
 * The path of the installed module's binary, for an exported agent to carry.
 * @throws SystoleError `native-module`
 */
export function nativeModuleFile(): string {
  nativeModule();
  assert(binaryFile !== undefined, "koffi has loaded its binary");
  return binaryFile;
}

/** Uses the binary in this open file in place of the installed package. Throws if the system cannot load it. */
export function useNativeModule(descriptor: number): void {
  const module: { exports: Koffi } = { exports: Object.create(null) };
  process.dlopen(module, `/proc/self/fd/${descriptor}`);
  loaded = configured(module.exports);
}
