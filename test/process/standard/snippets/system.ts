// Snippets for node:os and process.

import os from "node:os";
import { type Snippets, unsupported } from "./snippet.ts";

export const OS: Snippets = {
  "the platform": () => [os.platform(), os.type(), os.arch(), os.machine(), os.endianness(), os.EOL, os.devNull],
  "the numbers of signals and errors": () => [os.constants.signals, os.constants.errno],
  release: unsupported(() => os.release()),
  version: unsupported(() => os.version()),
  cpus: unsupported(() => os.cpus()),
  availableParallelism: unsupported(() => os.availableParallelism()),
  "userInfo: encoding": unsupported(() => os.userInfo({ encoding: "utf8" })),
};

export const PROCESS: Snippets = {
  "the platform": () => [process.platform, process.arch, process.release.name],
  "hrtime counts forwards": () => [process.hrtime(process.hrtime())[0] >= 0, typeof process.hrtime.bigint()],
  "setting the umask": unsupported(() => process.umask(0o022)),
};
