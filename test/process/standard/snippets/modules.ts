// The snippets of each module, by its name without `node:`.

import { CHILD_PROCESS } from "./child-process.ts";
import { CRYPTO, ZLIB } from "./codecs.ts";
import { DGRAM } from "./dgram.ts";
import { DNS } from "./dns.ts";
import { FETCH } from "./fetch.ts";
import { FS, FS_PROMISES } from "./fs.ts";
import { HTTP } from "./http.ts";
import { NET } from "./net.ts";
import type { Snippets } from "./snippet.ts";
import { OS, PROCESS } from "./system.ts";
import { TIMERS, TIMERS_PROMISES } from "./timers.ts";
import { HTTPS, TLS } from "./tls.ts";
import { ZX } from "./zx.ts";

export const MODULES: Readonly<Record<string, Snippets>> = {
  child_process: CHILD_PROCESS,
  crypto: CRYPTO,
  dgram: DGRAM,
  dns: DNS,
  fetch: FETCH,
  fs: FS,
  "fs/promises": FS_PROMISES,
  http: HTTP,
  https: HTTPS,
  net: NET,
  os: OS,
  process: PROCESS,
  timers: TIMERS,
  "timers/promises": TIMERS_PROMISES,
  tls: TLS,
  zlib: ZLIB,
  zx: ZX,
};
